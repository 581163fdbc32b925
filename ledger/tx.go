package ledger

import (
	"github.com/tallystick/tallystick/crypto"
)

// EIP-2718 type bytes of the supported envelopes. A legacy transaction has no type
// byte; it starts with an RLP list prefix.
const (
	NativeType     = 0x54
	DynamicFeeType = 0x02 // EIP-1559
)

// Envelope identifies which of the three encodings a transaction uses.
type Envelope uint8

// The envelopes.
const (
	EnvelopeNative     Envelope = iota + 1 // type 0x54
	EnvelopeLegacy                         // Ethereum, EIP-155 protected
	EnvelopeDynamicFee                     // Ethereum, type 0x02
)

// String returns the envelope's name in JSON.
func (e Envelope) String() string {
	return [...]string{"unknown", "native", "legacy", "dynamicFee"}[min(e, 3)]
}

// Scheme identifies the digest that a native signature signs.
type Scheme uint8

// The schemes.
const (
	SchemeTypedData Scheme = 0 // the EIP-712 digest, for wallets
	SchemeBodyHash  Scheme = 1 // the body hash, for programs
)

// Signature is one signature of a native transaction.
type Signature struct {
	Scheme    Scheme
	Signature crypto.Signature
}

// Tx is a decoded transaction. It is immutable once its signers are
// recovered, and may then be shared.
type Tx struct {
	Raw      []byte      // the canonical bytes, as the block carries them
	Hash     crypto.Hash // keccak256(Raw): the transaction hash, for every envelope
	Envelope Envelope
	// Body is the signed content. For an Ethereum envelope it is the native equivalent,
	// whose Sender is set once the signers are recovered. It is empty (with a nil Op)
	// if the bytes are malformed or of an unsupported type.
	Body

	// Signatures contains a native transaction's signatures, in encoded order.
	Signatures []Signature
	// BodyHash identifies the authorised content, regardless of signers and scheme. For
	// an Ethereum envelope it is set by RecoverSigners.
	BodyHash crypto.Hash
	// Signers are the recovered addresses, in the order of the signatures. An Ethereum envelope has only one
	// signer, the sender.
	Signers []crypto.Address

	net       *Network
	kind      Kind // the operation's kind, if it may be one that FirstProtocol lacks; set even if decoding fails
	fault     Code // result of the stateless checks, or 0
	sigFault  Code // result of the signature checks, or 0; set by RecoverSigners
	recovered bool
	call      bool             // an Ethereum envelope that calls transfer on an asset
	emptyCall bool             // such a call with a zero amount; see protocolEmptyCalls
	ethDigest crypto.Hash      // the digest that an Ethereum envelope signs
	ethSig    crypto.Signature // the signature over ethDigest
}

// Decode parses raw and performs the stateless checks in order of precedence. It accepts the operations of every
// protocol version; see Tx.CheckProtocol. The Tx is never nil. If the code is not Applied, the Tx still records Raw,
// Hash and the code, so that a block that contains it can be executed. Decode retains raw without copying it.
func Decode(net *Network, raw []byte) (*Tx, Code) {
	return DecodeHashed(net, raw, crypto.Keccak256(raw))
}

// DecodeHashed is like Decode, for callers that have already computed the Keccak-256 hash of the raw bytes.
func DecodeHashed(net *Network, raw []byte, hash crypto.Hash) (*Tx, Code) {
	tx := &Tx{Raw: raw, Hash: hash, net: net}
	switch {
	case len(raw) > MaxTxBytes:
		tx.fault = CodeTooLarge
	case len(raw) == 0:
		tx.fault = CodeMalformed
	case raw[0] == NativeType:
		tx.fault = tx.decodeNative()
	case raw[0] == DynamicFeeType:
		tx.fault = tx.decodeDynamicFee()
	case raw[0] >= rlpList:
		tx.fault = tx.decodeLegacy()
	case raw[0] < rlpString:
		tx.fault = CodeUnsupportedType
	default:
		tx.fault = CodeMalformed
	}
	return tx, tx.fault
}

// Legs returns how much tx counts towards a block's leg limit: the number of legs of a
// transfer, items of a settlement or actions of a proposal, or 1 for any other
// operation.
func (tx *Tx) Legs() int { return legs(tx.Op) }

// SignatureCount returns how much tx counts towards a block's signature limit.
func (tx *Tx) SignatureCount() int {
	if tx.Envelope == EnvelopeNative {
		return len(tx.Signatures)
	}
	return 1
}

// RecoverSigners sets Signers and checks their order. For an Ethereum envelope it also
// sets Sender and BodyHash. This is the expensive step, at 30 to 120 µs per signature,
// and is a pure function of the bytes.
//
// If decoding failed, RecoverSigners returns the decoding failure code. Otherwise it returns the result of the
// signature checks. Later calls return the cached result. RecoverSigners must have returned before tx is shared
// between goroutines.
func (tx *Tx) RecoverSigners() Code {
	if tx.fault != Applied {
		return tx.fault
	}
	if !tx.recovered {
		tx.recovered = true
		if tx.Envelope == EnvelopeNative {
			tx.sigFault = tx.recoverNative()
		} else {
			tx.sigFault = tx.recoverEthereum()
		}
	}
	return tx.sigFault
}

// Recovered reports whether RecoverSigners has attempted recovery, successfully or not.
func (tx *Tx) Recovered() bool { return tx.recovered }

func (tx *Tx) recoverNative() Code {
	signers, code := recoverAll(tx.net, &tx.Body, tx.BodyHash, tx.Signatures)
	if code != Applied {
		return code
	}
	if !strictlyAscending(signers) {
		return CodeSignatureOrder
	}
	tx.Signers = signers
	return Applied
}

// Build encodes a native transaction, with the signatures sorted by signer. It returns
// the first failure code that Decode or RecoverSigners would report. On failure, the Tx
// is either nil or records that code.
func Build(net *Network, body Body, signatures []Signature) (*Tx, Code) {
	if code := first(CheckBody(net, &body), checkSignatures(signatures)); code != Applied {
		return nil, code
	}
	sorted, code := sortSignatures(net, &body, signatures)
	if code != Applied {
		return nil, code
	}
	tx, code := Decode(net, EncodeNative(net, &body, sorted))
	if code == Applied {
		code = tx.RecoverSigners()
	}
	return tx, code
}

// Sign signs body with each key under scheme, and builds the transaction. Its results
// are as for Build. It does not sign an invalid body.
func Sign(net *Network, body Body, scheme Scheme, keys ...*crypto.PrivateKey) (*Tx, Code) {
	signatures := make([]Signature, len(keys))
	for i := range signatures {
		signatures[i].Scheme = scheme
	}
	if code := first(CheckBody(net, &body), checkSignatures(signatures)); code != Applied {
		return nil, code
	}
	digest := net.Digest(&body, scheme)
	for i, k := range keys {
		signatures[i].Signature = k.Sign(digest)
	}
	return Build(net, body, signatures)
}

// Digest returns the digest to sign for body under scheme. body.Op must not be nil.
func (n *Network) Digest(body *Body, scheme Scheme) crypto.Hash {
	if scheme == SchemeTypedData {
		return n.TypedDataDigest(body)
	}
	return n.BodyHash(body)
}
