package eth

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// noteParameter notes the addresses and hashes in a parsed parameter for the access log.
func noteParameter(req *jsonrpc.Request, parameter any) {
	switch p := parameter.(type) {
	case crypto.Address:
		req.About(p)
	case BlockID:
		if p.Hash != nil {
			req.AboutHash(*p.Hash)
		}
	case *Filter:
		noteFilter(req, p)
	case *Call:
		noteCall(req, p)
	}
}

func noteFilter(req *jsonrpc.Request, f *Filter) {
	for _, topics := range f.Topics {
		for _, topic := range topics {
			if account := crypto.Address(topic[common.HashLength-crypto.AddressSize:]); topicOf(account) == topic {
				req.About(account)
			}
		}
	}
	for _, asset := range f.Addresses {
		req.About(crypto.Address(asset))
	}
	if f.Block != nil {
		req.AboutHash(*f.Block)
	}
}

// noteCall reads only the arguments that are known to be addresses, because another could be an amount.
func noteCall(req *jsonrpc.Request, c *Call) {
	req.About(accountsRead(c.Data)...)
	req.About(crypto.Address(c.From))
	req.AboutOptional((*crypto.Address)(c.To))
}
