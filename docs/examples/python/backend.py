"""A back end that pays orders and credits deposits. docs/payments/other-languages.md describes its settings."""

import argparse
import json
import logging
import os
import sqlite3
import sys

from web3 import Account, Web3

from books import Books, Cursor
from deposits import BLOCK_START, Follower
from node import HistoryChangedError, Json, Network, Node, NodeError
from orders import Order, parse_order
from payments import ConflictError, FailedError, Payer
from store import Store


def work(payer: Payer, retry_seconds: float) -> bool:
    """Print a result for each order on standard input, and return whether all are paid."""
    all_paid = True
    for line in filter(str.strip, sys.stdin):
        try:
            order = parse_order(line)
        except ValueError as error:
            result = {"error": "invalidOrder", "message": str(error)}
        else:
            result = {"key": order.key, **execute(payer, order, retry_seconds)}
        print(json.dumps(result), flush=True)
        all_paid &= result.get("outcome") == "paid"
    return all_paid


def execute(payer: Payer, order: Order, retry_seconds: float) -> Json:
    try:
        receipt = payer.execute(order, retry_seconds)
    except FailedError as error:
        return {"outcome": "failed", "message": str(error)}
    except (NodeError, sqlite3.Error) as error:
        return {"outcome": "unknown", "message": str(error)}
    # These have no outcome: "failed" would invite a second payment, and "unknown" endless repeats.
    except ConflictError as error:
        return {"error": "idempotencyConflict", "message": str(error)}
    except HistoryChangedError as error:
        return {"error": "historyChanged", "message": str(error)}
    result = {"outcome": "paid", "hash": receipt["hash"]}
    for event in receipt["events"]:
        if event["type"] == "holdCreated":
            result["hold"] = event["hold"]
    return result


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    worker = commands.add_parser("work", help="execute the orders on standard input, one JSON object per line")
    worker.add_argument("--store", default="payments.db", help="the database that all workers share")
    worker.add_argument("--retry-seconds", type=float, default=60, help="how long to retry an unknown outcome")
    follower = commands.add_parser("follow", help="credit the deposits of one asset to one account")
    follower.add_argument("account", type=Web3.to_checksum_address)
    follower.add_argument("asset", type=Web3.to_checksum_address)
    follower.add_argument("--books", default="books.db", help="the database that all followers share")
    follower.add_argument("--from-height", type=int, default=1, help="the first block, if the books have no cursor")
    return parser.parse_args()


def setting(name: str) -> str:
    return os.environ.get(name) or sys.exit(f"set the environment variable {name}")


def main() -> None:
    args = parse_arguments()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    network = Network(setting("NETWORK_ID"), int(setting("CHAIN_ID")))
    nodes = [Node(url.strip(), network, os.environ.get("TALLY_API_KEY")) for url in setting("TALLY_RPC").split(",")]
    if args.command == "work":
        payer = Payer(network, nodes, Account.from_key(setting("PRIVATE_KEY")), Store(args.store))
        sys.exit(0 if work(payer, args.retry_seconds) else 1)
    start = Cursor(network.id, max(args.from_height, 1), BLOCK_START, None)
    try:
        Follower(network, nodes, Books(args.books, args.account, args.asset, start)).run()
    except (NodeError, HistoryChangedError) as error:
        sys.exit(f"cannot follow deposits: {error}")


if __name__ == "__main__":
    main()
