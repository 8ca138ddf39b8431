"""Gives a wheel its version and its platform tags, from variables that build.sh sets."""

import os
import re
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# The program is static, so it runs with any C library. Go 1.26 needs macOS 12.
PLATFORMS = {
    "linux_amd64": "manylinux2014_x86_64.manylinux_2_17_x86_64.musllinux_1_1_x86_64",
    "linux_arm64": "manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64",
    "darwin_amd64": "macosx_12_0_x86_64",
    "darwin_arm64": "macosx_12_0_arm64",
}

VERSION = re.compile(
    r"""v?(?P<release>\d+\.\d+\.\d+)
    (?:-(?P<pre>(?:alpha|beta|rc)\.?\d+))?
    (?:[-.](?:0\.)?(?P<time>\d{14})-(?P<commit>[0-9a-f]{12})  # Go's pseudo-version
      |-(?P<count>\d+)-(?P<described>g[0-9a-f]+))?            # git describe
    (?:\+(?P<dirty>dirty))?""",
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
    local = ".".join(filter(None, m.group("commit", "described", "dirty")))
    return f"{public}+{local}" if local else public


class PlatformHook(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        target = os.environ["WHEEL_TARGET"]
        if target not in PLATFORMS:
            raise ValueError(f"no wheel tag is known for {target}; add it to PLATFORMS in hatch_build.py")
        build_data.update(tag=f"py3-none-{PLATFORMS[target]}", pure_python=False)
