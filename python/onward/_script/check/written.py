"""Notes the lines that witness steps print or write into text files, and looks for them after a resume.

Measured times differ in each run, and no second run shows which numbers those are. So a number counts only if
the words around it give no hint of a measurement. A number without any words counts if it is whole, and
either begins its line or comes from steps in which the script has read no clock.
"""
import re
from typing import Any, Dict, Iterator, List, Optional, Sequence, Tuple

from .. import clocks, files, notes

_NOTED_BYTES, _SEARCHED_BYTES, _MOST_FILES = 1 << 16, 1 << 20, 32
_STREAMS = ("standard output", "standard error")
_CLOCK = re.compile(r"\d+(?::\d\d?)+(?:[.,]\d+)?|\d+([-/.])\d\d?\1\d+|\b\d\d/\d\d\b(?= +\d+:)|\x1b\[[\d;]*m")
_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_NUMERAL = re.compile(r"[\w.]*\d[\w.]*(?:(?<=e)[-+]\d+)?")
_NUMBER = re.compile(r"\d{1,7}(\.\d*(e[-+]?\d+)?|e[-+]?\d+)?")
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
_UNIT = re.compile(r"\s*(%|\w*/[a-z]\w*|\w+ per\b|"
                   r"([mnµu]?s|m?sec\w*|min\w*|h|hours?|[kmgt]i?b|\w*flops?|[a-z]ps)\b)", re.IGNORECASE)
_MEASURES = re.compile(r"\w*(time|sec|flop|mem|stamp|laten|speed|throughput|elapsed|duration|remain|clock)\w*"
                       r"|[a-z]ps|[mh]fu|[mn]?s|d?t|eta|took|spent|left|wall|[cg]pu|per|rate|in|after|at|date"
                       r"|data|cost|load\w*|wait\w*|pid|port|rss|v?ram|[kmg]i?b|util\w*|temp\w*|power|min\w*s"
                       r"|hours?")


def _split(line: str, label: str, is_timed: bool) -> Tuple[str, List[str]]:
    """Returns the line without its numbers, and those of the numbers that count."""
    line, numbers, end = _CLOCK.sub("", _UUID.sub("", line)), [], 0
    for found in _NUMERAL.finditer(line):
        words, unit = _WORD.findall(f"{label} {line[end:found.start()]}"), _UNIT.match(line, found.end())
        number, end = _NUMBER.fullmatch(found[0]), unit.end() if unit else found.end()
        is_measure = unit or any(_MEASURES.fullmatch(word.lower()) for word in words)
        is_count = number and not number[1] and not (is_timed and line[:found.start()].strip())
        if number and not is_measure and (words or is_count):
            numbers.append(found[0])
    return re.sub(r"[\W_]+", " ", _NUMERAL.sub("", line)).strip(), numbers


def _describe(text: str, head: str, is_timed: bool) -> Iterator[Tuple[str, str, List[str]]]:
    """`head` is a file's first line, which labels a table's columns. A progress bar depends on the clock."""
    separator = "\t" if "\t" in head else ","
    labels = head.split(separator)
    for line in text.replace("\r\n", "\n").split("\n")[:-1]:
        cells = line.split(separator)
        is_row = len(cells) == len(labels) > 1 and not any(_NUMBER.fullmatch(each.strip()) for each in labels)
        parts = [_split(*each, is_timed) for each in (zip(cells, labels) if is_row else [(line, "")])]
        if "\r" not in line and "\b" not in line and line.strip():
            yield line, ",".join(shape for shape, _ in parts), [each for _, found in parts for each in found]


def _read(path: str, offset: int, count: int) -> Optional[Tuple[str, str]]:
    """Returns a text file's first line, and its text from `offset` on."""
    try:
        with open(path, "rb") as file:
            head = file.readline(4096)
            file.seek(offset)
            data = file.read(count)
    except OSError:
        return None
    return None if b"\0" in head + data else (head.decode(errors="replace"), data.decode(errors="replace"))


def _find_missing(expected: str, got: str, head: str, needs_shape: bool, is_timed: bool) -> Optional[str]:
    """Other ranks may write into the same file, so further lines are no difference."""
    lines = {(shape, *numbers) for _, shape, numbers in _describe(got, head, is_timed)}
    shapes = {each[0] for each in lines}
    return next((line for line, shape, numbers in _describe(expected, head, is_timed)
                 if (shape, *numbers) not in lines and (shape in shapes or not needs_shape)), None)


class Written:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any) -> None:
        self._start, self._path = start, start.own_file("witnessed")
        self._offsets: Dict[str, int] = {}
        self._expected: Any = None
        self._sizes: Sequence[int] = ()

    def note(self, origin: List[int], step: int) -> None:
        """Call this after each witness step. `origin` is the saved step and its history."""
        for path, offset in files.written().items():
            self._offsets[path] = min(offset, self._offsets.get(path, offset))
        output = [each[:_NOTED_BYTES].decode(errors="replace") for each in self._start.output.read_diverted()]
        read = [(path, offset, _read(path, offset, _NOTED_BYTES)) for path, offset in self._offsets.items()]
        texts = [[path, offset, found[1]] for path, offset, found in read if found][:_MOST_FILES]
        notes.write(self._path, {"origin": origin, "step": step, "output": output, "files": texts})

    def expect(self, origin: List[int], sizes: Sequence[int]) -> None:
        """`sizes` are those of the logs at the saved step. A resume may have a new log, which is shorter."""
        noted = notes.read(self._path)
        sizes = [min(each) for each in zip(sizes, self._start.output.sizes())]
        self._expected, self._sizes = noted if noted and noted["origin"] == origin else None, sizes
        clocks.was_read = False

    def _differences(self) -> Iterator[Tuple[str, Optional[str]]]:
        logs = self._start.output.read_logs(self._sizes)
        for name, expected, got in zip(_STREAMS, self._expected["output"], logs):
            # Libraries warn once in each process, and do so on standard error.
            if got is not None:
                text = got.decode(errors="replace")
                yield name, _find_missing(expected, text, "", name == _STREAMS[1], clocks.was_read)
        files.flush()
        for path, offset, expected in self._expected["files"]:
            found = _read(path, offset, _SEARCHED_BYTES)  # A missing file may have the time in its name.
            yield path, found and _find_missing(expected, found[1], found[0], False, clocks.was_read)

    def compare(self, step: int) -> None:
        if not self._expected or self._expected["step"] != step:
            return
        for name, line in self._differences():
            if line:
                tell = self._start.warn if name == _STREAMS[1] else self._start.doubts.record_unless_timed
                tell(f"rank {self._start.rank} repeats its steps up to {step}, but writes something else: "
                     f"{name} lacks the line \"{line[:200]}\". Unless that line depends on the clock, the "
                     "restore has missed some state. `onward drill' names the variable")
                return
