"""The records of a topic, as the program's admin port returns them."""

from base64 import b64decode
from typing import Any, NamedTuple


class Record(NamedTuple):
    """A record of a topic. The timestamp is in milliseconds since 1970, and None is Kafka's null."""

    partition: int
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


def decode_record(fields: dict[str, Any]) -> Record:
    return Record(
        fields["partition"],
        fields["offset"],
        fields["timestamp"],
        _bytes(fields["key"]),
        _bytes(fields["value"]),
        [(header["key"], _bytes(header["value"])) for header in fields["headers"]],
    )


def _bytes(text: str | None) -> bytes | None:
    return None if text is None else b64decode(text)
