"""Parses and validates orders."""

import json
import time
from dataclasses import dataclass, fields

from eth_utils.address import is_hex_address

from node import Json
from transaction import CaptureHold, CreateHold, Operation, Transfer

CLOCK_MARGIN_SECONDS = 3600  # how far the clock that dates an order may be ahead of block time
MAX_KEY_BYTES = 255
MAX_REFERENCE_BYTES = 35
OPERATIONS: dict[str, type[Operation]] = {"pay": Transfer, "hold": CreateHold, "capture": CaptureHold}


@dataclass(frozen=True)
class Order:
    """One operation to apply once. The constructor raises ValueError if the order is invalid."""

    key: str  # the idempotency key
    since: int  # when the order was first created, in Unix seconds; the same in every repeat
    operation: Operation

    def __post_init__(self) -> None:
        if not (0 < len(self.key.encode()) <= MAX_KEY_BYTES and self.key.isprintable()):
            raise ValueError(f"key must have 1 to {MAX_KEY_BYTES} bytes of printable text")
        if not 0 < self.since < time.time() + CLOCK_MARGIN_SECONDS:
            raise ValueError("since must be a past time, in Unix seconds")
        for field in fields(self.operation):
            _validate(field.name, getattr(self.operation, field.name))


def parse_order(line: str) -> Order:
    """Return the order in a line of JSON, or raise ValueError."""
    order: Json = json.loads(line)
    match order:
        case {"key": str(key), "since": int(since), "type": str(name), **arguments} if name in OPERATIONS:
            try:
                return Order(key, since, OPERATIONS[name](**arguments))
            except TypeError as error:  # a missing or unknown field
                raise ValueError(str(error)) from error
    raise ValueError(f"an order needs key, since in Unix seconds, and one of the types {', '.join(OPERATIONS)}")


def _validate(name: str, value: object) -> None:
    match name:
        case "amount" | "expiry" if type(value) is not int or value <= 0:
            raise ValueError(f"{name} must be a positive integer")
        case "to" | "asset" | "hold" if not is_hex_address(value):
            raise ValueError(f"{name} must be an address")
        case "reference" if not isinstance(value, str) or len(value.encode()) > MAX_REFERENCE_BYTES:
            raise ValueError(f"reference must be text of at most {MAX_REFERENCE_BYTES} bytes")
