"""Builds what pip installs (PEP 517), with Python's own library alone."""
import base64
import hashlib
import io
import pathlib
import re
import tarfile
import zipfile
from typing import Any, Dict, List, Optional

HERE = pathlib.Path(__file__).resolve().parent
Settings = Optional[Dict[str, Any]]


def _field(name: str) -> str:
    """A text of pyproject.toml; Python 3.9 and 3.10 have no reader for such files."""
    found = re.search(rf'^{name} = "(.*)"$', (HERE / "pyproject.toml").read_text(), re.MULTILINE)
    if not found:
        raise ValueError(f"{HERE / 'pyproject.toml'}: expected a line {name} = \"...\"")
    return found.group(1)


def _metadata() -> str:
    return (f"Metadata-Version: 2.2\nName: {_field('name')}\nVersion: {_field('version')}\n"
            f"Summary: {_field('description')}\nRequires-Python: {_field('requires-python')}\n"
            "License: BSD-3-Clause\n")


def _module_files() -> List[pathlib.Path]:
    return [path for path in sorted((HERE / "onward").rglob("*")) if path.suffix in (".py", ".typed")]


def _write_wheel(directory: str, files: Dict[str, bytes]) -> str:
    name, version = _field("name"), _field("version")
    info = f"{name}-{version}.dist-info"
    files = {**files, f"{info}/METADATA": _metadata().encode(),
             f"{info}/WHEEL": (b"Wheel-Version: 1.0\nGenerator: onward\nRoot-Is-Purelib: true\n"
                               b"Tag: py3-none-any\n")}
    record = ""
    for path, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        record += f"{path},sha256={digest},{len(content)}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    wheel = f"{name}-{version}-py3-none-any.whl"
    with zipfile.ZipFile(pathlib.Path(directory, wheel), "w", zipfile.ZIP_DEFLATED) as archive:
        for path, content in files.items():
            archive.writestr(path, content)
    return wheel


def build_wheel(wheel_directory: str, config_settings: Settings = None,
                metadata_directory: Optional[str] = None) -> str:
    """The module as pip installs it."""
    files = {path.relative_to(HERE).as_posix(): path.read_bytes() for path in _module_files()}
    return _write_wheel(wheel_directory, files)


def build_editable(wheel_directory: str, config_settings: Settings = None,
                   metadata_directory: Optional[str] = None) -> str:
    """For `pip install --editable': Python looks for the module here."""
    return _write_wheel(wheel_directory, {"onward.pth": f"{HERE}\n".encode()})


def build_sdist(sdist_directory: str, config_settings: Settings = None) -> str:
    """The sources of the module alone, and the PKG-INFO that indexes and installers read."""
    top = f"{_field('name')}-{_field('version')}"
    metadata = _metadata().encode()
    info = tarfile.TarInfo(f"{top}/PKG-INFO")
    info.size, info.mtime = len(metadata), int((HERE / "pyproject.toml").stat().st_mtime)
    with tarfile.open(pathlib.Path(sdist_directory, f"{top}.tar.gz"), "w:gz") as archive:
        archive.addfile(info, io.BytesIO(metadata))
        for path in [HERE / "pyproject.toml", HERE / "build_module.py", *_module_files()]:
            archive.add(path, f"{top}/{path.relative_to(HERE)}")
    return f"{top}.tar.gz"
