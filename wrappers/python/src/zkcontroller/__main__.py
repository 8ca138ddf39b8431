"""The command zkcontroller, which runs the program in this package."""

import os
import signal
import subprocess
import sys

from ._process import PROGRAM


def main() -> None:
    if sys.platform == "win32":  # there, execv does not wait for the program
        signal.signal(signal.SIGINT, lambda *_: None)  # the program gets Ctrl-C too, and needs time to stop
        sys.exit(subprocess.call([PROGRAM, *sys.argv[1:]]))
    os.execv(PROGRAM, [PROGRAM, *sys.argv[1:]])


if __name__ == "__main__":
    main()
