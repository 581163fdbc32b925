package eth

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// BlockID identifies a block by hash, by height, or as the latest. Blocks are
// final once committed, so "pending", "safe" and "finalized" also mean the
// latest block, and the pending state is the latest state.
type BlockID struct {
	Hash    *crypto.Hash // nil unless identified by hash
	Latest  bool
	Pending bool // "pending"; implies Latest
	Height  ledger.Height
}

// Latest identifies the latest block.
var Latest = BlockID{Latest: true}

// ParseBlockID parses the JSON block parameter of Ethereum methods: a tag, a
// hex number, a hash, or an object with blockNumber or blockHash (EIP-1898).
func ParseBlockID(raw []byte) (BlockID, error) {
	if len(raw) > 0 && raw[0] == '{' {
		return parseBlockObject(raw)
	}
	text, err := stringOf(raw)
	if err != nil {
		return BlockID{}, err
	}
	return blockOfText(text)
}

func blockOfText(text string) (BlockID, error) {
	switch text {
	case "latest", "safe", "finalized":
		return Latest, nil
	case "pending":
		return BlockID{Latest: true, Pending: true}, nil
	case "earliest":
		return BlockID{}, nil
	}
	if len(text) == 2+2*crypto.HashSize {
		b, err := hexutil.Decode(text)
		if err != nil {
			return BlockID{}, errors.New("is not a valid block hash: expected 0x and 64 hex digits")
		}
		return BlockID{Hash: new(crypto.Hash(b))}, nil
	}
	n, err := hexutil.DecodeUint64(text)
	switch {
	case errors.Is(err, hexutil.ErrLeadingZero):
		return BlockID{}, errors.New("has a number with leading zeros")
	case err != nil || n > math.MaxInt64:
		return BlockID{}, fmt.Errorf("is %s, which is not a tag, a hex number below 2^63 or a block hash", jsonrpc.Quote(text))
	}
	return BlockID{Height: ledger.Height(n)}, nil
}

// parseBlockObject reads {blockNumber} or {blockHash, requireCanonical}. Every
// block is canonical.
func parseBlockObject(raw []byte) (BlockID, error) {
	var given struct {
		Number *string `json:"blockNumber"`
		Hash   *string `json:"blockHash"`
	}
	if err := json.Unmarshal(raw, &given); err != nil {
		return BlockID{}, errors.New("is an object whose blockNumber or blockHash is not a string")
	}
	switch {
	case (given.Number == nil) == (given.Hash == nil):
		return BlockID{}, errors.New("must have exactly one of blockNumber and blockHash")
	case given.Number != nil:
		id, err := blockOfText(*given.Number)
		if err == nil && id.Hash != nil {
			err = errors.New("has a hash as its blockNumber")
		}
		return id, err
	}
	id, err := blockOfText(*given.Hash)
	if err == nil && id.Hash == nil {
		err = errors.New("has a blockHash that is not a hash")
	}
	return id, err
}

// stringOf reads a JSON string.
func stringOf(raw []byte) (s string, err error) {
	if !bytes.HasPrefix(bytes.TrimSpace(raw), []byte(`"`)) || json.Unmarshal(raw, &s) != nil {
		return "", errors.New("is not a string")
	}
	return s, nil
}
