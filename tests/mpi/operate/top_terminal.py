"""A pseudo terminal for `onward top', with as much of a screen as its pictures need.

    top_terminal.py ONWARD DIRECTORY TASK

TASK runs with 3 workers; at the end it is stopped. Each wait is for something to be seen, and bounded.
"""
import codecs
import fcntl
import os
import re
import select
import signal
import struct
import subprocess
import sys
import termios
import time
import tty

LIMIT_S = 60
# A kind of terminal with few commands, so that `picture' can follow them.
TERMINFO = r"""
plain|a test's terminal,
    colors#8, pairs#64, clear=\E[H, cup=\E[%p1%d;%p2%dH, el=\E[K, smcup=\E[?1049h, rmcup=\E[?1049l,
    civis=\E[?25l, cnorm=\E[?25h, bold=\E[1m, dim=\E[2m, rev=\E[7m, sgr0=\E[m,
    setaf=\E[3%p1%dm, setab=\E[4%p1%dm, op=\E[39;49m, kcuu1=\E[A, kcud1=\E[B,
"""
# What a picture may consist of; anything else that begins with ESC came out of a text.
SEQUENCE = re.compile(r"\x1b(\[H|\[\d+;\d+H|\[K|\[[0-9;]*m|\[\?25[lh]|\[\?1049[lh])")


class Terminal:
    """A shell with job control in a terminal of its own runs a command."""

    def __init__(self, rows: int, columns: int, script: str) -> None:
        self.master, self.slave = os.openpty()
        self.resize(rows, columns)
        # By default Ctrl-C and Ctrl-Z discard pending output, which may cut a character in two.
        modes = termios.tcgetattr(self.slave)
        modes[tty.LFLAG] |= termios.NOFLSH
        termios.tcsetattr(self.slave, termios.TCSANOW, modes)
        self.before = termios.tcgetattr(self.slave)
        self.text = ""
        self.decoder = codecs.getincrementaldecoder("utf-8")()
        self.pid = os.fork()
        if self.pid == 0:
            os.setsid()
            fcntl.ioctl(self.slave, termios.TIOCSCTTY, 0)
            for fd in range(3):
                os.dup2(self.slave, fd)
            os.execvp("bash", ["bash", "--norc", "-c", "set -m; " + script])

    def resize(self, rows: int, columns: int) -> None:
        self.rows, self.columns = rows, columns
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def read(self) -> None:
        if select.select([self.master], [], [], 0.1)[0]:
            self.text += self.decoder.decode(os.read(self.master, 1 << 16))

    def picture(self) -> list[str]:
        """The rows that the terminal shows, since it was last cleared."""
        _, cleared, text = re.sub(r"\x1b(\[[0-9;?]*)?$", "", self.text).rpartition("\x1b[H")
        if not cleared or "\x1b[?1049l" in text:
            return []
        assert "\x1b" not in SEQUENCE.sub("", text), f"an escape sequence: {text!r}"
        cells, row, column = [[" "] * self.columns for _ in range(self.rows)], 0, 0
        for token in re.finditer(f"(?s){SEQUENCE.pattern}|.", text):
            if token[0].endswith("H") and token[1]:
                row, column = map(int, token[1][1:-1].split(";"))
            elif token[1] == "[K":
                cells[row][column:] = " " * (self.columns - column)
            elif not token[1]:
                assert token[0] >= " ", f"a control character: {text!r}"
                assert row < self.rows and column < self.columns, f"outside of the picture: {text!r}"
                cells[row][column] = token[0]
                column += 1
        return ["".join(line).rstrip() for line in cells]

    def wait(self, pattern: str) -> str:
        """Until the picture has the pattern."""
        end = time.monotonic() + LIMIT_S
        while time.monotonic() < end:
            self.read()
            shown = "\n".join(self.picture())
            if re.search(pattern, shown):
                return shown
        sys.exit(f"FAIL: expected {pattern!r} in:\n" + "\n".join(self.picture()))

    def wait_text(self, text: str) -> None:
        """Until the text was written behind the last picture."""
        end = time.monotonic() + LIMIT_S
        while text not in self.text:
            self.read()
            if time.monotonic() > end:
                sys.exit(f"FAIL: expected {text!r} in {self.text[-500:]!r}")

    def type(self, keys: str) -> None:
        os.write(self.master, keys.encode())

    def ends(self, status: int) -> None:
        """The shell tells the status of the command."""
        self.wait_text(f"status {status}.")
        self.is_whole(0)

    def is_whole(self, status: int) -> None:
        """What runs in the terminal has ended, and left it as it was."""
        ended = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        assert ended == status, f"exit status {ended}, expected {status}"
        assert self.text.rfind("\x1b[?1049l") > self.text.rfind("\x1b[H"), "the screen was not given back"
        assert self.text.rfind("\x1b[?25h") > self.text.rfind("\x1b[?25l"), "the cursor is hidden"
        assert termios.tcgetattr(self.slave) == self.before, "the settings of the terminal changed"
        os.close(self.master)
        os.close(self.slave)


def main() -> None:
    onward, directory, task = sys.argv[1:]
    kinds = os.path.join(directory, ".terminfo")
    subprocess.run(["tic", "-o", kinds, "-"], input=TERMINFO, text=True, check=True)
    os.environ.update(TERM="plain", TERMINFO=kinds, LC_ALL="C.UTF-8", ONWARD_DIR=directory)
    requests = os.path.join(directory, task, "events.jsonl")

    terminal = Terminal(24, 80, f"{onward} top; echo status $?.")
    terminal.wait(f">{task} +running")
    terminal.wait(r"^(.*\n){23}Enter show")
    assert re.search(r"\x1b\[32m", terminal.text), "no colours"
    terminal.type("\r")
    terminal.wait("worker ranks 0 1 2")
    terminal.type("c")
    terminal.wait("Take a checkpoint of task .* now.*y/n")
    terminal.type("n")
    terminal.wait(r"Events(.*\n)+ *\ns stop")  # the question is gone
    assert '"request"' not in open(requests).read(), "n was taken for yes"
    terminal.type("cy")
    terminal.wait("has a checkpoint of step")
    terminal.type("n2\r")
    terminal.wait("go on with 2 workers.*y/n")
    terminal.type("y")
    terminal.wait("scale 2: .*2 workers go on")
    terminal.type("\x03")
    terminal.ends(128 + signal.SIGINT)

    terminal = Terminal(10, 40, f"{onward} top {task}; echo status $?.; fg; echo status $?.")
    terminal.wait("(?s)step .*2 workers.*loss.*worker ranks 0 1")
    terminal.wait(r"^(.*\n){9}s=stop")
    terminal.type("\x13")  # Ctrl-S blocks the output, so that Ctrl-Z comes while a picture is drawn.
    time.sleep(2)
    terminal.type("\x1a")
    terminal.wait_text(f"status {128 + signal.SIGTSTP}.")
    terminal.text = terminal.text.partition(f"status {128 + signal.SIGTSTP}.")[2]
    terminal.wait(f"task {task}")
    terminal.resize(30, 100)
    terminal.wait(r"(.*\n){29}s stop  c checkpoint")
    terminal.type("sy")
    terminal.wait("stopped at step")
    terminal.type("q")
    terminal.ends(0)

    terminal = Terminal(24, 80, f"NO_COLOR=1 exec {onward} top")
    terminal.wait("stopped")
    assert not re.search(r"\x1b\[[0-9;]*3[0-9]m", terminal.text), "colours in spite of NO_COLOR"
    os.kill(terminal.pid, signal.SIGTERM)
    terminal.wait_text("\x1b[?1049l")
    terminal.is_whole(128 + signal.SIGTERM)


main()
