"""The customers' balances, with the deposits and the cursor that they reflect."""

import sqlite3
from dataclasses import dataclass
from typing import NamedTuple

SCHEMA = """
PRAGMA synchronous = EXTRA; -- a commit survives a power cut
CREATE TABLE IF NOT EXISTS cursors (
    account TEXT, asset TEXT, network TEXT, height INTEGER, position INTEGER, hash TEXT, PRIMARY KEY (account, asset));
-- Amounts are text, because they can exceed 64 bits.
CREATE TABLE IF NOT EXISTS deposits (
    id TEXT PRIMARY KEY, height INTEGER, customer TEXT, hold TEXT, asset TEXT, amount TEXT);
CREATE TABLE IF NOT EXISTS balances (customer TEXT, asset TEXT, amount TEXT, PRIMARY KEY (customer, asset));
"""


class Cursor(NamedTuple):
    network: str
    height: int
    position: int  # the index in the node's cursor
    block_hash: str | None  # None before the first notice


@dataclass(frozen=True)
class Deposit:
    id: str
    amount: int
    customer: str | None  # None if a person must assign the deposit
    hold: str | None


class Books:
    """The books of one asset in one account. Any number of followers with the same start can share them."""

    def __init__(self, path: str, account: str, asset: str, start: Cursor) -> None:
        """The addresses must have checksums. If the books already have a cursor, start is ignored."""
        self.account = account
        self.asset = asset
        self._start = start
        self._db = sqlite3.connect(path, timeout=300)
        self._db.executescript(SCHEMA)

    def cursor(self) -> Cursor:
        query = "SELECT network, height, position, hash FROM cursors WHERE account = ? AND asset = ?"
        row = self._db.execute(query, (self.account, self.asset)).fetchone()
        return Cursor(*row) if row else self._start

    def record(self, deposits: list[Deposit], cursor: Cursor) -> list[Deposit]:
        """Credit a notice's deposits and store its cursor in one transaction. Return the deposits that were new."""
        with self._db:
            self._db.execute("BEGIN IMMEDIATE")  # excludes other followers until the commit
            stored = self.cursor()
            if (cursor.height, cursor.position) <= (stored.height, stored.position):
                return []
            self._db.execute("REPLACE INTO cursors VALUES (?, ?, ?, ?, ?, ?)", (self.account, self.asset, *cursor))
            return [deposit for deposit in deposits if self._credit(deposit, cursor.height)]

    def _credit(self, deposit: Deposit, height: int) -> bool:
        row = (deposit.id, height, deposit.customer, deposit.hold, self.asset, str(deposit.amount))
        if not self._db.execute("INSERT INTO deposits VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING", row).rowcount:
            return False  # an operator has reset the cursor
        if deposit.customer is not None:
            key = (deposit.customer, self.asset)
            old = self._db.execute("SELECT amount FROM balances WHERE customer = ? AND asset = ?", key).fetchone()
            balance = (int(old[0]) if old else 0) + deposit.amount
            self._db.execute("REPLACE INTO balances VALUES (?, ?, ?)", (*key, str(balance)))
        return True
