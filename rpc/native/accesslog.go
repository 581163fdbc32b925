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

// stateKeyAddresses is the number of addresses that follow the name of a record's kind and a slash in its state key.
var stateKeyAddresses = map[string]int{
	"account": 1, "asset": 1, "balance": 2, "member": 1, "validator": 1, "holder": 2, "metadata": 1, "allowance": 3, "allowances": 1,
	"recovery": 1, "unconfirmed": 1, "growth": 1, "placeholder": 2, "punishment": 1, "deposit": 1, "choice": 2, "hold": 1, "commitment": 1,
}

// noteStateKey notes the addresses in a state key of a known kind.
func noteStateKey(req *jsonrpc.Request, key []byte) {
	kind, id, _ := bytes.Cut(key, []byte("/"))
	for n := stateKeyAddresses[string(kind)]; n > 0 && len(id) >= crypto.AddressSize; n-- {
		req.About(crypto.Address(id))
		id = id[crypto.AddressSize:]
	}
}
