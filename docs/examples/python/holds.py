"""Finds the reference of a hold, which the event of its capture lacks."""

import time

from node import DENIED, PRUNED, Json, Node, NodeError, by_health, require_height

MAX_CACHED = 65_536
MAX_OUTAGE_SECONDS = 60  # how long deposits wait for a node, if the others have pruned a hold
OUTAGE_MEMORY_SECONDS = 600  # failures that are further apart belong to separate outages


class HoldReferences:
    def __init__(self, nodes: list[Node], payee: str) -> None:
        self._nodes = nodes
        self._payee = payee
        self._known: dict[str, str] = {}
        self._outages: dict[Node, tuple[float, float]] = {}  # the times of the first and the latest failure

    def learn(self, events: list[Json]) -> None:
        if len(self._known) > MAX_CACHED:
            self._known.clear()
        self._known.update({event["hold"]: event["reference"] for event in events if event["type"] == "holdCreated"})

    def find(self, hold: str, capture_height: int) -> str | None:
        """Return the reference, or None if the nodes have pruned it. Raise NodeError if the deposit must wait."""
        errors: dict[Node, NodeError] = {}
        for node in by_health(self._nodes):
            if hold in self._known:
                break
            try:
                self._search(node, hold, capture_height)
                self._outages.pop(node, None)
            except NodeError as error:
                errors[node] = error
        if hold in self._known:
            return self._known[hold]
        awaited = [error for node, error in errors.items() if self._must_await(node, error)]
        if awaited or len(errors) == len(self._nodes):
            raise (awaited or list(errors.values()))[0]
        return None

    def _search(self, node: Node, hold: str, capture_height: int) -> None:
        open_hold, status = node.call_with_status("ledger_getHold", hold)
        if open_hold:
            self._known[hold] = open_hold["reference"]
            return
        require_height(status, capture_height)
        options: Json = {}
        while hold not in self._known and (page := self._history(node, hold, options, capture_height)):
            for item in page["items"]:
                self.learn((item["receipt"] or item)["events"])
            if page["next"] is None:
                return
            options = {"cursor": page["next"]}

    def _history(self, node: Node, hold: str, options: Json, capture_height: int) -> Json | None:
        try:
            page, status = node.call_with_status("ledger_getHistory", hold, options)
        except NodeError as error:
            if error.name == "notPermitted":  # a bound key gets this for a pruned hold, or if it has lost the account
                node.call("ledger_getAuthority", self._payee)
            elif error.name not in PRUNED:
                raise
            return None
        require_height(status, capture_height)  # a load balancer may have chosen another node
        return dict(page)

    def _must_await(self, node: Node, error: NodeError) -> bool:
        """One dead node must not stop all deposits, but an overloaded one is not dead."""
        now = time.monotonic()
        first, latest = self._outages.get(node, (now, now))
        if now - latest > OUTAGE_MEMORY_SECONDS:
            first = now
        self._outages[node] = (first, now)
        return error.name in DENIED | {"busy", "rateLimited"} or now - first < MAX_OUTAGE_SECONDS
