"""Encodes, hashes and signs native transactions, as docs/reference/formats.md specifies.

Amounts are in the asset's smallest unit, and times are Unix seconds.
"""

from dataclasses import dataclass, replace
from typing import ClassVar, Self

import rlp
from eth_account.signers.local import LocalAccount
from eth_typing import Hash32
from eth_utils.address import to_canonical_address
from eth_utils.crypto import keccak

from node import Json, Network

NATIVE_ENVELOPE = b"\x54"
SCHEME_BODY_HASH = 1
NO_ARBITER = bytes(20)


@dataclass(frozen=True)
class Transfer:
    KIND: ClassVar[int] = 1
    to: str
    asset: str
    amount: int
    reference: str = ""

    def payload(self, sender: str) -> list[object]:
        return [[*_addresses(sender, self.to, self.asset), self.amount, self.reference.encode()]]

    def to_json(self, sender: str) -> Json:
        return {"transfer": {"legs": [{**vars(self), "from": sender, "amount": str(self.amount)}]}}


@dataclass(frozen=True)
class CreateHold:
    KIND: ClassVar[int] = 21
    to: str
    asset: str
    amount: int
    expiry: int
    reference: str = ""

    def payload(self, sender: str) -> list[object]:
        payer, payee, asset = _addresses(sender, self.to, self.asset)
        return [payer, payee, NO_ARBITER, asset, self.amount, self.expiry, self.reference.encode()]

    def to_json(self, sender: str) -> Json:
        return {"createHold": {**vars(self), "from": sender, "amount": str(self.amount)}}


@dataclass(frozen=True)
class CaptureHold:
    KIND: ClassVar[int] = 22
    hold: str
    amount: int
    reference: str = ""

    def payload(self, sender: str) -> list[object]:
        return [to_canonical_address(self.hold), self.amount, self.reference.encode()]

    def to_json(self, sender: str) -> Json:
        return {"captureHold": {**vars(self), "amount": str(self.amount)}}


type Operation = Transfer | CreateHold | CaptureHold


@dataclass(frozen=True)
class Body:
    """An unsigned transaction."""

    network: Network
    sender: str
    operation: Operation
    memo: str
    nonce: int = 0
    valid_until: int = 0

    def to_json(self) -> Json:
        header = {"sender": self.sender, "nonce": self.nonce, "validUntil": self.valid_until, "memo": self.memo}
        return header | self.operation.to_json(self.sender)

    def hash(self) -> str:
        return "0x" + self._digest().hex()

    def content_hash(self) -> str:
        """Return the hash that all attempts of this payment share."""
        return self._attempt(nonce=0, valid_until=0, expiry=0).hash()

    def sign(self, signer: LocalAccount) -> bytes:
        # Signing a hash is unsafe only if someone else computed it.
        signed = signer.unsafe_sign_hash(Hash32(self._digest()))
        signature = signed.r.to_bytes(32) + signed.s.to_bytes(32) + bytes([signed.v - 27])
        return self._envelope([[SCHEME_BODY_HASH, signature]])

    def decode_attempt(self, raw: bytes) -> Self | None:
        """Return the body of a signed transaction, or None unless it is an attempt of this payment."""
        try:
            _chain_id, _sender, nonce, valid_until, _kind, payload, _memo, signatures = rlp.decode(raw[1:])
            expiry = payload[5] if isinstance(self.operation, CreateHold) else b""
            body = self._attempt(int.from_bytes(nonce), int.from_bytes(valid_until), int.from_bytes(expiry))
        except (rlp.DecodingError, IndexError, TypeError, ValueError):
            return None
        return body if body._envelope(signatures) == raw else None

    def _attempt(self, nonce: int, valid_until: int, expiry: int) -> Self:
        operation = replace(self.operation, expiry=expiry) if isinstance(self.operation, CreateHold) else self.operation
        return replace(self, nonce=nonce, valid_until=valid_until, operation=operation)

    def _fields(self) -> list[object]:
        header = [self.network.chain_id, to_canonical_address(self.sender), self.nonce, self.valid_until]
        return [*header, self.operation.KIND, self.operation.payload(self.sender), self.memo.encode()]

    def _digest(self) -> bytes:
        return keccak(NATIVE_ENVELOPE + keccak(text=self.network.id) + rlp.encode(self._fields()))

    def _envelope(self, signatures: object) -> bytes:
        return NATIVE_ENVELOPE + bytes(rlp.encode([*self._fields(), signatures]))


def memo_tag(key: str) -> str:
    """Return the memo by which nodes, and Tallystick's own clients, recognise an idempotency key."""
    return "idem:" + keccak(text="tallystick/idempotency" + key)[:16].hex()


def _addresses(*addresses: str) -> list[bytes]:
    return [to_canonical_address(address) for address in addresses]
