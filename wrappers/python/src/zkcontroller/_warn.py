"""Warnings that point at the user's code. No filter makes them raise."""

import inspect
import os
import warnings
from typing import NamedTuple


class Origin(NamedTuple):
    """A line of the user's code."""

    filename: str
    line: int


def origin() -> Origin:
    """Return where the user's code has called this package."""
    frame = inspect.currentframe()
    while frame and os.path.dirname(frame.f_code.co_filename) == os.path.dirname(__file__):
        frame = frame.f_back
    return Origin(frame.f_code.co_filename, frame.f_lineno) if frame else Origin(__file__, 0)


def warn(message: str, where: Origin) -> None:
    warning = UserWarning(f"zkcontroller: {message}")
    try:
        warnings.warn_explicit(warning, UserWarning, where.filename, where.line)
    except UserWarning:  # a filter such as -W error has made it an exception
        warnings.showwarning(warning, UserWarning, where.filename, where.line)
