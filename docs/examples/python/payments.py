"""Applies each order at most once, by the rules of docs/reference/retries.md.

Only bytes that were read from the store are sent, and a new attempt is signed only as the successor of a failed one.
At most one attempt can therefore be paid, however many workers run and whenever they crash.
"""

import random
import time
from dataclasses import dataclass, replace

from eth_account.signers.local import LocalAccount

from lookup import LISTS_FAILED_ATTEMPT, check_history, find_payment, with_outcome
from node import Json, Network, Node, NodeError, by_health, require_current
from orders import Order
from store import Attempt, Store
from transaction import Body, memo_tag

VALID_SECONDS = 300
MAX_NONCE_SKIP = 256
NONCE_CODES = {22, 23, 24}  # nonceSpent, nonceTooLow, nonceTooHigh
LOST_NONCE = {"nonceSpent", "nonceSkipped"}


class FailedError(Exception):
    """The order is not paid, and none of its attempts can be. Repeating it makes a new attempt."""


class ConflictError(Exception):
    """The key belongs to another payment. Nothing was sent."""


@dataclass
class Payer:
    network: Network
    nodes: list[Node]
    signer: LocalAccount
    store: Store

    def execute(self, order: Order, retry_seconds: float) -> Json:
        """Return the order's receipt, or raise FailedError, ConflictError or HistoryChangedError.

        After any other exception, the outcome is unknown: repeat the call with the same order.
        """
        deadline = time.monotonic() + retry_seconds
        pause = 0.1
        while True:
            try:
                return self._execute_once(order)
            except NodeError:
                if time.monotonic() >= deadline:
                    raise
            time.sleep(random.uniform(0, pause))
            pause = min(2 * pause, 5)

    def _execute_once(self, order: Order) -> Json:
        payment = Body(self.network, self.signer.address, order.operation, memo_tag(order.key))
        first_version, _ = self.store.latest(order.key)
        attempt = None
        while True:
            version, stored = self.store.latest(order.key)
            if stored and stored.content_hash != payment.content_hash():
                raise ConflictError(f"the key {order.key} was used for a different payment, or on another network")
            if stored and stored.receipt:
                check_history(self.nodes, stored.receipt)
                return stored.receipt
            try:
                if stored and stored.outcome != "failed":
                    attempt = self._finish(stored, payment, order.since, is_new=stored == attempt)
                else:
                    attempt = self._next_attempt(stored, payment, order.since, just_failed=version > first_version)
            except FailedError:
                if self.store.latest(order.key)[0] == version:
                    raise
                continue  # another worker's attempt may have caused the failure, by paying this order
            self.store.create(order.key, version + 1, attempt)

    def _next_attempt(self, failed: Attempt | None, payment: Body, since: int, just_failed: bool) -> Attempt:
        """Adopt or sign an attempt for a key that is unused, or whose latest attempt has failed."""
        found = find_payment(self.nodes, payment, since)  # the store may have lost records
        if failed is None:
            return found or self._sign(payment, skip=0)
        if found and found.outcome != "paid" and found.body_hash == failed.body_hash:
            raise NodeError("catchingUp", LISTS_FAILED_ATTEMPT)
        if found:
            return found
        if just_failed and failed.reason not in LOST_NONCE:
            raise FailedError(failed.message)  # the caller decides whether to try again
        # Workers that all retried with the next nonce would collide again.
        return self._sign(payment, skip=random.randint(0, MAX_NONCE_SKIP))

    def _sign(self, payment: Body, skip: int) -> Attempt:
        """Return a new attempt that passes simulation. It sends nothing."""
        problems = []
        for node in by_health(self.nodes):
            try:
                body = _prepare(node, payment, skip)
                return Attempt.of(body, body.sign(self.signer))
            except NodeError as error:
                if error.name in {"invalidParams", "reasonWithheld"}:
                    raise FailedError(str(error)) from error
                problems.append(str(error))
        raise NodeError("notSigned", "; ".join(problems))

    def _finish(self, stored: Attempt, payment: Body, since: int, is_new: bool) -> Attempt:
        """Send a stored attempt if necessary. Return it with a final outcome, or return another attempt that paid."""
        # Asking every node about a new attempt would make each payment wait for a silent node.
        if not is_new and (attempt := with_outcome(self.nodes, stored)).outcome != "unknown":
            return attempt
        found = find_payment(self.nodes, payment, since)  # a worker with another store may have paid
        if found and found.outcome == "paid":
            return found
        if found and found.body_hash != stored.body_hash:
            raise NodeError("idempotencyPending", "another transaction with this key is pending")
        problems = ["the transaction can still be paid"]
        for node in by_health(self.nodes):
            try:
                node.call("ledger_sendRawTransactionSync", stored.raw)
            except NodeError as error:
                problems.append(str(error))  # even a rejection proves nothing
            if (attempt := with_outcome([node], stored)).outcome != "unknown":
                return attempt
        raise NodeError("undecided", "; ".join(problems))


def _prepare(node: Node, payment: Body, skip: int) -> Body:
    account, status = node.call_with_status("ledger_getAccountInfo", payment.sender)
    require_current(status)
    nonce = (account["nextNonce"] if account else 0) + skip
    body = replace(payment, nonce=nonce, valid_until=max(int(time.time()), status["blockTime"]) + VALID_SECONDS)
    simulation = node.call("ledger_simulate", body.to_json())
    if simulation["code"] in NONCE_CODES:
        raise NodeError("nonceTaken", simulation["message"])
    if simulation["code"] != 0:
        raise FailedError(simulation["message"])
    if simulation["bodyHash"] != body.hash():
        raise NodeError("invalidAnswer", "the node computes another body hash")
    return body
