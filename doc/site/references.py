"""Makes pages of Markdown from the C headers, the Python module and the man pages."""
import ast
import pathlib
import re
import subprocess
from typing import Iterator, List, Optional, Tuple, Union

Definition = Union[ast.ClassDef, ast.FunctionDef]
COMMENT = re.compile(r"/\*(.*?)\*/", re.S)


def fenced(code: str, language: str = "") -> str:
    return f"```{language}\n{code.strip()}\n```\n"


def prose(text: str) -> str:
    """Plain text as Markdown. Indented lines and words in backquotes stay code."""
    def escaped(line: str) -> str:
        if line.startswith("    "):
            return line
        return re.sub(r"`[^`]*`|[*_<\[]", lambda found: {"<": "&lt;"}.get(found[0], "\\" + found[0])
                      if len(found[0]) == 1 else found[0], line)
    lines = "\n".join(map(escaped, text.strip().splitlines()))
    return re.sub(r"^(1\. )", r"\n\1", re.sub(r"^([2-9]\. .*)\n(?!\d)", r"\1\n\n", lines, flags=re.M),
                  flags=re.M) + "\n"


def comment_text(comment: str) -> str:
    return prose(re.sub(r"^ \* ?", "", comment, flags=re.M))


def c_blocks(header: str) -> Iterator[Tuple[str, str]]:
    """Each run of declarations, with the comment before it. A blank line outside of braces ends a run."""
    header = header.split("/* The rest serves")[0].replace("ONWARD_WORLD_API", "ONWARD_API")
    header = re.sub(r"#ifdef __cplusplus\n.*\n#endif\n", "", header)
    header = re.sub(r"^#(if|endif|error|include|define (ONWARD_API|\w+_H$)).*\n", "", header, flags=re.M)
    block = ""
    for paragraph in re.split(r"\n\n+|\n(?=/\*)", header):
        block += paragraph + "\n"
        code = COMMENT.sub("", block)
        if code.count("{") == code.count("}"):
            comment = COMMENT.match(block.strip())
            yield (comment[1], block.strip()[comment.end():]) if comment else ("", block)
            block = ""


def c_names(code: str) -> List[str]:
    code = COMMENT.sub("", code)
    for pattern in (r"^(?:ONWARD_API|typedef|static)[^(]*?(onward_\w+)\(", r"^((?:struct|enum) onward\w*)",
                    r"(ONWARD_\w+)(?: =|\(X\))", r"^#define (ONWARD_\w+)"):
        if names := re.findall(pattern, code, re.M):
            return names
    raise SystemExit(f"site: expected a declaration of onward in: {code.strip()}")


def without_indent(declaration: "re.Match[str]") -> str:
    return declaration[1].replace("\n" + " " * len("ONWARD_API "), "\n")


def c_page(header: pathlib.Path) -> str:
    page = [f"# {header.name}\n"]
    for comment, code in c_blocks(header.read_text()):
        if code.strip():
            shown = re.sub(r"^ONWARD_API (.*(?:\n +.*)*)", without_indent, code, flags=re.M)
            page += [f"## {', '.join(c_names(code))}\n", fenced(shown, "c")]
        page.append(comment_text(comment))
    return "\n".join(page)


def find_definition(module: pathlib.Path, name: str) -> Optional[Tuple[pathlib.Path, Definition]]:
    """Follows relative imports. Nothing is imported, so the site needs neither PyTorch nor a build."""
    for node in ast.walk(ast.parse(module.read_text())):  # The top level comes first.
        if isinstance(node, (ast.ClassDef, ast.FunctionDef)) and node.name == name:
            return module, node
        if isinstance(node, ast.ImportFrom) and node.level and name in [each.name for each in node.names]:
            path = module.parents[node.level - 1].joinpath(*(node.module or "").split("."))
            return find_definition(path / "__init__.py" if path.is_dir() else path.with_suffix(".py"), name)
    return None


def methods(module: pathlib.Path, node: ast.ClassDef) -> List[ast.FunctionDef]:
    """The methods of a class, and those that it inherits from onward's own classes."""
    found = [each for each in node.body if isinstance(each, ast.FunctionDef)]
    for base in node.bases:
        parent = find_definition(module, base.id) if isinstance(base, ast.Name) else None
        if parent and isinstance(parent[1], ast.ClassDef):
            own = {each.name for each in found}
            found += [each for each in methods(parent[0], parent[1]) if each.name not in own]
    return found


def signature(name: str, function: ast.FunctionDef) -> str:
    returns = ast.unparse(function.returns) if function.returns else "None"
    if any(ast.unparse(each) == "property" for each in function.decorator_list):
        return fenced(f"{name}: {returns}", "python")
    arguments = re.sub(r"^self(, )?", "", ast.unparse(function.args))
    return fenced(f"{name}({arguments})" + ("" if returns == "None" else f" -> {returns}"), "python")


def docstring(text: str) -> str:
    """The sections Args, Returns, Yields and Raises become lists."""
    head, *sections = re.split(r"^(Args|Returns|Yields|Raises):\n", text, flags=re.M)
    page = [prose(head)]
    for title, body in zip(sections[::2], sections[1::2]):
        entries = re.sub(r"\n {8}", " ", body).strip().splitlines()
        page += [f"**{title}**\n",
                 "".join("- " + prose(re.sub(r"^ *(\w+):", r"`\1`:", each)) for each in entries)]
    return "\n".join(page)


def python_entry(module: pathlib.Path, node: Definition) -> Iterator[str]:
    yield f"## {node.name}\n"
    if isinstance(node, ast.FunctionDef):
        yield from (signature(node.name, node), docstring(ast.get_docstring(node) or ""))
        return
    members = methods(module, node)
    yield from (signature(node.name, each) for each in members if each.name == "__init__")
    yield docstring(ast.get_docstring(node) or "")
    if module.parent.name != "onward":  # A trainer's methods are hooks that only its framework calls.
        return
    for each in members:
        if not each.name.startswith("_") and (text := ast.get_docstring(each)):
            yield from (f"### {node.name}.{each.name}\n", signature(each.name, each), docstring(text))


def python_page(title: str, package: pathlib.Path) -> str:
    """Describes the names in the package's __all__."""
    init = package / "__init__.py"
    tree = ast.parse(init.read_text())
    page = [f"# {title}\n", prose(ast.get_docstring(tree) or "")]
    names = next(ast.literal_eval(node.value) for node in tree.body
                 if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "__all__")
    for name in names:
        found = find_definition(init, name)
        if found is None:
            raise SystemExit(f"site: {init}: expected a class or function {name}")
        page += python_entry(*found)
    return "\n".join(page)


def man_page(title: str, source: pathlib.Path) -> str:
    """Sections become headings of Markdown, so that the search finds each by itself."""
    html = subprocess.run(["mandoc", "-Thtml", "-Ofragment", source.name], cwd=source.parent, check=True,
                          stdout=subprocess.PIPE, encoding="utf-8").stdout
    html = re.sub(r'<table class="(head|foot)">.*?</table>|</?section[^>]*>|<div class="manual-text">'
                  r'|</div>\s*(?=<table class="foot">)', "", html, flags=re.S)
    html = re.sub(r"<b>(onward[\w.-]*)</b>\((\d)\)", r'<a href="\1.\2.html">\1(\2)</a>', html)
    page = [f"# {title}\n"]
    for piece in re.split(r'(<h[12] class="S[hs]".*?</h[12]>)', html, flags=re.S):
        if piece.startswith("<h"):
            heading = " ".join(re.sub(r"<[^>]*>", "", piece).split())
            page.append(f"{'#' * (int(piece[2]) + 1)} {heading}\n")
        elif piece.strip():
            page.append(f"<div>{piece}</div>\n")
    return "\n".join(page)
