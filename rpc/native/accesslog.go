package native

import (
	"bytes"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// noteBody notes a transaction's sender, and the parties of a transfer, for the access log.
func noteBody(req *jsonrpc.Request, b *ledger.Body) {
	req.About(b.Sender)
	if t, ok := b.Op.(*ledger.Transfer); ok && t != nil {
		for i := range t.Legs {
			req.About(t.Legs[i].From, t.Legs[i].To)
		}
	}
}

// noteStateKey notes the addresses in a state key, which follow the name of the record's kind and a slash.
func noteStateKey(req *jsonrpc.Request, key []byte) {
	_, id, _ := bytes.Cut(key, []byte("/"))
	for ; len(id) >= crypto.AddressSize; id = id[crypto.AddressSize:] {
		req.About(crypto.Address(id))
	}
}
