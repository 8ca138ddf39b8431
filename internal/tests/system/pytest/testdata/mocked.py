"""Tests whose mocks are still in force when the plugin reports. Those named test_fails fail on purpose."""

import socket

import pytest
import pytest_socket

from zkcontroller import Cluster


def refuse(*args, **kwargs):
    pytest.fail("no network")  # what this raises is not an Exception


@pytest.fixture(scope="module")
def shared():
    with Cluster(brokers=1) as cluster:
        yield cluster


@pytest.mark.vcr
def test_fails_under_a_recorder(kafka):
    kafka.kill(1)
    raise RuntimeError("own failure")


@pytest.mark.disable_socket
def test_fails_without_sockets(kafka):
    raise RuntimeError("own failure")


def test_fails_under_its_own_guard(kafka, monkeypatch):
    monkeypatch.setattr(socket, "create_connection", refuse)
    raise RuntimeError("own failure")


def test_fails_with_a_fake_file_system(kafka, fs):
    kafka.kill(2)
    raise RuntimeError("own failure")


def test_closes_without_sockets(kafka):
    kafka.lose_answer("EndTxn")
    pytest_socket.disable_socket()
    kafka.close()


class TestGuardThatOutlastsATest:
    @pytest.fixture(scope="class")
    @staticmethod
    def patch():
        with pytest.MonkeyPatch.context() as patch:
            yield patch

    def test_leaves_a_fault(self, shared, patch):
        shared.lose_answer("EndTxn")
        patch.setattr(socket, "create_connection", refuse)

    def test_next(self, patch):
        assert socket.create_connection is refuse


def test_session_goes_on(shared):
    assert shared.controller() == 1
