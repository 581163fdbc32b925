package ledger

import (
	"bytes"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
)

// ethFields contains the fields of an Ethereum transaction that the ledger uses, or
// needs in order to re-encode it. Gas and fee fields are preserved but otherwise
// ignored, because the ledger charges no fees.
type ethFields struct {
	nonce      uint64
	price, tip *uint256.Int // gasPrice, or maxFeePerGas and maxPriorityFeePerGas
	gas        uint64
	to         []byte
	value      *uint256.Int
	data       []byte
	v          uint64 // legacy: 35 + 2·chainId + parity; type 2: parity
	r, s       *uint256.Int
	chainID    uint64
}

// big reads an unsigned integer below 2^256 without leading zeros.
func (d *decoder) big() *uint256.Int {
	b := d.bytes()
	if len(b) > 32 || (len(b) > 0 && b[0] == 0) {
		d.fail()
		return new(uint256.Int)
	}
	return new(uint256.Int).SetBytes(b)
}

// decodeLegacy decodes rlp([nonce, gasPrice, gas, to, value, data, v, r, s]), with v as
// defined by EIP-155. A transaction without replay protection gets CodeWrongNetwork.
func (tx *Tx) decodeLegacy() Code {
	tx.Envelope = EnvelopeLegacy
	d := decoder{rest: tx.Raw}
	l := d.list()
	f := ethFields{nonce: l.uint(), price: l.big(), gas: l.uint(), to: l.bytes(), value: l.big(), data: l.bytes(), v: l.uint(), r: l.big(), s: l.big()}
	d.close(l)
	if !d.done() || !validRecipientLength(f.to) {
		return CodeMalformed
	}
	if !bytes.Equal(f.encode(nil, f.writeLegacy), tx.Raw) {
		return CodeMalformed
	}
	if f.v < eip155Base {
		return CodeWrongNetwork
	}
	f.chainID = (f.v - eip155Base) / 2
	signed := f // the signed form has the chain ID, 0 and 0 in place of the signature
	signed.v = f.chainID
	signed.r = new(uint256.Int)
	signed.s = new(uint256.Int)
	tx.ethDigest = crypto.Keccak256(signed.encode(nil, signed.writeLegacy))
	return tx.fromEthereum(&f, byte((f.v-eip155Base)%2))
}

// encode returns the prefix (the type byte, if any) followed by an RLP list of the fields that the `write`
// callback emits: either the whole transaction or its signed part.
func (f *ethFields) encode(prefix []byte, write func(*encoder)) []byte {
	return encode(ethBytes+len(f.data), prefix, func(w *encoder) {
		l := w.list()
		write(w)
		w.end(l)
	})
}

const (
	eip155Base = 35  // v is eip155Base + 2·chainId + parity
	ethBytes   = 256 // expected size of an Ethereum transaction, excluding its data
)

// decodeDynamicFee reads 0x02 ‖ rlp([chainId, nonce, maxPriorityFeePerGas,
// maxFeePerGas, gas, to, value, data, accessList, yParity, r, s]) (EIP-1559).
func (tx *Tx) decodeDynamicFee() Code {
	tx.Envelope = EnvelopeDynamicFee
	d := decoder{rest: tx.Raw[1:]}
	l := d.list()
	f := ethFields{chainID: l.uint(), nonce: l.uint(), tip: l.big(), price: l.big(), gas: l.uint(), to: l.bytes(), value: l.big(), data: l.bytes()}
	access := l.list()
	f.v = l.uint()
	f.r = l.big()
	f.s = l.big()
	d.close(l)
	if !d.done() || !validRecipientLength(f.to) || f.v > 1 {
		return CodeMalformed
	}
	if len(access.rest) > 0 {
		return CodeUnsupportedType
	}
	prefix := []byte{DynamicFeeType}
	again := f.encode(prefix, func(w *encoder) {
		f.writeDynamicFee(w)
		f.writeSignature(w)
	})
	if !bytes.Equal(again, tx.Raw) {
		return CodeMalformed
	}
	tx.ethDigest = crypto.Keccak256(f.encode(prefix, f.writeDynamicFee))
	return tx.fromEthereum(&f, byte(f.v))
}

// validRecipientLength reports whether the `to` field is an address, or is empty as in a contract creation.
func validRecipientLength(to []byte) bool { return len(to) == 20 || len(to) == 0 }

func (f *ethFields) writeLegacy(w *encoder) {
	w.uint(f.nonce)
	w.big(f.price)
	w.uint(f.gas)
	w.bytes(f.to)
	w.big(f.value)
	w.bytes(f.data)
	f.writeSignature(w)
}

func (f *ethFields) writeSignature(w *encoder) {
	w.uint(f.v)
	w.big(f.r)
	w.big(f.s)
}

func (f *ethFields) writeDynamicFee(w *encoder) {
	w.uint(f.chainID)
	w.uint(f.nonce)
	w.big(f.tip)
	w.big(f.price)
	w.uint(f.gas)
	w.bytes(f.to)
	w.big(f.value)
	w.bytes(f.data)
	w.end(w.list())
}

// fromEthereum decodes the parts that both Ethereum envelopes share: the network, the operation and the
// signature. The sender is not yet known, so fromEthereum validates the body with a placeholder. RecoverSigners
// validates the body again with the real sender.
func (tx *Tx) fromEthereum(f *ethFields, parity byte) Code {
	if f.chainID != tx.net.ChainID {
		return CodeWrongNetwork
	}
	op, placeholder, code := tx.ethereumOperation(f)
	if code != Applied {
		return code
	}
	if code := tx.checkEthereum(&Body{Sender: placeholder, Nonce: Nonce(f.nonce), Op: op}); code != Applied {
		return code
	}
	r, s := f.r.Bytes32(), f.s.Bytes32()
	copy(tx.ethSig[:32], r[:])
	copy(tx.ethSig[32:64], s[:])
	tx.ethSig[64] = parity
	tx.Nonce, tx.Op = Nonce(f.nonce), op
	tx.setPayer(crypto.Address{})
	return Applied
}

// ethereumOperation returns the operation of an Ethereum transaction, and a placeholder for the sender with which
// the body is valid if it can be valid at all. For a transfer, that is the recipient, because a zero amount that
// the sender pays to itself is a cancellation.
func (tx *Tx) ethereumOperation(f *ethFields) (op Operation, placeholder crypto.Address, code Code) {
	if op, code = f.allowanceCall(); op != nil {
		tx.kind = op.Kind()
		return op, tx.net.VerifyingContract(), code
	}
	leg, code := f.movement(tx.net)
	leg.From, tx.call = leg.To, len(f.data) > 0
	return &Transfer{Legs: []Leg{leg}}, leg.To, code
}

// setPayer sets the payer if the operation of an Ethereum envelope is a transfer.
func (tx *Tx) setPayer(payer crypto.Address) {
	if t, ok := tx.Op.(*Transfer); ok {
		t.Legs[0].From = payer
	}
}

// movement converts a value transfer or a token call to a leg. The leg's `From` field is set later, once the
// signer is known.
func (f *ethFields) movement(net *Network) (Leg, Code) {
	if len(f.to) == 0 {
		return Leg{}, CodeUnsupportedCall
	}
	var to crypto.Address
	copy(to[:], f.to)
	if len(f.data) > 0 {
		return f.tokenTransfer(to)
	}
	scaled, remainder := new(uint256.Int), new(uint256.Int)
	scaled.DivMod(f.value, net.scale.Uint256(), remainder)
	if !remainder.IsZero() {
		return Leg{}, CodeInexactValue
	}
	amount, ok := AmountFromUint256(scaled)
	if !ok {
		return Leg{}, CodeAmountOutOfRange
	}
	return Leg{To: to, Asset: net.Settlement, Amount: amount}, Applied
}

// checkEthereum is CheckBody for an Ethereum envelope. It accepts a token call with a zero amount, because
// the validity of such a call depends on the protocol version and is checked later.
func (tx *Tx) checkEthereum(body *Body) Code {
	code := CheckBody(tx.net, body)
	if code == CodeZeroAmount && tx.call {
		tx.emptyCall = true
		return Applied
	}
	return code
}

func (tx *Tx) recoverEthereum() Code {
	sender, err := crypto.Recover(tx.ethDigest, tx.ethSig)
	if err != nil {
		return CodeInvalidSignature
	}
	tx.Sender = sender
	tx.setPayer(sender)
	if code := tx.checkEthereum(&tx.Body); code != Applied {
		return code
	}
	tx.Signers = []crypto.Address{sender}
	tx.BodyHash = tx.net.BodyHash(&tx.Body)
	return Applied
}
