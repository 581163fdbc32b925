package doctor

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/clock"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

const (
	defaultTimeout   = 10 * time.Second
	maxResponseBytes = 16 << 20 // for health and metrics responses
)

// responses holds the results of querying a running node. A field is zero if its query failed.
type responses struct {
	ready          *monitor.Health
	metrics        metrics
	clockOffsets   map[string]time.Duration // by node ID, for clocks that are persistently wrong; positive is ahead
	disconnectedAt map[string]time.Time     // by node ID, for configured peers
	status         *wire.Status
	validators     *wire.Validators
	members        []wire.Member
	peers          []wire.Peer
	absent         []wire.MissingPeer // by the node's own list of peers; nil if its release does not report them
	protocol       uint64             // the active version
	upgrade        *wire.Upgrade
	support        *upgrade.Support
	signed         map[uint64]time.Time // by height, for the last block that each missing validator signed
	voters         map[string]bool      // addresses of the validators longWindow blocks ago; loaded only if a validator is not signing
	blockTimes     map[uint64]time.Time // by height, for the first block beyond each backlog's limit
	serverErrors   []serverError
}

// serverError is a failed query to one of the node's servers.
type serverError struct {
	server string
	err    error
}

// query queries the node's two servers concurrently, so that a server that hangs cannot use up the timeout before
// the other server is queried.
func (e *evidence) query(ctx context.Context, o Options) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.Timeout, defaultTimeout))
	defer cancel()
	var metrics errgroup.Group
	if listen := e.settings.Metrics.Listen; listen != "" {
		metrics.Go(func() error { return e.queryMetrics(ctx, api.LocalURL("http", listen)) })
	}
	url := cmp.Or(o.RPC, RPCURL(e.settings.RPC))
	err := e.queryRPC(ctx, o.Client, url)
	if err := metrics.Wait(); err != nil {
		e.serverErrors = append(e.serverErrors, serverError{"metrics", err})
	}
	if len(e.serverErrors) == 0 && err == nil {
		err = e.queryBacklogs(ctx, o.Client, url)
	}
	if err != nil && !e.settings.Closed(string(e.home), config.ServiceRPC) { // otherwise see unsafeSettings
		e.serverErrors = append(e.serverErrors, serverError{"JSON-RPC", err})
	}
}

// RPCURL returns the URL at which a node's JSON-RPC server is reached from the same machine.
func RPCURL(c config.RPC) string {
	if c.TLSCert != "" {
		return api.LocalURL("https", c.Listen)
	}
	return api.LocalURL("http", c.Listen)
}

// CheckNodeID returns an error if status is known to describe a node other than the one in home.
func CheckNodeID(home nodehome.Dir, status *wire.Status) error {
	if key, err := nodehome.ReadNodeKey(home); err == nil && status.NodeID != "" && status.NodeID != string(key.ID()) {
		return fmt.Errorf("another node, %s, answers at the address of the node in %s: check rpc.listen", status.NodeID, home)
	}
	return nil
}

// queryMetrics reads /readyz and /metrics.
func (e *evidence) queryMetrics(ctx context.Context, url string) error {
	text, err := get(ctx, url+"/readyz")
	if err != nil {
		return err
	}
	var ready monitor.Health
	if err := json.Unmarshal(text, &ready); err != nil {
		return fmt.Errorf("unexpected readiness response from %s: %w", url, err)
	}
	e.ready = &ready
	if text, err = get(ctx, url+"/metrics"); err != nil {
		return err
	}
	if e.metrics, err = parseMetrics(text); err != nil {
		return fmt.Errorf("unexpected metrics from %s: %w", url, err)
	}
	e.clockOffsets, e.disconnectedAt = map[string]time.Duration{}, map[string]time.Time{}
	for id, seconds := range byLabel(e.metrics, clock.Metric, "node") {
		e.clockOffsets[id] = time.Duration(seconds * float64(time.Second))
	}
	for id, seconds := range byLabel(e.metrics, monitor.PeerAwayMetric, "node") {
		e.disconnectedAt[id] = time.Unix(int64(seconds), 0)
	}
	return nil
}

func get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
}

// queryRPC reads the node's status and its view of the network.
func (e *evidence) queryRPC(ctx context.Context, o client.Options, url string) error {
	c, err := client.DialWith(ctx, o, url)
	if err != nil {
		return err
	}
	defer c.Close()
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := CheckNodeID(e.home, status); err != nil {
		return err
	}
	e.status = status
	if status.Causes.Has(wire.CauseCommitStuck) { // the remaining calls could block
		return nil
	}
	if status.Height == 0 { // there is no state yet
		peers, err := c.Peers(ctx)
		if err == nil {
			e.peers, e.absent = peers.Items, peers.Missing
		}
		return err
	}
	params, paramsErr := c.Params(ctx)
	peers, peersErr := c.Peers(ctx)
	members, membersErr := c.AllMembers(ctx)
	validators, validatorsErr := c.Validators(ctx)
	if err := cmp.Or(paramsErr, peersErr, membersErr, validatorsErr); err != nil {
		return err
	}
	e.protocol = params.Protocol
	e.upgrade = params.Upgrade
	e.peers, e.absent = peers.Items, peers.Missing
	e.members = members
	e.validators = validators
	e.support = upgrade.NewSupport(upgrade.NextProtocol(params), status, peers.Items, members, validators)
	e.queryLastSigned(ctx, c)
	return nil
}

// queryLastSigned finds the last block signed by each validator that has missed recent blocks.
func (e *evidence) queryLastSigned(ctx context.Context, c *client.Client) {
	validators := e.validators
	e.signed = map[uint64]time.Time{}
	for i := range validators.Items {
		v := &validators.Items[i]
		if !missedLast(v, validators, shortWindow) {
			continue
		}
		if e.voters == nil {
			e.voters = votersAt(ctx, c, validators.Height-min(validators.Height, longWindow))
		}
		if v.LastSigned == nil {
			v.LastSigned = lastSigned(validators.Height, validators.Window,
				func(height uint64) (bool, error) { return signedBy(ctx, c, height, v.ConsensusAddress) })
		}
		if v.LastSigned == nil {
			continue
		}
		if block, err := c.BlockAt(ctx, ledger.Height(*v.LastSigned)); err == nil { // the time is optional
			e.signed[*v.LastSigned] = time.Unix(int64(block.Time), 0)
		}
	}
}

// lastSigned returns the latest block that a validator signed, or nil if none is found. The validator is known to
// have missed the last `window` blocks. lastSigned searches backwards in doubling steps and then bisects, so the
// number of calls to `signed` is logarithmic in the distance.
func lastSigned(newest, window uint64, signed func(height uint64) (bool, error)) *uint64 {
	missing, found := newest-min(newest, window)+1, uint64(0) // the validator signed no block at or above height `missing`
	// `around` returns the height of a block that the validator signed at or just above `height`, or 0.
	around := func(height uint64) (uint64, error) {
		for h := min(height+shortWindow, missing) - 1; h >= height; h-- {
			if ok, err := signed(h); err != nil || ok {
				return h, err
			}
		}
		return 0, nil
	}
	for back := max(window, 1); found == 0; back *= 2 {
		if missing <= 1 {
			return nil
		}
		height := missing - min(back, missing-1)
		at, err := around(height)
		if err != nil { // the block has been pruned
			return nil
		}
		if found = at; found == 0 {
			missing = height
		}
	}
	for found+1 < missing {
		middle := found + (missing-found)/2
		at, err := around(middle)
		if err != nil {
			return nil
		}
		if at > 0 {
			found = at
		} else {
			missing = middle
		}
	}
	return &found
}

// signedBy reports whether a block's commit contains a validator's signature.
func signedBy(ctx context.Context, c *client.Client, height uint64, validator []byte) (bool, error) {
	block, err := c.SignedBlock(ctx, ledger.Height(height))
	if err != nil {
		return false, err
	}
	var commit cmtproto.Commit
	if err := commit.Unmarshal(block.Commit); err != nil {
		return false, fmt.Errorf("decode the commit of block %d: %w", height, err)
	}
	return slices.ContainsFunc(commit.Signatures, func(s cmtproto.CommitSig) bool {
		return s.BlockIdFlag == cmtproto.BlockIDFlagCommit && bytes.Equal(s.ValidatorAddress, validator)
	}), nil
}

// votersAt returns the addresses of the validators at height. The set is empty if the block is
// unavailable.
func votersAt(ctx context.Context, c *client.Client, height uint64) map[string]bool {
	out := map[string]bool{}
	block, err := c.SignedBlock(ctx, ledger.Height(height))
	var set cmtproto.ValidatorSet
	if err != nil || set.Unmarshal(block.Validators) != nil {
		return out
	}
	for _, v := range set.Validators {
		out[string(v.Address)] = true
	}
	return out
}

const (
	// A validator with low latency normally signs at least one of any shortWindow consecutive blocks.
	shortWindow = 3
	// longWindow is like shortWindow, but for a validator with high latency.
	longWindow = 50
)

// missedLast reports whether a validator has signed none of the given number of latest blocks.
func missedLast(v *wire.Validator, all *wire.Validators, blocks uint64) bool {
	return v.LastSigned == nil && all.Window >= blocks || v.LastSigned != nil && *v.LastSigned+blocks <= all.Height
}
