"""Copies all that an installed onward needs, except glibc, from an environment of conda into its lib/onward.

onward's programs get the copy of Open MPI. onward's libraries go into users' programs, and keep the site's.
auditwheel cannot do this: it sees neither HDF5, which onward loads late, nor where pip puts bin and lib.
"""
import json
import os
import pathlib
import re
import shlex
import shutil
import struct
import subprocess
from typing import Dict, Iterable, List, Set, Union

GLIBC = 28
LATE_HDF5 = "libhdf5-onward.so"  # The script `build` tells configure this name.
SITES_MPI = "libmpi.so.40"
OF_THE_MACHINE = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|util|resolv|mvec|gcc_s))\.so")
# conda-forge links these into Open MPI, hwloc, HDF5 and OpenBLAS. onward calls nothing that needs them, and
# src/host/setup/own_mpi.c turns off the components of Open MPI that would.
LEFT_OUT = re.compile(r"lib(uc[cmpst]|fabric|nl-3|nl-route-3|xml2|curl|crypto|gfortran)\.so")
# Open MPI, PMIx and PRRTE read settings and plugins from these folders of HOME, which are the site's.
HOME_FOLDERS = re.compile(rb"(?:(?<=\0)|(?<=%s/))\.(openmpi|pmix|prte)(?=[/\0])")

STAND_IN = """#include <stdio.h>
#include <stdlib.h>
static void refuse(const char *name)
{
    fprintf(stderr, "onward: %s was called, and the wheel leaves out LIBRARY\\n", name);
    abort();
}
"""
# MPI_T_init_thread registers every component, also one that is turned off. One then asks for a version.
# libzip asks OpenSSL for random bytes, and for nothing else unless it encrypts.
ANSWERS = {"fi_version": "unsigned %s(void) { return 0; }",
           "RAND_bytes": "#include <sys/random.h>\nint %s(void *to, int size) { return getrandom(to, size, 0) == size; }"}


def output(*command: Union[str, pathlib.Path]) -> str:
    environment = {**os.environ, "LC_ALL": "C"}
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env=environment).stdout


def is_elf(path: pathlib.Path) -> bool:
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def needs_of(path: pathlib.Path) -> List[str]:
    names = output("patchelf", "--print-needed", path).split()
    return [name for name in names if not OF_THE_MACHINE.match(name)]


def own_name(name: str) -> str:
    """A process may load other copies of these libraries. A name of its own keeps each of ours apart."""
    return LATE_HDF5 if name.startswith("libhdf5.so") else name.replace(".so", "-onward.so", 1)


def find_needs(files: Iterable[pathlib.Path], tools: pathlib.Path) -> Set[str]:
    """The libraries that these files need, directly or not. The needs of LEFT_OUT do not count."""
    found: Set[str] = set()
    waiting = [name for file in files for name in needs_of(file)]
    while waiting:
        name = waiting.pop()
        if not (tools / "lib" / name).exists():
            raise SystemExit(f"onward: {name} is needed: expected it in {tools}/lib")
        if name not in found and not LEFT_OUT.match(name):
            waiting += needs_of(tools / "lib" / name)
        found.add(name)
    return found


def use_sites_terminfo(content: bytes, prefix: bytes) -> bytes:
    """The ncurses of conda-forge looks only into its environment, and has xterm in the folder 78 instead of x."""
    for own, sites in ((prefix + b"/share/terminfo", b"/usr/share/terminfo:/lib/terminfo"),
                       (b"%s/./%02x/%s\0", b"%s/%c/%s\0")):
        if own not in content or len(own) < len(sites):
            raise SystemExit(f"onward: libtinfo: expected {own!r} in it, of at least {len(sites)} bytes")
        content = content.replace(own, sites.ljust(len(own), b"\0"))
    return content


def copy(source: pathlib.Path, target: pathlib.Path, tools: pathlib.Path) -> pathlib.Path:
    """The copy looks neither into the folder of the build, which anybody might create, nor into HOME."""
    content, prefix = source.read_bytes(), os.fsencode(tools)
    if source.name.startswith("libtinfo"):
        content = use_sites_terminfo(content, prefix)
    content = content.replace(prefix, b"/dev/null".ljust(len(prefix), b"/"))
    if source.name.startswith(("libopen-pal", "libpmix", "libprrte")):
        content, count = HOME_FOLDERS.subn(lambda match: match[0][:-1] + b"_", content)
        if count == 0:
            raise SystemExit(f"onward: {source}: expected the name of a folder in HOME")
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_bytes(content)
    target.chmod(0o755)
    return target


def write_stand_in(library: pathlib.Path, used: Set[str], target: pathlib.Path, work: pathlib.Path) -> None:
    """Compiles a library with the used names of `library`, whose functions end the process with a message."""
    lines, defined = [STAND_IN.replace("LIBRARY", library.name)], set()
    versions: Dict[str, List[str]] = {}
    for line in output("readelf", "--dyn-syms", "--wide", library).splitlines():
        match = re.search(r"\s(\w+) (\w+) +\w+ +DEFAULT +\d+ ((\w+)(?:@@?(\S+))?)$", line)
        if not match or match[3].replace("@@", "@") not in used or match[4] in defined:
            continue
        size, kind, _, name, version = match.groups()
        defined.add(name)
        lines.append(f"char {name}[{size}];" if kind == "OBJECT" else
                     ANSWERS.get(name, "void %s(void) { refuse(__func__); }") % name)
        if version:
            versions.setdefault(version, []).append(name)
    (work / "stand_in.c").write_text("\n".join(lines))
    (work / "stand_in.map").write_text("".join(f"{version} {{ {'; '.join(names)}; }};\n"
                                               for version, names in versions.items()))
    output(*shlex.split(os.environ["CC"]), "-shared", "-fPIC", "-s", "-o", target, work / "stand_in.c",
           *([f"-Wl,--version-script={work / 'stand_in.map'}"] if versions else []))


def copy_open_mpi(tools: pathlib.Path, build: pathlib.Path, folder: pathlib.Path) -> List[pathlib.Path]:
    """Copies the programs and the texts of Open MPI, and returns the programs."""
    programs = [copy(tools / "bin" / name, folder / "libexec" / name, tools) for name in ("prterun", "prted")]
    output(os.environ.get("STRIP", "strip"), build / "onward-own-mpi")
    programs += [copy(build / "onward-own-mpi", folder / "bin" / name, tools) for name in ("mpirun", "prted")]
    for name in ("openmpi", "pmix", "prte"):
        for text in (*tools.glob(f"share/{name}/help-*.txt"), *tools.glob(f"share/{name}/*/ft-mpi")):
            copy(text, folder / text.relative_to(tools), tools).chmod(0o644)
    copy(tools / "etc/prte-default-hostfile", folder / "etc/prte-default-hostfile", tools).chmod(0o644)
    version = output(tools / "bin/mpirun", "--version").splitlines()[0]
    (folder / "share/version").write_text(f"{version}\n")
    return programs


def copy_licences(names: Set[str], tools: pathlib.Path, folder: pathlib.Path) -> None:
    """Lists the packages that the libraries are from, and copies their licences."""
    paths = {str((tools / "lib" / name).resolve().relative_to(tools)) for name in names}
    lines = []
    for record in sorted(tools.glob("conda-meta/*.json")):
        package = json.loads(record.read_text())
        if paths.isdisjoint(package["files"]):
            continue
        licences = pathlib.Path(package["extracted_package_dir"], "info/licenses")
        if not licences.is_dir():
            raise SystemExit(f"onward: {licences} is gone: remove {tools}, and build again")
        shutil.copytree(licences, folder / package["name"])
        lines.append(f"{package['name']} {package['version']} of conda-forge: {package['license']}\n")
    (folder / "libraries.txt").write_text("".join(lines))


def ask_mpi_by_name(description: pathlib.Path) -> None:
    """The user's Open MPI lies elsewhere than that of the build, and pkg-config knows where."""
    text = description.read_text()
    if not re.search(r"(?m)^Libs: .*-lmpi\b", text):  # The block serves any MPI.
        return
    text = re.sub(r"(?m)^(Cflags: \S+|Libs: .*-lonward\S*).*", r"\1", text)
    description.write_text(re.sub(r"(?m)^Libs.private:.*\n", "", text) + "Requires: ompi-c\n")


def link_anew(file: pathlib.Path, top: pathlib.Path) -> None:
    is_for_users = file.parent == top / "lib"
    needs = needs_of(file)
    for name in needs:
        if is_for_users and name.startswith("libhdf5"):  # The program's own HDF5 must not meet ours.
            output("patchelf", "--remove-needed", name, file)
        elif not (is_for_users and name == SITES_MPI):
            output("patchelf", "--replace-needed", name, own_name(name), file)
    # An environment of conda has its Open MPI in lib.
    places = [top / "lib/onward", *([top / "lib"] if is_for_users else [])]
    search = ":".join(f"$ORIGIN/{os.path.relpath(place, file.parent)}" for place in places)
    output("patchelf", *(["--set-rpath", search] if needs else ["--remove-rpath"]), file)


def bind_to_itself(library: pathlib.Path) -> None:
    """Otherwise the library would call the functions of another HDF5 that the user's program has loaded.

    The entry DT_SYMBOLIC replaces DT_BIND_NOW, which the library's flags repeat."""
    bind_now, symbolic, entry = 24, 16, struct.Struct("<qQ")
    table = output("readelf", "--dynamic", library)
    begin, count = re.findall(r"at offset (0x\w+) contains (\d+) entries", table)[0]
    content = bytearray(library.read_bytes())
    for place in range(int(begin, 16), int(begin, 16) + int(count) * entry.size, entry.size):
        if entry.unpack_from(content, place)[0] == bind_now:
            entry.pack_into(content, place, symbolic, 0)
            library.write_bytes(content)
            return
    raise SystemExit(f"onward: {library}: expected the entry BIND_NOW")


def check_glibc(files: List[pathlib.Path]) -> None:
    needed = set(re.findall(r"Name: GLIBC_(\S+)", output("readelf", "--version-info", "--wide", *files)))
    for version in needed:
        if not version.startswith("2.") or int(version.split(".")[1]) > GLIBC:
            raise SystemExit(f"onward: the wheel needs glibc {version}: expected at most 2.{GLIBC}")


def bundle(top: pathlib.Path, build: pathlib.Path, tools: pathlib.Path) -> str:
    """Changes the tree at `top`, and returns the wheel's kind of system."""
    folder = top / "lib/onward"
    files = [path for path in top.rglob("*") if path.is_file() and is_elf(path)]
    files += copy_open_mpi(tools, build, folder / "mpi")
    hdf5 = output("patchelf", "--print-soname", tools / "lib/libhdf5.so").strip()
    names = find_needs([*files, tools / "lib" / hdf5], tools) | {hdf5}
    left_out = {name for name in names if LEFT_OUT.match(name)}
    files += [copy(tools / "lib" / name, folder / own_name(name), tools) for name in names - left_out]
    used = set(re.findall(r" UND (\S+)", output("readelf", "--dyn-syms", "--wide", *files)))
    for name in left_out:
        files.append(folder / own_name(name))
        write_stand_in(tools / "lib" / name, used, files[-1], build)
    for file in files:
        if file.parent == folder:
            output("patchelf", "--set-soname", file.name, file)
        link_anew(file, top)
    bind_to_itself(folder / LATE_HDF5)
    copy_licences(names - left_out, tools, top / "share/doc/onward/bundled")
    for description in (top / "lib/pkgconfig").glob("onward*.pc"):
        ask_mpi_by_name(description)
    check_glibc(files)
    return f"manylinux_2_{GLIBC}"
