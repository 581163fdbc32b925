package app

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtcrypto "github.com/cometbft/cometbft/proto/tendermint/crypto"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// ProofType is the type of the proof operations that Query returns. Data is a protobuf
// ics23.CommitmentProof for ics23.SmtSpec, and Key is the state key.
const ProofType = "ics23:smt"

// maxQueryKeyBytes is the maximum length of a queried key. All state keys are shorter.
const maxQueryKeyBytes = 256

// queryError is the reason why a query was rejected.
type queryError struct {
	code uint32
	text string
}

func (e *queryError) Error() string { return e.text }

func invalidQuery(format string, args ...any) error {
	return &queryError{CodeInvalidQuery, fmt.Sprintf(format, args...)}
}

// Query reads committed state. It supports these paths:
//
//   - /store with the raw key in Data, or /store/KEY with the key as text or as
//     0x-prefixed hex (no state key starts with 0x). The value is empty if the key is
//     absent. Height 0 selects the latest height or, if a proof is requested, the
//     latest height whose root is already in a block header.
//   - /network returns the network's identity as JSON.
//
// A proof at height H verifies against the AppHash of header H+1. Errors use the codes
// of CodespaceApp.
func (a *Application) Query(_ context.Context, req *abci.RequestQuery) (*abci.ResponseQuery, error) {
	res, err := a.query(req)
	if err == nil {
		return res, nil
	}
	refused, ok := errors.AsType[*queryError](err)
	if !ok {
		refused = &queryError{CodeInternal, "internal error; the node is stopping"}
		a.fail(fmt.Errorf("query %q: %w", req.Path, err))
	}
	return &abci.ResponseQuery{Code: refused.code, Codespace: CodespaceApp, Log: refused.text}, nil
}

func (a *Application) query(req *abci.RequestQuery) (*abci.ResponseQuery, error) {
	c := a.latest.Load()
	if c.height == 0 {
		return nil, &queryError{CodeNotReady, "no block is committed on this node yet"}
	}
	path, text, _ := strings.Cut(strings.TrimPrefix(req.Path, "/"), "/")
	switch {
	case path == "network" && text == "" && len(req.Data) == 0 && !req.Prove:
		return queryNetwork(c)
	case path == "store":
		key, err := queryKey(text, req.Data)
		if err != nil {
			return nil, err
		}
		return a.queryStore(c, req, key)
	}
	return nil, invalidQuery("unknown query path %q: use /store/<key>, /store with the key as data, or /network (without data or proof)", req.Path)
}

// queryKey returns the state key to read, which is given either in the query's path or in its Data field.
func queryKey(text string, data []byte) ([]byte, error) {
	key := data
	if text != "" {
		if len(data) > 0 {
			return nil, invalidQuery("the key is given twice, in the path and as data")
		}
		key = []byte(text)
		if digits, isHex := strings.CutPrefix(text, "0x"); isHex {
			var err error
			if key, err = hex.DecodeString(digits); err != nil {
				return nil, invalidQuery("the key in the path begins with 0x and is not hexadecimal")
			}
		}
	}
	if len(key) == 0 || len(key) > maxQueryKeyBytes {
		return nil, invalidQuery("the key has %d bytes: it must have 1 to %d", len(key), maxQueryKeyBytes)
	}
	return key, nil
}

func (a *Application) queryStore(c *committed, req *abci.RequestQuery, key []byte) (*abci.ResponseQuery, error) {
	height := ledger.Height(req.Height)
	switch {
	case req.Height < 0 || height > c.height:
		return nil, heightUnavailable(c, req.Height)
	case req.Height == 0 && req.Prove && c.height > 1:
		height = c.height - 1
	case req.Height == 0:
		height = c.height
	}
	res := &abci.ResponseQuery{Key: key, Height: int64(height)}
	if !req.Prove {
		view, err := a.store.At(height)
		if err == nil {
			res.Value, err = view.Get(key)
		}
		return res, heightError(c, int64(height), err)
	}
	value, proof, err := a.store.Prove(height, key)
	if req.Height == 0 && height < c.height && errors.Is(err, store.ErrNotProvable) {
		// The store was opened at the latest height and cannot prove earlier ones.
		res.Height = int64(c.height)
		value, proof, err = a.store.Prove(c.height, key)
	}
	if err != nil {
		return nil, heightError(c, int64(height), err)
	}
	data, err := proof.Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode proof: %w", err)
	}
	res.Value = value
	res.ProofOps = &cmtcrypto.ProofOps{Ops: []cmtcrypto.ProofOp{{Type: ProofType, Key: key, Data: data}}}
	return res, nil
}

// heightError converts the store's errors about heights to query errors.
func heightError(c *committed, height int64, err error) error {
	switch {
	case errors.Is(err, store.ErrUnknownHeight):
		return heightUnavailable(c, height)
	case errors.Is(err, store.ErrNotProvable):
		return &queryError{
			CodeHeightUnavailable,
			fmt.Sprintf("height %d is no longer provable: "+
				"proofs are available only for the most recent heights, up to %d",
				height, c.height),
		}
	}
	return err
}

func heightUnavailable(c *committed, height int64) error {
	first := max(int64(c.height)-store.HistoryHeights+1, 1)
	return &queryError{
		CodeHeightUnavailable,
		fmt.Sprintf("height %d is not available: this node serves heights %d to %d, and 0 means the latest",
			height, first, c.height),
	}
}

// networkJSON is the response to /network.
type networkJSON struct {
	NetworkID          string         `json:"networkId"`
	NetworkHash        crypto.Hash    `json:"networkHash"`
	ChainID            uint64         `json:"chainId"`
	Settlement         crypto.Address `json:"settlement"`
	SettlementDecimals uint8          `json:"settlementDecimals"`
	Protocol           uint64         `json:"protocol"`
}

func queryNetwork(c *committed) (*abci.ResponseQuery, error) {
	n := c.net
	value, err := json.Marshal(networkJSON{n.ID, n.Hash, n.ChainID, n.Settlement, n.SettlementDecimals, c.protocol})
	if err != nil {
		return nil, fmt.Errorf("encode network: %w", err)
	}
	return &abci.ResponseQuery{Value: value, Height: int64(c.height)}, nil
}
