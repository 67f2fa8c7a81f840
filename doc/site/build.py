"""Collects the pages in DIRECTORY/pages, lets MkDocs write DIRECTORY/html, and checks every link there."""
import html.parser
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.parse
from typing import Any, Dict, List, Optional, Set, Tuple

import references

TOP = pathlib.Path(__file__).resolve().parents[2]
CONTENTS = "doc/users/contents.md"
LINK = re.compile(r"\]\((?!\w+:)([^)#]+)")
PACKAGES = ("onward", "onward.transformers", "onward.lightning")


def man_sources() -> Dict[str, pathlib.Path]:
    """The source of each man page, by its title, such as onward-run(1)."""
    return {f"{path.stem}({'1' if path.suffix == '.man' else path.suffix[1:]})": path
            for path in sorted(TOP.glob("man/onward*"), key=lambda path: path.stem)}


def man_path(title: str) -> str:
    return "reference/" + title.replace("(", ".").replace(")", ".md")


def reference_pages() -> Dict[str, Dict[str, str]]:
    """The generated pages of each section of the menu."""
    return {
        "C reference": {f"reference/{path.name}.md": references.c_page(path)
                        for path in sorted(TOP.glob("include/*.h"))},
        "Python reference": {
            f"reference/{name}.md": references.python_page(name, TOP.joinpath("python", *name.split(".")))
            for name in PACKAGES},
        "Man pages": {man_path(title): references.man_page(title, path)
                      for title, path in man_sources().items()}}


def copy_page(name: str, pages: pathlib.Path, seen: List[str]) -> None:
    """Copies a file, and then all files that it links to. A source file becomes a page that shows it."""
    source = TOP / name
    if name in seen or not source.is_file():  # MkDocs reports the link to a missing file.
        return
    seen.append(name)
    target = pages / page_name(name)
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.suffix in (".svg", ".png"):
        shutil.copy(source, target)
    elif source.suffix != ".md":
        target.write_text(f"# {name}\n\n{references.fenced(source.read_text())}")
    else:
        text = source.read_text()
        target.write_text(link_man_pages(LINK.sub(lambda link: f"]({page_name(link[1])}", text), name))
        for link in links_of(name):
            copy_page(link, pages, seen)


def links_of(name: str) -> List[str]:
    return [os.path.normpath(os.path.join(os.path.dirname(name), link))
            for link in LINK.findall((TOP / name).read_text())]


def page_name(name: str) -> str:
    return name if name.endswith((".md", ".svg", ".png")) else name + ".md"


def link_man_pages(text: str, name: str) -> str:
    for title in man_sources():
        link = os.path.relpath(man_path(title), os.path.dirname(name) or ".")
        text = text.replace(title, f"[{title}]({link})")
    return text


def pages_in(text: str) -> List[str]:
    return [os.path.normpath("doc/users/" + link) for link in LINK.findall(text)]


def section_menu(text: str) -> List[Any]:
    """The users' pages in their order. Each row of a table becomes a group, named by its first cell."""
    rows = re.findall(r"^\| (.+?) \| (.*\]\(.*)", text, re.MULTILINE)
    groups = [{topic[0].upper() + topic[1:]: pages_in(links)} for topic, links in rows]
    return [*groups] if groups else [*pages_in(text)]


def collect(pages: pathlib.Path) -> List[Any]:
    """Writes all pages, and returns the menu."""
    listing = (TOP / CONTENTS).read_text()
    menu = {part.partition("\n")[0]: section_menu(part) for part in listing.split("\n## ")[1:]}
    listed = {CONTENTS, *pages_in(listing)}
    missing = {str(path.relative_to(TOP)) for path in TOP.glob("doc/users/**/*.md")} - listed
    if missing:
        raise SystemExit(f"site: expected a link in {CONTENTS} to {', '.join(sorted(missing))}")
    developers = [str(path.relative_to(TOP)) for path in sorted(TOP.glob("doc/developers/*.md"))]
    seen: List[str] = []
    for name in "README.md", *developers:
        copy_page(name, pages, seen)
    shutil.copy(TOP / "doc/site/style.css", pages)
    (pages / "reference").mkdir()
    generated = reference_pages()
    for section in generated.values():
        for name, text in section.items():
            (pages / name).write_text(text)
    menu["Reference"] += [{title: list(section)} for title, section in generated.items()]
    return [{"Overview": "README.md"}, {"Contents": CONTENTS},
            *({title: section} for title, section in menu.items()),
            {"For developers": ["CONTRIBUTING.md", "tests/README.md", *developers]}]


class Page(html.parser.HTMLParser):
    """The links and the anchors of a page."""

    def __init__(self, path: pathlib.Path) -> None:
        super().__init__()
        self.links: Set[str] = set()
        self.anchors = {""}
        self.feed(path.read_text())

    def handle_starttag(self, tag: str, attributes: List[Tuple[str, Optional[str]]]) -> None:
        for key, value in attributes:
            if value and key == "id":
                self.anchors.add(value)
            elif value and key in ("href", "src"):
                self.links.add(value)


def broken_links(site: pathlib.Path) -> List[str]:
    """MkDocs checks neither anchors nor the theme's files."""
    pages = {path: Page(path) for path in site.rglob("*.html") if path.name != "404.html"}
    broken = []
    for path, page in pages.items():
        for link in map(urllib.parse.urlsplit, sorted(page.links)):
            target = pathlib.Path(os.path.normpath(path.parent / link.path)) if link.path else path
            is_there = link.fragment in pages[target].anchors if target in pages else target.exists()
            if not link.scheme and not is_there:
                broken.append(f"site: {path.relative_to(site)}: a broken link: {link.geturl()}")
    return broken


def build(directory: pathlib.Path) -> None:
    shutil.rmtree(directory / "pages", ignore_errors=True)
    settings = {"site_name": "onward", "docs_dir": "pages", "site_dir": "html", "use_directory_urls": False,
                "nav": collect(directory / "pages"), "extra_css": ["style.css"],
                "theme": {"name": "material", "font": False,
                          "features": ["navigation.tabs", "navigation.sections"]},
                "plugins": [{"search": {"separator": r"[\s\-.,()]+"}}]}
    (directory / "mkdocs.yml").write_text(json.dumps(settings, indent=1))
    done = subprocess.run(["mkdocs", "build", "--strict"], cwd=directory, encoding="utf-8",
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode:
        raise SystemExit(done.stdout)
    if broken := broken_links(directory / "html"):
        raise SystemExit("\n".join(broken))
    print(f"the site is built; the search needs a server: python3 -m http.server -d {directory / 'html'}")


if __name__ == "__main__":
    build(pathlib.Path(sys.argv[1]).resolve())
