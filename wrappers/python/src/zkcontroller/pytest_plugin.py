"""The fixture kafka, its marker, and the timeline in the report of a failed test. Needs pytest 7 or later."""

from __future__ import annotations

import re
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from . import Cluster, ClusterError, Event

_CLUSTER = pytest.StashKey[Cluster]()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "kafka(*topics, brokers=3, settings={}, profile='3.9', secure=False, args=[]): "
        "describes the cluster of the fixture kafka; a topic is NAME:PARTITIONS:REPLICAS[:KEY=VALUE...]",
    )


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Kafka cluster for this test, as the closest marker kafka describes it."""
    marker = request.node.get_closest_marker("kafka")
    with Cluster(*marker.args, **marker.kwargs) if marker else Cluster() as cluster:
        request.node.stash[_CLUSTER] = cluster
        yield cluster


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    report = (yield).get_result()
    if not report.failed or report.when == "teardown":
        return
    # Clusters of the user's own fixtures count too. If the setup fails, only the stash has ours.
    values = [item.stash.get(_CLUSTER, None), *getattr(item, "funcargs", {}).values()]
    for cluster in dict.fromkeys(value for value in values if isinstance(value, Cluster)):
        try:
            text = "\n".join(map(_line, cluster.timeline())) or "no events"
        except ClusterError as e:
            text = str(e)
        # As part of the failure, the text also reaches JUnit XML, and --show-capture does not hide it.
        if hasattr(report.longrepr, "addsection"):
            report.longrepr.addsection("Kafka timeline", text)
        else:
            report.sections.append(("Kafka timeline", text))


def _line(event: Event) -> str:
    time = re.sub(r"(\.\d{3})\d+", r"\1", event.time)  # to the millisecond, as in clients' logs
    return f"{time}  {event.message}"
