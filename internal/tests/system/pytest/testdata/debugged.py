"""This fails on purpose, and the Go test opens the dashboard while the debugger waits."""

import pytest

from zkcontroller import Cluster


@pytest.mark.kafka("orders:1:3")
def test_fails(kafka: Cluster) -> None:
    assert kafka.records("orders")
