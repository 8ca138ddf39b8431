"""The command zkcontroller, which runs the program in this package."""

import os
import subprocess
import sys

from ._process import PROGRAM


def main() -> None:
    if sys.platform == "win32":  # there, execv does not wait for the program
        sys.exit(subprocess.call([PROGRAM, *sys.argv[1:]]))
    os.execv(PROGRAM, [PROGRAM, *sys.argv[1:]])


if __name__ == "__main__":
    main()
