"""Copies the libraries that an installed onward needs into its lib/onward, except those of glibc and MPI.

auditwheel cannot do this: it sees neither HDF5, which onward loads late, nor where pip puts bin and lib.
"""
import os
import pathlib
import re
import shutil
import subprocess
from typing import Dict, List, Union

OF_THE_MACHINE = re.compile(r"(ld-linux.*|ld64|lib(c|m|dl|rt|pthread|util|resolv|mvec|gcc_s|mpi))\.so")


def output(*command: Union[str, pathlib.Path]) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def is_elf(path: pathlib.Path) -> bool:
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def needs_of(path: pathlib.Path) -> List[str]:
    names = output("patchelf", "--print-needed", path).split()
    return [name for name in names if not OF_THE_MACHINE.match(name)]


def find_libraries(files: List[pathlib.Path]) -> Dict[str, pathlib.Path]:
    """The libraries that these files need, directly or not, and where the loader finds them."""
    places = dict(re.findall(r"(?m)^\s*(\S+) => (/.*) \(0x", output("ldd", *files)))
    found: Dict[str, pathlib.Path] = {}
    waiting = [name for file in files for name in needs_of(file)]
    while waiting:
        name = waiting.pop()
        if name not in places:
            raise SystemExit(f"onward: the loader does not find {name}: expected it in LD_LIBRARY_PATH")
        if name not in found:
            found[name] = pathlib.Path(places[name]).resolve()
            waiting += needs_of(found[name])
    return found


def copy_licences(libraries: Dict[str, pathlib.Path], folder: pathlib.Path) -> None:
    """Lists the libraries, with the licence of each that is from a package of Debian."""
    folder.mkdir()
    (folder / "libraries.txt").write_text("".join(f"{name}\n" for name in sorted(libraries)))
    for path in libraries.values() if shutil.which("dpkg-query") else []:
        owner = subprocess.run(["dpkg-query", "-S", f"*{str(path).removeprefix('/usr')}"],
                               capture_output=True, text=True).stdout.partition(":")[0]
        licence = pathlib.Path("/usr/share/doc", owner, "copyright")
        if owner and licence.exists():
            shutil.copyfile(licence, folder / owner)


def ask_mpi_by_name(description: pathlib.Path) -> None:
    """The user's Open MPI lies elsewhere than that of the build, and pkg-config knows where."""
    text = re.sub(r"(?m)^(Cflags: \S+|Libs: .*-lonward\S*).*", r"\1", description.read_text())
    description.write_text(re.sub(r"(?m)^Libs.private:.*\n", "", text) + "Requires: ompi-c\n")


def bundle(top: pathlib.Path, build: pathlib.Path) -> str:
    """Changes the tree at `top`, and returns the wheel's kind of system, such as manylinux_2_36."""
    settings = (build / "config.h").read_text()
    if not re.search(r"(?m)^#define HAVE_MPIX?_COMM_REVOKE", settings):
        raise SystemExit("onward: a wheel for other machines needs Open MPI 5 here: scripts/setup --ulfm")
    files = [path for path in top.rglob("*") if path.is_file() and is_elf(path)]
    late = re.findall(r'(?m)^#define HDF5_SONAME "(.*)"', settings)
    probe = pathlib.Path(shutil.copy(top / "bin/onward", build / "loads-late"))
    for name in late:
        output("patchelf", "--add-needed", name, probe)
    libraries = find_libraries([*files, probe])

    # Python may load other copies of these libraries. A name of its own keeps each of ours apart.
    names = {name: name if name in late else name.replace(".so", "-onward.so", 1) for name in libraries}
    folder = top / "lib/onward"
    folder.mkdir()
    for name, path in libraries.items():
        files.append(pathlib.Path(shutil.copyfile(path, folder / names[name])))
        output("patchelf", "--set-soname", names[name], files[-1])
    for file in files:
        for name in needs_of(file):
            output("patchelf", "--replace-needed", name, names[name], file)
        # An environment of conda has its Open MPI in lib.
        places = (f"$ORIGIN/{os.path.relpath(place, file.parent)}" for place in (folder, folder.parent))
        output("patchelf", "--set-rpath", ":".join(places), file)
    copy_licences(libraries, top / "share/doc/onward/bundled")
    for description in (top / "lib/pkgconfig").glob("onward*.pc"):
        ask_mpi_by_name(description)
    glibc = max(map(int, re.findall(r"GLIBC_2\.(\d+)", output("objdump", "-p", *files))))
    return f"manylinux_2_{glibc}"
