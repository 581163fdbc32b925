"""Calls a node's native methods, over HTTP with web3.py or over a WebSocket."""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

from requests import HTTPError, Response
from web3 import HTTPProvider
from web3.types import RPCEndpoint
from websockets.exceptions import WebSocketException
from websockets.sync.client import connect
from websockets.sync.connection import Connection

type Json = dict[str, Any]

MAX_MESSAGE_BYTES = 32 << 20  # one receipt can exceed the library's default of 1 MiB
TIMEOUT_SECONDS = 30  # an idle subscription gets a notice about every 10 seconds
SHORT_TIMEOUT_SECONDS = 3  # for an answer without which the caller can continue
RATE_LIMIT_RETRIES = 5

PRUNED = {"notKept", "blockPruned"}
DENIED = {"keyMissing", "keyUnknown", "scopeMissing", "notPermitted"}


class NodeError(Exception):
    """A call has no result. That never proves that a payment has failed."""

    def __init__(self, name: str, message: str, retry_after_ms: int = 0) -> None:
        super().__init__(f"{name}: {message}")
        self.name = name
        self.retry_after_ms = retry_after_ms


class HistoryChangedError(Exception):
    """A recovery has replaced a block that this program acted on."""

    def __init__(self, height: int) -> None:
        super().__init__(f'block {height} was replaced; see "Programs that pay or follow deposits" in docs/RECOVERY.md')


@dataclass(frozen=True)
class Network:
    id: str
    chain_id: int

    def check(self, status: Json) -> None:
        """Raise NodeError unless a result of ledger_status is from this network."""
        if (status["networkId"], status["chainId"]) != (self.id, self.chain_id):
            raise NodeError("wrongNetwork", f"the node serves {status['networkId']}, chain ID {status['chainId']}")


def is_current(status: Json) -> bool:
    return not (status["catchingUp"] or status.get("halted"))


def require_current(status: Json) -> None:
    if not is_current(status):
        raise NodeError("catchingUp", "the node is behind the network")


def require_height(status: Json, height: int) -> None:
    if status["height"] < height:
        raise NodeError("catchingUp", f"the node has not reached block {height}")


def raise_if_error(message: Json) -> None:
    if error := message.get("error"):
        data = error.get("data") or {}  # a gateway's errors have none
        raise NodeError(data.get("name", "gateway"), error["message"], data.get("retryAfterMs", 0))


def result_of(response: Any) -> Any:
    match response:
        case {"result": result} if not response.get("error"):
            return result
        case {"error": {"code": int(), "message": str()}}:
            raise_if_error(response)
    raise NodeError("invalidAnswer", "the response is not JSON-RPC")


class Socket:
    """A WebSocket for a few calls, followed by one subscription."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def call(self, method: str, *params: object) -> Any:
        def request() -> Any:
            self._connection.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))
            return result_of(json.loads(self._connection.recv(TIMEOUT_SECONDS)))

        return _within_rate_limit(request)

    def subscribe(self, kind: str, options: Json) -> Iterator[Json]:
        self.call("ledger_subscribe", kind, options)
        while True:
            notice = json.loads(self._connection.recv(TIMEOUT_SECONDS))["params"]["result"]
            raise_if_error(notice)
            yield notice


class Node:
    """One node or load balancer. Its methods raise NodeError."""

    def __init__(self, url: str, network: Network, api_key: str | None = None) -> None:
        self.failed_at = 0.0  # 0 unless the latest call failed
        self._url = url
        self._network = network
        self._authorization = {"Authorization": f"Bearer {api_key}"} if api_key else {}
        headers = {"Content-Type": "application/json", **self._authorization}
        options = {"headers": headers, "hooks": {"response": _reject_redirect_to_get}}
        self._http = HTTPProvider(url, {**options, "timeout": TIMEOUT_SECONDS})
        self._quick_http = HTTPProvider(url, {**options, "timeout": SHORT_TIMEOUT_SECONDS})

    def call(self, method: str, *params: object, quick: bool = False) -> Any:
        return self._batch(self._quick_http if quick else self._http, [(method, params)])[0]

    def call_with_status(self, method: str, *params: object, quick: bool = False) -> tuple[Any, Json]:
        """Return the result and the node's status after it. A load balancer gives a whole batch to one node."""
        http = self._quick_http if quick else self._http
        result, status = self._batch(http, [(method, params), ("ledger_status", ())])
        self._network.check(status)
        return result, status

    @contextmanager
    def connect(self) -> Iterator[Socket]:
        url = "ws" + self._url.removeprefix("http")
        try:
            with connect(url, additional_headers=self._authorization, max_size=MAX_MESSAGE_BYTES) as connection:
                yield Socket(connection)
        except (OSError, WebSocketException) as error:
            raise NodeError("unreachable", str(error)) from error

    def _batch(self, http: HTTPProvider, calls: list[tuple[str, object]]) -> list[Any]:
        try:
            results = _within_rate_limit(lambda: _post(http, calls))
        except NodeError:
            self.failed_at = time.monotonic()
            raise
        self.failed_at = 0.0
        return results


def by_health(nodes: list[Node]) -> list[Node]:
    """Put the nodes that failed most recently last, so that a dead node does not delay every call."""
    return sorted(nodes, key=lambda node: node.failed_at)


def _within_rate_limit[T](request: Callable[[], T]) -> T:
    """Repeat only the rejected request. Starting the whole task again would use up the limit without finishing."""
    for retry in range(1, RATE_LIMIT_RETRIES + 1):
        try:
            return request()
        except NodeError as error:
            if error.name != "rateLimited":
                raise
            time.sleep(retry + error.retry_after_ms / 1000)  # a batch needs more than the one call that is promised
    return request()


def _reject_redirect_to_get(response: Response, **_: object) -> None:
    """The message omits the redirect's target, which may contain a gateway's token."""
    if response.status_code in {HTTPStatus.MOVED_PERMANENTLY, HTTPStatus.FOUND, HTTPStatus.SEE_OTHER}:
        raise NodeError("invalidAnswer", f"HTTP status {response.status_code} is a redirect; use the node's exact URL")


def _post(http: HTTPProvider, calls: list[tuple[str, object]]) -> list[Any]:
    try:
        responses = http.make_batch_request([(RPCEndpoint(method), params) for method, params in calls])
    except HTTPError as error:
        names: dict[int, str] = {HTTPStatus.UNAUTHORIZED: "keyUnknown", HTTPStatus.TOO_MANY_REQUESTS: "rateLimited"}
        raise NodeError(names.get(error.response.status_code, "unreachable"), str(error)) from error
    except (OSError, ValueError) as error:
        raise NodeError("unreachable", str(error)) from error
    results = [result_of(response) for response in (responses if isinstance(responses, list) else [responses])]
    if len(results) != len(calls):
        raise NodeError("invalidAnswer", "a response is missing")
    return results
