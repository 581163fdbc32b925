"""Credits each deposit once, across crashes, reconnections and changes of node."""

import logging
import time
from collections import Counter
from collections.abc import Iterator

from books import Books, Cursor, Deposit
from holds import HoldReferences
from node import (
    DENIED,
    PRUNED,
    HistoryChangedError,
    Json,
    Network,
    Node,
    NodeError,
    Socket,
    require_current,
    require_height,
)

BLOCK_START = -2  # the index of a cursor before a block's first notice
DEPOSIT_EVENTS = {"transfer", "issue", "holdCaptured", "clawback", "paidIn"}
NO_HOLD = "0x" + "0" * 40  # the hold of a paidIn event that is not a capture
PERMANENT = DENIED | PRUNED | {"wrongNetwork"}

log = logging.getLogger(__name__)


def is_deposit(event: Json, account: str) -> bool:
    if event["type"] not in DEPOSIT_EVENTS:
        return False
    payer = event["payer"] if event["type"] == "paidIn" else event.get("from")
    return event["to"] == account and payer != account and int(event["amount"]) > 0


class Follower:
    def __init__(self, network: Network, nodes: list[Node], books: Books) -> None:
        self._network = network
        self._nodes = nodes
        self._books = books
        self._holds = HoldReferences(nodes, books.account)

    def run(self) -> None:
        """Follow indefinitely. Raise HistoryChangedError, or NodeError if no node can ever serve the cursor."""
        if (network := self._books.cursor().network) != self._network.id:
            raise NodeError("wrongNetwork", f"the stored cursor belongs to the network {network}")
        stalled = False
        while True:
            before = self._books.cursor()
            errors = []
            for node in self._nodes:
                try:
                    self._follow(node, last_resort=stalled)
                except NodeError as error:
                    log.warning("%s", error)
                    errors.append(error)
            stalled = self._books.cursor() == before  # otherwise, a node that had pruned the cursor may serve it now
            if stalled and all(error.name in PERMANENT for error in errors):
                raise errors[0]
            time.sleep(1)

    def _follow(self, node: Node, last_resort: bool) -> None:
        """Follow one node until it fails. As a last resort, read the blocks of a node that is behind or halted."""
        # A subscription silently omits an account to which the API key is not bound, but this call fails.
        node.call("ledger_getAuthority", self._books.account)
        start = self._books.cursor()
        with node.connect() as socket:
            self._check_node(socket, start)
            options = {"account": self._books.account, "cursor": {"height": start.height, "index": start.position}}
            for notice in socket.subscribe("receipts", options):
                height, index = notice["cursor"]["height"], notice["cursor"]["index"]
                if receipt := notice.get("receipt"):
                    cursor = Cursor(start.network, height, index, receipt["blockHash"])
                    for deposit in self._books.record(list(self._deposits(receipt)), cursor):
                        log.info("deposit of %d for %r: %s", deposit.amount, deposit.customer, deposit.id)
                    continue
                is_new = (height, index) > (start.height, start.position)  # the first notice repeats the cursor
                if is_new and index != BLOCK_START:  # keeps an idle cursor ahead of pruning
                    block, _ = node.call_with_status("ledger_getBlock", height)
                    self._books.record([], Cursor(start.network, height, index, block["hash"]))
                if is_new or not last_resort:
                    require_current(node.call("ledger_status"))

    def _check_node(self, socket: Socket, cursor: Cursor) -> None:
        """These calls use the socket, because a load balancer can send HTTP requests to another node."""
        status = socket.call("ledger_status")
        self._network.check(status)
        if cursor.block_hash is None:
            return
        require_height(status, cursor.height)
        try:
            if socket.call("ledger_getBlock", cursor.height)["hash"] != cursor.block_hash:
                raise HistoryChangedError(cursor.height)
        except NodeError as error:
            if error.name not in PRUNED | {"unknownHeight"}:  # the subscription fails if later blocks are pruned too
                raise

    def _deposits(self, receipt: Json) -> Iterator[Deposit]:
        account = self._books.account
        self._holds.learn(receipt["events"])
        # The ID counts only this account's deposits, because a bound API key does not see all events.
        # Conversions have a separate count, so that the other IDs equal those from a follower that skips paidIn.
        counts: Counter[str] = Counter()
        for event in (event for event in receipt["events"] if is_deposit(event, account)):
            series = "in" if event["type"] == "paidIn" else ""
            deposit_id = f"{receipt['hash']}-{account.lower()}-{series}{counts[series]}"
            counts[series] += 1
            if event["asset"] == self._books.asset:  # any issuer can send a worthless asset
                hold = None if event.get("hold") == NO_HOLD else event.get("hold")
                customer = self._customer(event["reference"], hold, receipt["height"])
                yield Deposit(deposit_id, int(event["amount"]), customer, hold)

    def _customer(self, reference: str, hold: str | None, height: int) -> str | None:
        """Payers name the customer in the reference of their payment or hold."""
        hold_reference = self._holds.find(hold, height) if hold else ""
        if hold_reference is None:
            return None
        return hold_reference or reference or None
