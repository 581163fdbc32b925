"""The idempotency store: a numbered series of records for each key, which all workers share."""

import json
import sqlite3
from dataclasses import asdict, dataclass
from typing import Literal, Self

from node import Json
from transaction import Body

SCHEMA = """
PRAGMA synchronous = EXTRA; -- a commit survives a power cut
CREATE TABLE IF NOT EXISTS records (key TEXT, version INTEGER, attempt TEXT NOT NULL, PRIMARY KEY (key, version));
"""


@dataclass(frozen=True)
class Attempt:
    """A signed transaction, and what is known about it."""

    tx: Json
    body_hash: str
    content_hash: str
    raw: str
    outcome: Literal["unknown", "paid", "failed"] = "unknown"
    reason: str = ""  # as in ledger_getOutcome
    message: str = ""
    receipt: Json | None = None  # set if and only if the outcome is paid

    @classmethod
    def of(cls, body: Body, raw: bytes) -> Self:
        return cls(body.to_json(), body.hash(), body.content_hash(), "0x" + raw.hex())


class Store:
    """Its methods raise sqlite3.Error. An unreadable record is never treated as an unused key."""

    def __init__(self, path: str) -> None:
        self._db = sqlite3.connect(path, timeout=300)
        self._db.executescript(SCHEMA)

    def latest(self, key: str) -> tuple[int, Attempt | None]:
        """Return the key's highest version and its record, or (0, None)."""
        query = "SELECT version, attempt FROM records WHERE key = ? ORDER BY version DESC LIMIT 1"
        if (row := self._db.execute(query, (key,)).fetchone()) is None:
            return 0, None
        try:
            return row[0], Attempt(**json.loads(row[1]))
        except (TypeError, ValueError) as error:
            raise sqlite3.DataError(f"the record of {key} is corrupt; repair it without deleting it") from error

    def create(self, key: str, version: int, attempt: Attempt) -> None:
        """Store a record durably, unless another worker has already created that version."""
        with self._db:
            row = (key, version, json.dumps(asdict(attempt)))
            self._db.execute("INSERT INTO records VALUES (?, ?, ?) ON CONFLICT DO NOTHING", row)
