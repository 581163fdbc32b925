package native

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (a *API) typedData(ctx context.Context, _ *jsonrpc.Request, body ledger.Body) (any, error) {
	if err := a.signable(ctx, &body); err != nil {
		return nil, err
	}
	net := a.node.Network()
	return wire.TypedData{
		TypedData: net.TypedData(&body), Digest: net.TypedDataDigest(&body), BodyHash: net.BodyHash(&body),
	}, nil
}

// signable rejects a body that needs a protocol upgrade or can never be included, regardless of its signatures.
func (a *API) signable(ctx context.Context, body *ledger.Body) error {
	if err := a.checkProtocol(body, a.node.Height()); err != nil {
		return err
	}
	if code := ledger.CheckBody(a.node.Network(), body); code != ledger.Applied {
		return RefusalAt(code, ledger.LocateInvalid(body, code))
	}
	if body.ValidUntil == 0 {
		return nil
	}
	status, err := a.node.Status(ctx)
	if err != nil {
		return err
	}
	if uint64(body.ValidUntil) < status.BlockTime {
		return Refusal(ledger.CodeExpired)
	}
	return nil
}

func (a *API) sendTransaction(ctx context.Context, req *jsonrpc.Request) (any, error) {
	body, signatures := a.takeSigned(req)
	if req.Err != nil {
		return nil, req.Err
	}
	if err := a.checkProtocol(&body, a.node.Height()); err != nil {
		return nil, err
	}
	raw, err := encodeSigned(a.node.Network(), &body, signatures)
	if err != nil {
		return nil, err
	}
	hash, err := a.submit(ctx, req, raw)
	if e, is := errors.AsType[*jsonrpc.Error](err); is && e.Code == wire.CodeRejected {
		if earlier := a.signedEarlier(req.Binding(), &body, signatures); earlier != nil {
			return nil, outcomeUnknown(wire.SignedEarlier(earlier))
		}
	}
	return hash, err
}

// encodeSigned encodes a signed transaction. It validates the body first,
// because sorting many signatures is expensive.
func encodeSigned(net *ledger.Network, body *ledger.Body, sent []sentSignature) ([]byte, error) {
	if code := ledger.CheckBody(net, body); code != ledger.Applied {
		return nil, RefusalAt(code, ledger.LocateInvalid(body, code))
	}
	if len(sent) > ledger.MaxSignatures {
		return nil, Refusal(ledger.CodeLimitExceeded)
	}
	signatures := make([]ledger.Signature, len(sent))
	for i, s := range sent {
		signature, err := crypto.ParseSignature(*s.Signature)
		if err != nil {
			return nil, Refusal(ledger.CodeInvalidSignature)
		}
		signatures[i] = ledger.Signature{Scheme: ledger.Scheme(*s.Scheme), Signature: signature}
	}
	if len(signatures) < 2 {
		return ledger.EncodeNative(net, body, signatures), nil
	}
	tx, code := ledger.Build(net, *body, signatures)
	if code != ledger.Applied {
		return nil, Refusal(code)
	}
	return tx.Raw, nil
}

// submit offers a raw transaction to the mempool and returns the transaction's hash.
func (a *API) submit(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes) (crypto.Hash, error) {
	verdict, err := a.Admit(ctx, req, raw)
	if err != nil {
		return crypto.Hash{}, err
	}
	if !verdict.Accepted() {
		return crypto.Hash{}, refusalOf(verdict)
	}
	return verdict.Hash, nil
}

// Admit offers a raw transaction to the mempool and returns the verdict. For a bound key, a rejection that
// involves another account is returned as an error, so the caller can describe any verdict in full.
func (a *API) Admit(ctx context.Context, req *jsonrpc.Request, raw []byte) (verdict Verdict, err error) {
	err = req.Admit(ctx, func() (err error) {
		tx, code := ledger.Decode(a.node.Network(), raw) // only once: an overlong list takes many times its size
		valid := code == ledger.Applied                  // otherwise it is rejected regardless of the key and the state
		if valid {
			req.Offered(tx.Hash)
			defer noteBody(req, &tx.Body) // admission recovers the sender of an Ethereum envelope
			if err := a.checkRestrictions(req, tx); err != nil {
				return err
			}
		}
		if b := req.Binding(); b != nil && valid {
			verdict, err = a.boundOffer(ctx, b, tx)
		} else {
			verdict, err = a.offer(ctx, tx, code)
		}
		verdict.Tx = tx
		return err
	})
	if err == nil && verdict.Accepted() {
		req.Submitted(verdict.Hash)
	}
	if verdict.Added {
		req.Added()
	}
	return verdict, err
}

// offer offers the results of ledger.Decode to the mempool, and locates the cause of a rejection.
func (a *API) offer(ctx context.Context, tx *ledger.Tx, code ledger.Code) (Verdict, error) {
	verdict, err := a.node.Admit(ctx, tx, code)
	if unknown := a.mayBePaidEarlier(tx, verdict, err); unknown != nil {
		return Verdict{}, unknown
	}
	if err == nil && verdict.Code != ledger.Applied {
		verdict.Location, verdict.UpgradeHint = a.locate(ctx, tx, code, verdict), a.explainProtocol(tx, verdict)
	}
	return verdict, err
}

// Refusal returns the error for a transaction that the ledger rejected at or
// before admission.
func Refusal(code ledger.Code) *jsonrpc.Error {
	info := code.Info()
	return &jsonrpc.Error{Code: wire.CodeRejected, Message: info.Meaning, Data: wire.ErrorData{
		Name: info.Name, Code: uint32(code), Hint: Hints[code],
	}}
}

// refusalOf is like RefusalAt, but also names the transaction that already uses the nonce, if known. It
// explains a rejection that the protocol version caused.
func refusalOf(v Verdict) *jsonrpc.Error {
	e := RefusalAt(v.Code, v.Location)
	if v.UpgradeHint != "" {
		e.Message, e.Data.Hint = v.UpgradeHint, "the same bytes can be committed after the upgrade; "+askOutcome
	}
	if v.HolderHash != nil {
		e.Message += fmt.Sprintf(" (transaction %s)", *v.HolderHash)
		e.Data.Hash, e.Data.BodyHash = v.HolderHash, v.HolderBodyHash
	}
	return e
}
