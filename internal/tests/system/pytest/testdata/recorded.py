"""The Go test runs these twice: to record the cassettes in the folder CASSETTES, and to replay them."""

import http.client
import http.server
import os
import threading

import pytest


@pytest.fixture
def vcr_cassette_dir():
    return os.environ["CASSETTES"]


@pytest.fixture
def vcr_config():
    return {"match_on": ["method", "path"]}  # as if all ports were the same in both runs


@pytest.fixture
def service():
    with http.server.HTTPServer(("127.0.0.1", 0), http.server.SimpleHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def kill_leader(kafka):
    leader = kafka.leader("orders", 0)
    kafka.kill(leader)
    assert kafka.leader("orders", 0) != leader


@pytest.mark.vcr
@pytest.mark.parametrize(
    "secure", [pytest.param(secure, marks=pytest.mark.kafka("orders:1:3", secure=secure)) for secure in (False, True)]
)
def test_cassette_has_only_the_applications_requests(kafka, service, vcr, secure):
    kill_leader(kafka)
    application = http.client.HTTPConnection(service)
    application.request("HEAD", "/")
    assert application.getresponse().status == 200
    application.close()
    assert [request.path for request in vcr.requests] == ["/"]


# Older releases of vcrpy replace the classes in this way, after which the real HTTPSConnection cannot be constructed.
@pytest.mark.kafka("orders:1:3", secure=True)
def test_replaced_classes(kafka, monkeypatch):
    monkeypatch.setattr(http.client, "HTTPConnection", None)
    monkeypatch.setattr(http.client, "HTTPSConnection", None)
    kill_leader(kafka)
