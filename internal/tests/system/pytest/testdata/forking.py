"""The Go test kills the runner while it waits here, and lets the forked child live on."""

import os

from zkcontroller import Cluster


def test_waits_with_a_child(kafka):
    with Cluster(secure=True):  # which has a folder to remove
        if os.fork() == 0:
            os.write(1, b"child is running\n")
            os.read(0, 1)
            os._exit(0)
        os.wait()
