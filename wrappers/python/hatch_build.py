"""Puts the program and its licenses into a wheel, and gives it their version and platform tags.

Under pip it builds the program. build.sh names a finished one in WHEEL_FOLDER, WHEEL_VERSION and WHEEL_TARGET.
"""

import atexit
import os
import re
import shutil
import subprocess
import sysconfig
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# The program is static, so it runs with any C library. Go 1.27 needs macOS 13.
PLATFORMS = {
    "linux_amd64": "manylinux2014_x86_64.manylinux_2_17_x86_64.musllinux_1_1_x86_64",
    "linux_arm64": "manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64",
    "darwin_amd64": "macosx_13_0_x86_64",
    "darwin_arm64": "macosx_13_0_arm64",
    "windows_amd64": "win_amd64",
}

VERSION = re.compile(
    r"""v?(?P<release>\d+\.\d+\.\d+)
    (?:-(?P<pre>(?:alpha|beta|rc)\.?\d+))?
    (?:[-.](?:0\.)?(?P<time>\d{14})-(?P<commit>[0-9a-f]{12})  # Go's pseudo-version
      |-(?P<count>\d+)-(?P<described>g[0-9a-f]+))?            # git describe
    (?:\+(?P<note>dirty|devel))?""",
    re.VERBOSE,
)


def pep440(version: str) -> str:
    """Translate the program's version. Like Go's, the result sorts after the last tag and before the next."""
    m = VERSION.fullmatch(version)
    if not m:
        raise ValueError(f"{version} has no equivalent in Python; use a tag such as v1.2.3 or v1.2.3-rc.1")
    public = m["release"] + (m["pre"] or "")
    if m["time"]:
        public += (".post0" if m["pre"] else "") + ".dev" + m["time"]
    elif m["count"]:
        public += ".post" + m["count"]
    local = ".".join(filter(None, m.group("commit", "described", "note")))
    return f"{public}+{local}" if local else public


def go(*args: str) -> str:
    root = Path(__file__).resolve().parent.parent.parent
    if not (root / "go.mod").exists():
        raise SystemExit(
            "zkcontroller: the Go source is not beside this folder; install from a whole clone or its git URL"
        )
    command = shutil.which(os.environ.get("GO") or "go")
    if not command:
        raise SystemExit(
            "zkcontroller: this package compiles its program, but go is not on the PATH; "
            "install Go 1.27 or later from https://go.dev/dl/"
        )
    env = {**os.environ, "CGO_ENABLED": "0", "GOOS": "", "GOARCH": ""}
    result = subprocess.run([command, *args], cwd=root, env=env, stdout=subprocess.PIPE, text=True, check=False)
    if result.returncode:
        raise SystemExit("zkcontroller: Go cannot build the program; its message is above")
    return result.stdout.strip()


def staged(variable: str) -> str:
    """Return one of the three variables. They also keep the result, since hatchling loads this file twice."""
    if "WHEEL_FOLDER" not in os.environ:
        folder = tempfile.mkdtemp(prefix="zkcontroller-wheel-")
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        os.environ.update(
            # With the Makefile's flags, Go reuses the packages that make has compiled.
            WHEEL_VERSION=go("run", "-trimpath", "-gcflags=all=-dwarf=false", "./scripts/stage", "program", folder),
            WHEEL_TARGET="_".join(go("env", "GOHOSTOS", "GOHOSTARCH").split()),
            WHEEL_FOLDER=folder,
        )
    return os.environ[variable]


class PlatformHook(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if self.target_name == "sdist":
            raise SystemExit("zkcontroller: an sdist would lack the Go source; build a wheel (python -m build --wheel)")
        if version == "editable":
            raise SystemExit("zkcontroller: an editable install would lack the program; leave out -e")
        folder, target = Path(staged("WHEEL_FOLDER")), staged("WHEEL_TARGET")
        # Only pip builds for other platforms, such as FreeBSD, and only for the machine it runs on.
        platform = PLATFORMS.get(target) or re.sub(r"[-.]", "_", sysconfig.get_platform())
        build_data.update(tag=f"py3-none-{platform}", pure_python=False)
        program = "zkcontroller.exe" if target.startswith("windows") else "zkcontroller"
        files = build_data["force_include"]
        files[str(folder / program)] = f"zkcontroller/bin/{program}"
        for name in ("LICENSE", "NOTICE", "THIRD_PARTY_LICENSES"):
            files[str(folder / name)] = f"zkcontroller-{self.metadata.version}.dist-info/licenses/{name}"
