"""Asks the nodes what has happened to a payment."""

from dataclasses import replace

from node import HistoryChangedError, Json, Node, NodeError, by_health, is_current
from orders import CLOCK_MARGIN_SECONDS
from store import Attempt
from transaction import Body

LISTS_FAILED_ATTEMPT = "the node is behind: it lists a failed attempt as pending"


def find_payment(nodes: list[Node], payment: Body, since: int) -> Attempt | None:
    """Return an applied or pending attempt of the payment, whoever signed it.

    Unless an attempt was applied, raise NodeError if no answering node retains every block that could have one.
    """
    pending = []
    covered = False
    problems = []
    for node in by_health(nodes):
        try:
            params = (payment.sender, payment.content_hash())
            found, status = node.call_with_status("ledger_findPayment", *params, quick=covered)
            attempt = None if found["status"] == "none" else _verify(found, payment)
        except NodeError as error:
            problems.append(str(error))
            continue
        if attempt and attempt.outcome != "paid":
            attempt = with_outcome(nodes, attempt)
        if attempt and attempt.outcome == "paid":
            return attempt
        if attempt and attempt.outcome == "failed":  # the node may also lack a later payment
            problems.append(LISTS_FAILED_ATTEMPT)
            continue
        if attempt:
            pending.append(attempt)
        if not _covers(status, since):
            problems.append("the node's history starts too late for this order; list a node with more history")
            continue
        covered = True
        if status["earliestHeight"] == 1 and is_current(status):  # no other node has more history
            break
    if not covered:
        raise NodeError("lookupFailed", "; ".join(problems))
    return pending[0] if pending else None


def with_outcome(nodes: list[Node], attempt: Attempt) -> Attempt:
    """Return the attempt with its outcome, which stays unknown unless one of the nodes proves it."""
    is_open = False
    for node in by_health(nodes):
        try:
            result = node.call("ledger_getOutcome", attempt.tx, attempt.body_hash, quick=is_open)
        except NodeError:
            continue
        if result["bodyHash"] != attempt.body_hash:  # the node serves another network
            continue
        if result["outcome"] == "paid":
            return replace(attempt, outcome="paid", receipt=result["receipt"])
        if result["outcome"] == "failed":
            return replace(attempt, outcome="failed", reason=result["reason"], message=result["message"])
        is_open |= result["reason"] == "open"  # a node that is cut off says so too, so still ask the others
    return attempt


def check_history(nodes: list[Node], receipt: Json) -> None:
    """Raise HistoryChangedError if the receipt's block was replaced. Pruned or unreachable nodes prove nothing."""
    for node in by_health(nodes):
        try:
            block, _ = node.call_with_status("ledger_getBlock", receipt["height"], quick=True)
        except NodeError:
            continue
        if block["hash"] != receipt["blockHash"]:
            raise HistoryChangedError(receipt["height"])
        return


def _covers(status: Json, since: int) -> bool:
    if status.get("earliestHeight") == 1 and not status.get("predecessor"):
        return True
    start: int | None = status.get("earliestBlockTime")
    return start is not None and start <= since - CLOCK_MARGIN_SECONDS


def _verify(found: Json, payment: Body) -> Attempt:
    raw = bytes.fromhex(found["raw"].removeprefix("0x"))
    if body := payment.decode_attempt(raw):
        attempt = Attempt.of(body, raw)
        match found:
            case {"status": "pending"}:
                return attempt
            case {"status": "applied", "receipt": {"code": 0, "bodyHash": attempt.body_hash}}:
                return replace(attempt, outcome="paid", receipt=found["receipt"])
    raise NodeError("invalidAnswer", "the node returned another payment")
