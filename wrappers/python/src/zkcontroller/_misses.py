"""Tracks who has set each fault on requests, and decides whether one that hit nothing warns or fails a test."""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum, auto
from typing import NamedTuple

from . import _warn


class SetBy(Enum):
    BODY = auto()  # the test function
    FIXTURE = auto()  # the setup or teardown of one test
    SHARED = auto()  # a fixture of several tests, any of which may meet the fault, or code outside all tests


class Fault(NamedTuple):
    where: _warn.Origin
    set_by: SetBy


class Miss(NamedTuple):
    """A fault that hit nothing, with the program's texts. failure is None if the miss could be chance."""

    fault: Fault
    warning: str
    failure: str | None


class Test:
    """The faults of the running test. Its warnings wait until its end, so that recwarn does not catch them."""

    def __init__(self) -> None:
        self.body_faults = 0
        self.excused = False  # it has not passed anyway, or has asked for its missed faults
        self.misses: list[Miss] = []

    def finish(self) -> str | None:
        """Return why the test fails, if it does, and warn of the other misses. A rerun then starts afresh."""
        of_body = [miss for miss in self.misses if miss.fault.set_by is SetBy.BODY]
        # A fault whose cluster did not answer has no Miss, and so counts as a hit.
        all_missed = len(of_body) == self.body_faults
        failing = [miss for miss in of_body if miss.failure] if all_missed and not self.excused else []
        for miss in self.misses:
            if miss not in failing:
                _warn.warn(miss.warning, miss.fault.where)
        self.body_faults, self.excused, self.misses = 0, False, []
        return "\n".join(map(_describe, failing)) or None


def _describe(miss: Miss) -> str:
    where = miss.fault.where
    return f"zkcontroller: {miss.failure}\n{where.filename}:{where.line}: this line set the fault"


_test: Test | None = None
_set_by = SetBy.SHARED

# pytest runs these fixtures of unittest as part of the test function.
_UNITTEST_FIXTURES = ("setUp", "asyncSetUp", "tearDown", "asyncTearDown")


@contextmanager
def running_a_test() -> Iterator[None]:
    global _test
    outer, _test = _test, Test()
    try:
        with faults_set_by(SetBy.FIXTURE):
            yield
    finally:
        _test = outer


@contextmanager
def faults_set_by(who: SetBy) -> Iterator[None]:
    global _set_by
    outer, _set_by = _set_by, who
    try:
        yield
    finally:
        _set_by = outer


def new_fault() -> Fault:
    """Note that the user's code has just set a fault."""
    set_by = _set_by
    if set_by is SetBy.BODY and _in_unittest_fixture():
        set_by = SetBy.FIXTURE
    if set_by is SetBy.BODY and _test:
        _test.body_faults += 1
    return Fault(_warn.origin(), set_by)


def _in_unittest_fixture() -> bool:
    return any(frame.f_code.co_name in _UNITTEST_FIXTURES for frame, _ in traceback.walk_stack(None))


def excuse() -> None:
    """Let the running test pass with its misses."""
    if _test:
        _test.excused = True


def finish_test() -> str | None:
    return _test.finish() if _test else None


def report(miss: Miss) -> None:
    if _test:
        _test.misses.append(miss)
    else:
        _warn.warn(miss.warning, miss.fault.where)
