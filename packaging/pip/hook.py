"""Builds onward by configure and make, and hands hatchling the installed tree.

pip puts that tree at the top of the environment: bin, lib, libexec, include and share. ONWARD_CONFIGURE
adds switches of configure. The script `build` sets ONWARD_WHEEL, for a wheel with all libraries.
"""
import os
import pathlib
import runpy
import shlex
import shutil
import subprocess
import sysconfig
import tempfile
from typing import Any, Dict, List

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PREFIX = "opt/onward"  # The programs find each other from where they lie, so any prefix will do.
MOST_JOBS = 16  # A login node has many cores, and many users.

# A program, and its package in Debian, Fedora and conda-forge.
COMPILER = ("gcc libc6-dev", "gcc", "c-compiler")
TOOLS = {"make": ("make",) * 3, "pkg-config": ("pkg-config", "pkgconf-pkg-config", "pkg-config")}
AUTOTOOLS = {"autoreconf": ("autoconf",) * 3, "automake": ("automake",) * 3, "libtoolize": ("libtool",) * 3}


def demand_tools(has_configure: bool) -> None:
    """Ends with one line if programs are missing. configure does the same for libraries."""
    named = shlex.split(os.environ.get("CC", ""))
    tools = {named[0] if named else "gcc" if shutil.which("gcc") else "cc": COMPILER, **TOOLS,
             **({} if has_configure else AUTOTOOLS)}
    missing = {tool: packages for tool, packages in tools.items() if not shutil.which(tool)}
    if missing:
        debian, fedora, conda = (" ".join(packages) for packages in zip(*missing.values()))
        raise SystemExit(f"onward: programs are missing: {', '.join(missing)}. Install {debian} "
                         f"(Debian, Ubuntu), or {fedora} (Fedora, RHEL), or {conda} (conda-forge)")


def run(command: List[str], directory: pathlib.Path) -> None:
    """Shows output only after a failure, and of configure only its reason."""
    done = subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, errors="replace")
    if done.returncode == 0:
        return
    lines = done.stdout.splitlines()
    reasons = [line.partition("error: ")[2] for line in lines if line.startswith("configure: error: ")]
    if reasons:
        raise SystemExit(f"onward: {reasons[-1]}")
    raise SystemExit("\n".join([*lines[-30:], f"onward: `{shlex.join(command)}' failed"]))


def install(source: pathlib.Path, work: pathlib.Path) -> pathlib.Path:
    """Builds in work/build, and returns the top of the installed tree."""
    has_configure = (source / "configure").exists()
    demand_tools(has_configure)
    (work / "source").symlink_to(source)  # Automake refuses a path with blanks.
    if not has_configure:
        run(["autoreconf", "-fi"], source)
    build = work / "build"
    build.mkdir()
    run(["../source/configure", f"--prefix=/{PREFIX}", f"--libdir=/{PREFIX}/lib", "--without-check",
         "--disable-dependency-tracking", "PYTHON=:",
         *shlex.split(os.environ.get("ONWARD_CONFIGURE", ""))], build)
    run(["make", f"-j{min(len(os.sched_getaffinity(0)), MOST_JOBS)}"], build)
    run(["make", "install-strip", f"DESTDIR={work}"], build)
    return work / PREFIX


def replace_links(lib: pathlib.Path) -> None:
    """A wheel has no symbolic links. Programs load libonward.so.0, and the linker reads libonward.so."""
    (lib / "libonward.a").unlink()
    for linked in list(lib.glob("libonward*.so")):
        loaded = next(path for path in lib.glob(f"{linked.name}.*") if path.is_symlink())
        loaded.resolve().replace(loaded)
        linked.with_suffix(".la").unlink()
        linked.unlink()
        linked.write_text(f"/* GNU ld script */\nINPUT({loaded.name})\n")


class Hook(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: Dict[str, Any]) -> None:
        source, tools = pathlib.Path(self.root), os.environ.get("ONWARD_WHEEL")
        self._work = tempfile.TemporaryDirectory(prefix="onward-pip.")
        work = pathlib.Path(self._work.name)
        top = install(source, work)
        replace_links(top / "lib")
        system, _, machine = sysconfig.get_platform().partition("-")
        if tools:
            bundle = runpy.run_path(str(source / "packaging/pip/portable.py"))["bundle"]
            system = bundle(top, work / "build", pathlib.Path(tools))
        build_data["pure_python"] = False
        build_data["tag"] = f"py3-none-{system}_{machine}"  # The module calls the library by ctypes.
        build_data["shared_data"] = {str(folder): folder.name for folder in top.iterdir()}

    def finalize(self, version: str, build_data: Dict[str, Any], artifact_path: str) -> None:
        self._work.cleanup()
