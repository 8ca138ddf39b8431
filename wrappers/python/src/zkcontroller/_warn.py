"""Warnings about faults that hit nothing, and about incomplete results. No filter makes them raise."""

from __future__ import annotations

import inspect
import os
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple


class Origin(NamedTuple):
    """The line that has set a fault, and its test. The test is None if the fault may serve several."""

    filename: str
    line: int
    test: object


_test: object = None
_held: list[tuple[str, Origin]] | None = None


def origin() -> Origin:
    """Return where the user's code has called this package."""
    frame = inspect.currentframe()
    while frame and os.path.dirname(frame.f_code.co_filename) == os.path.dirname(__file__):
        frame = frame.f_back
    return Origin(frame.f_code.co_filename, frame.f_lineno, _test) if frame else Origin(__file__, 0, _test)


@contextmanager
def owned_by(test: object) -> Iterator[None]:
    """Make the faults that are set meanwhile belong to a test, or to none."""
    global _test
    outer, _test = _test, test
    try:
        yield
    finally:
        _test = outer


@contextmanager
def postponed() -> Iterator[None]:
    """Hold warnings back until the end, so that a test that records its own does not catch them."""
    global _held
    held: list[tuple[str, Origin]] = []
    outer, _held = _held, held
    try:
        yield
    finally:
        _held = outer
        for message, where in held:
            warn(message, where)


def warn(message: str, where: Origin) -> None:
    if _held is not None:
        _held.append((message, where))
    else:
        warn_now(message, where)


def warn_now(message: str, where: Origin) -> None:
    warning = UserWarning(f"zkcontroller: {message}")
    try:
        warnings.warn_explicit(warning, UserWarning, where.filename, where.line)
    except UserWarning:  # a filter such as -W error has made it an exception
        warnings.showwarning(warning, UserWarning, where.filename, where.line)
