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
	"strconv"
	"strings"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	defaultTimeout = 10 * time.Second
	maxAnswerBytes = 16 << 20 // of health and metrics
)

// answers are what a running node says. Each is nil where it did not answer.
type answers struct {
	ready      *node.Health
	metrics    string                   // in the Prometheus text format
	wrong      map[string]time.Duration // how far clocks are ahead that have been wrong for a while, by node ID
	away       map[string]time.Time     // since when configured peers are not connected, by node ID
	status     *wire.Status
	validators *wire.Validators
	members    []wire.Member
	peers      []wire.Peer
	upgrade    *wire.Upgrade
	signed     map[uint64]time.Time // when blocks were made that missing validators signed last
	voters     map[string]bool      // the validators of manyBlocks ago, by their addresses, where one signs nothing
	silent     []silence
}

// silence is a server of the node that did not answer.
type silence struct {
	server string
	err    error
}

// ask has the running node answer: both its servers at once, since one that hangs would leave the
// other no time.
func (e *evidence) ask(ctx context.Context, o Options) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.Timeout, defaultTimeout))
	defer cancel()
	metrics := make(chan error, 1)
	go func() {
		if listen := e.settings.Metrics.Listen; listen != "" {
			metrics <- e.askMetrics(ctx, node.LocalURL("http", listen))
		}
		close(metrics)
	}()
	url := o.RPC
	if url == "" {
		scheme := "http"
		if e.settings.RPC.TLSCert != "" {
			scheme = "https"
		}
		url = node.LocalURL(scheme, e.settings.RPC.Listen)
	}
	err := e.askRPC(ctx, o.Client, url)
	if err := <-metrics; err != nil {
		e.silent = append(e.silent, silence{"metrics", err})
	}
	if err != nil {
		e.silent = append(e.silent, silence{"JSON-RPC", err})
	}
}

// askMetrics asks the operators' server.
func (e *evidence) askMetrics(ctx context.Context, url string) error {
	text, err := get(ctx, url+"/readyz")
	if err != nil {
		return err
	}
	var ready node.Health
	if err := json.Unmarshal(text, &ready); err != nil {
		return fmt.Errorf("%s does not answer as a node does: %w", url, err)
	}
	e.ready = &ready
	if text, err = get(ctx, url+"/metrics"); err != nil {
		return err
	}
	e.metrics = string(text)
	e.wrong, e.away = map[string]time.Duration{}, map[string]time.Time{}
	for id, seconds := range byLastLabel(e.metrics, node.ClockMetric+"{node") {
		e.wrong[id] = time.Duration(seconds * float64(time.Second))
	}
	for id, seconds := range byLastLabel(e.metrics, node.AwayMetric+"{node") {
		e.away[id] = time.Unix(int64(seconds), 0)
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
	return io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes))
}

// byLastLabel returns the samples that start with prefix, keyed by the value of their last
// label. The prefix ends with that label's name.
func byLastLabel(metrics, prefix string) map[string]float64 {
	out := map[string]float64{}
	for line := range strings.Lines(metrics) {
		if rest, is := strings.CutPrefix(line, prefix+`="`); is {
			id, text, _ := strings.Cut(rest, `"} `)
			if value, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil {
				out[id] = value
			}
		}
	}
	return out
}

// sample returns the value of a metric without labels, or 0 if it is missing.
func sample(metrics, name string) float64 {
	for line := range strings.Lines(metrics) {
		if text, is := strings.CutPrefix(line, name+" "); is {
			value, _ := strconv.ParseFloat(strings.TrimSpace(text), 64)
			return value
		}
	}
	return 0
}

// askRPC asks as every client does.
func (e *evidence) askRPC(ctx context.Context, o client.Options, url string) error {
	c, err := client.DialWith(ctx, o, url)
	if err != nil {
		return err
	}
	defer c.Close()
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	e.status = status
	// Before block 1 there is no state, and a stuck commit can block the other calls.
	if status.Height == 0 || strings.HasPrefix(status.Reason, node.CommitStuck) {
		return nil
	}
	params, err := c.Params(ctx)
	if err != nil {
		return err
	}
	peers, err := c.Peers(ctx)
	if err != nil {
		return err
	}
	members, err := c.AllMembers(ctx)
	if err != nil {
		return err
	}
	validators, err := c.Validators(ctx)
	if err != nil {
		return err
	}
	e.upgrade, e.peers, e.members, e.validators = params.Upgrade, peers.Items, members, validators
	e.signed = map[uint64]time.Time{}
	for i := range validators.Items {
		v := &validators.Items[i]
		if !late(v, validators, fewBlocks) {
			continue
		}
		if e.voters == nil {
			e.voters = votersAt(ctx, c, validators.Height-min(validators.Height, manyBlocks))
		}
		if v.LastSigned == nil {
			v.LastSigned = lastSigned(validators.Height, validators.Window, func(height uint64) (bool, error) { return signedBy(ctx, c, height, v.ConsensusAddress) })
		}
		if v.LastSigned == nil {
			continue
		}
		if block, err := c.BlockAt(ctx, ledger.Height(*v.LastSigned)); err == nil { // its time is not worth a failure
			e.signed[*v.LastSigned] = time.Unix(int64(block.Time), 0)
		}
	}
	return nil
}

// lastSigned is the newest block that a validator signed before it went away, or nil. It has signed
// none of the newest ones, as many as window. signed says whether it signed a block, and is asked of
// some fifty at most for each time that the way back doubles.
func lastSigned(newest, window uint64, signed func(height uint64) (bool, error)) *uint64 {
	missing, found := newest-min(newest, window)+1, uint64(0) // from missing on it signed none
	// around finds a block that it signed, at a height or a little above. 0 is none.
	around := func(height uint64) (uint64, error) {
		for h := min(height+fewBlocks, missing) - 1; h >= height; h-- {
			if is, err := signed(h); err != nil || is {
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
		if err != nil { // the node does not keep it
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

// signedBy reports whether the commit of a block has a validator's signature.
func signedBy(ctx context.Context, c *client.Client, height uint64, validator []byte) (bool, error) {
	block, err := c.SignedBlock(ctx, ledger.Height(height))
	if err != nil {
		return false, err
	}
	var commit cmtproto.Commit
	if err := commit.Unmarshal(block.Commit); err != nil {
		return false, fmt.Errorf("the commit of block %d: %w", height, err)
	}
	return slices.ContainsFunc(commit.Signatures, func(s cmtproto.CommitSig) bool {
		return s.BlockIdFlag == cmtproto.BlockIDFlagCommit && bytes.Equal(s.ValidatorAddress, validator)
	}), nil
}

// votersAt are the addresses of a height's validators; none where the node does not keep that block.
func votersAt(ctx context.Context, c *client.Client, height uint64) map[string]bool {
	out := map[string]bool{}
	block, err := c.SignedBlock(ctx, ledger.Height(height))
	if err != nil {
		return out
	}
	var set cmtproto.ValidatorSet
	if set.Unmarshal(block.Validators) != nil {
		return out
	}
	for _, v := range set.Validators {
		out[string(v.Address)] = true
	}
	return out
}

const (
	// fewBlocks are so many that a validator near the others has signed one of them, as a rule.
	fewBlocks = 3
	// manyBlocks are so many that one far away has, too.
	manyBlocks = 50
)

// late reports whether the newest blocks, so many, lack a validator's signature.
func late(v *wire.Validator, all *wire.Validators, blocks uint64) bool {
	return v.LastSigned == nil && all.Window >= blocks || v.LastSigned != nil && *v.LastSigned+blocks <= all.Height
}

// memberOf is the member that lists a node, or nil.
func (a *answers) memberOf(nodeID string) *wire.Member {
	i := slices.IndexFunc(a.members, func(m wire.Member) bool {
		return slices.ContainsFunc(m.NodeIDs, func(id ledger.NodeID) bool { return id.String() == nodeID })
	})
	if i < 0 {
		return nil
	}
	return &a.members[i]
}
