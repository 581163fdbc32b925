package eth

import (
	"context"
	"strconv"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// Backend is the interface to the node that the Ethereum methods need, in
// addition to the native API.
type Backend interface {
	native.Chain
	native.State
	native.Pool
	native.Peers

	// Admitted returns the hashes of up to limit transactions that entered this node's mempool, from clients
	// or peers, after the given sequence number. upTo is the sequence number of the last one returned. The
	// transactions may no longer be pending. Very old entries are skipped. The `after` argument is capped at
	// the newest sequence number.
	Admitted(after uint64, limit int) (hashes []crypto.Hash, upTo uint64)
	// AwaitAdmission waits until a transaction is admitted after the given
	// sequence number, or until ctx ends.
	AwaitAdmission(ctx context.Context, after uint64) error
}

// API implements the Ethereum methods.
type API struct {
	node   Backend
	native *native.API
	memory *budget.Reservation // of one call or subscription, or nil; see metered
	*shared
}

// shared is what an API has in common with its metered views.
type shared struct {
	blocks      *blockCache
	outlines    *blockCache
	summaries   *lru.Cache[ledger.Height, *native.BlockSummary]
	filters     *filterStore
	waiters     jsonrpc.Semaphore // calls that wait briefly for a pending transaction's receipt
	startHeight ledger.Height     // the height when the node started serving
	program     string            // the version of this binary

	// Bound keys have their own cache and filters, so that they cannot displace those of unbound keys.
	boundBlocks     *blockCache
	boundFilters    *filterStore
	genesisBalances balanceIndex

	openingLogs    openingLogs    // used only on a successor network
	genesisDigests genesisDigests // used only on other networks
}

// New returns the Ethereum API, built on a native one with the same node. At most maxWaiters calls
// wait for the receipts of pending transactions at a time. now is the clock for
// filter expiry.
func New(node Backend, base *native.API, version string, maxWaiters int, now func() time.Time) *API {
	return &API{node: node, native: base, shared: &shared{
		blocks: newBlockCache(), filters: newFilterStore(now),
		outlines: newBlockCache(), summaries: lru.NewCache[ledger.Height, *native.BlockSummary](maxCachedBlocks),
		boundBlocks: newBlockCache(), boundFilters: newFilterStore(now),
		waiters: jsonrpc.NewSemaphore(maxWaiters), startHeight: node.Height(), program: version,
	}}
}

func (a *API) chainId(_ context.Context, _ *jsonrpc.Request) (any, error) {
	return hexutil.Uint64(a.node.Network().ChainID), nil
}

// SyncProgress is the result of eth_syncing while the node catches up.
type SyncProgress struct {
	StartingBlock hexutil.Uint64 `json:"startingBlock"`
	CurrentBlock  hexutil.Uint64 `json:"currentBlock"`
	HighestBlock  hexutil.Uint64 `json:"highestBlock"` // the highest block that any peer is known to have
}

func (a *API) syncing(ctx context.Context, _ *jsonrpc.Request) (any, error) {
	status, err := a.node.Status(ctx)
	if err != nil || !status.CatchingUp {
		return false, err
	}
	peers, err := a.node.Peers()
	if err != nil {
		return nil, err
	}
	highest := status.Height
	for _, p := range peers {
		if p.Height != nil {
			highest = max(highest, *p.Height)
		}
	}
	return SyncProgress{hexutil.Uint64(a.startHeight), hexutil.Uint64(status.Height), hexutil.Uint64(highest)}, nil
}

func (a *API) version(_ context.Context, _ *jsonrpc.Request) (any, error) {
	return strconv.FormatUint(a.node.Network().ChainID, 10), nil
}

func (a *API) peerCount(_ context.Context, _ *jsonrpc.Request) (any, error) {
	peers, err := a.node.Peers()
	return hexutil.Uint64(len(peers)), err
}
