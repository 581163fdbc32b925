package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Scheme selects how transactions are signed.
type Scheme uint8

// Signing schemes. The native ones have the values of ledger.Scheme.
const (
	SchemeTypedData Scheme = iota // native envelope, EIP-712 typed data
	SchemeBodyHash                // native envelope, the body hash
	SchemeEthereum                // Ethereum's type 0x02, one leg
)

// Limits on the fields of a Config.
const (
	MinAccounts = 2
	MaxAccounts = 100_000
	MaxRate     = 100_000
	MaxInflight = 100_000
	MaxDuration = 24 * time.Hour
	// maxPresigned and maxPresignedBytes limit the memory for presigned transactions.
	maxPresigned      = 2_000_000
	maxPresignedBytes = 800 << 20
	defaultGrace      = 30 * time.Second
)

// Config describes a run. Fields are required unless their comment gives a
// default.
type Config struct {
	URLs     []string       // the nodes to send load to, http(s) or ws(s)
	Client   client.Options // API key and TLS options; may be zero
	Rate     float64        // transactions per second; 0 uses Inflight instead
	Inflight int            // transactions in flight, if Rate is 0
	Legs     int            // legs per transfer; 1 for SchemeEthereum
	Accounts int            // MinAccounts..MaxAccounts
	Duration time.Duration  // duration of the load, excluding funding and signing
	Scheme   Scheme
	Asset    string        // symbol or address; empty: the settlement asset
	Funder   client.Signer // signs for the account that funds the others
	// Registrar signs for the admin account of the registrar that admits the
	// accounts. It is nil on an open network, where a first payment creates an account.
	Registrar client.Signer
	Seed      string        // determines the accounts: the same seed gives the same accounts
	Grace     time.Duration // how long to wait for responses after the last send; 0: 30 s
	Verify    bool          // compare every balance on every node at the end
	// Stage, if set, receives the progress of the stages before and after the load. The done and total arguments
	// count the stage's steps; both are 0 if the stage does not count steps.
	Stage func(name string, done, total int)
	// Live, if set, receives statistics once per second during the load.
	Live func(Live)
}

// Check returns an error for the first invalid field.
func (c *Config) Check() error {
	switch {
	case len(c.URLs) == 0:
		return fmt.Errorf("no node URL: give at least one")
	case c.Rate < 0 || c.Rate > MaxRate || c.Rate != c.Rate:
		return fmt.Errorf("rate %v: must be above 0 and at most %d per second", c.Rate, MaxRate)
	case c.Rate == 0 && (c.Inflight < 1 || c.Inflight > MaxInflight):
		return fmt.Errorf("in flight %d: must be from 1 to %d", c.Inflight, MaxInflight)
	case c.Rate > 0 && c.Inflight != 0:
		return fmt.Errorf("--rate and --inflight: give only one of them")
	case c.Legs < 1 || c.Legs > ledger.MaxLegs:
		return fmt.Errorf("legs %d: must be from 1 to %d", c.Legs, ledger.MaxLegs)
	case c.Scheme == SchemeEthereum && c.Legs != 1:
		return fmt.Errorf("legs %d: must be 1, because an Ethereum transaction moves one asset to one account", c.Legs)
	case c.Accounts < MinAccounts || c.Accounts > MaxAccounts:
		return fmt.Errorf("accounts %d: must be from %d to %d", c.Accounts, MinAccounts, MaxAccounts)
	case c.Duration <= 0 || c.Duration > MaxDuration:
		return fmt.Errorf("duration %s: must be above 0 and at most %s", c.Duration, MaxDuration)
	case c.Rate*c.Duration.Seconds() > maxPresigned:
		return fmt.Errorf("%.0f transactions: at most %d can be signed before the run; lower the rate or the duration",
			c.Rate*c.Duration.Seconds(), maxPresigned)
	case c.Funder == nil:
		return fmt.Errorf("no key for the funding account")
	}
	return nil
}

// LatencyMs are percentiles of the latency in milliseconds.
type LatencyMs struct {
	P50 float64 `json:"p50"`
	P90 float64 `json:"p90"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

// Result is what a run measured. Submitted is the sum of Committed, Refused and Lost.
type Result struct {
	Submitted          uint64    `json:"submitted"`
	Committed          uint64    `json:"committed"` // applied
	Refused            uint64    `json:"refused"`   // by a node, or in a block
	Lost               uint64    `json:"lost"`      // neither committed nor refused, as far as is known
	TransfersPerSecond float64   `json:"transfersPerSecond"`
	LatencyMs          LatencyMs `json:"latencyMs"`            // of the committed transactions
	NotTaken           uint64    `json:"notTaken,omitempty"`   // were due but reached no mempool; not counted in Submitted
	SignedLate         uint64    `json:"signedLate,omitempty"` // signed during the load, because the presigned transactions ran out

	// Not part of the JSON form.
	Elapsed      time.Duration     `json:"-"` // from the first due time to the last receipt, or to the end of the grace period if receipts came after it
	Late         uint64            `json:"-"` // committed, but found only by the final lookup; no latency is recorded
	Cores        float64           `json:"-"` // CPU seconds that this process used per second of load; 0 if unknown
	Reasons      map[string]uint64 `json:"-"` // why transactions were refused
	Retries      map[string]uint64 `json:"-"` // number of resends, by reason
	LostHashes   []crypto.Hash     `json:"-"` // of the first lost transactions
	Verified     bool              `json:"-"`
	Differences  []Difference      `json:"-"`
	VerifyHeight ledger.Height     `json:"-"`
}

// Run runs the benchmark that cfg describes. It returns an error if the run
// could not be performed or verified; failures of the network are reported in
// the Result. If ctx ends during the load, Run stops early and still returns a
// result.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	if cfg.Stage == nil {
		cfg.Stage = func(string, int, int) {}
	}
	c, err := client.DialWith(ctx, cfg.Client, cfg.URLs...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	p, err := newPlan(ctx, c, &cfg)
	if err != nil {
		return nil, err
	}
	if err := p.fund(ctx, c, &cfg); err != nil {
		return nil, err
	}
	if err := p.presign(ctx, &cfg); err != nil {
		return nil, err
	}
	first, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	e := newEngine(&cfg, p)
	e.drive(ctx)
	// An interrupted run is still reported, which needs an uncancelled context.
	ctx = context.WithoutCancel(ctx)
	e.settle(ctx, c, 0)
	if !cfg.Verify {
		return e.result(), nil
	}
	v := verifier{engine: e, client: c, from: ledger.Height(first.Height)}
	differences, err := v.run(ctx)
	result := e.result()
	if err != nil {
		return result, fmt.Errorf("verify: %w", err)
	}
	result.Differences = differences
	result.Verified = true
	result.VerifyHeight = v.height
	return result, nil
}

// Send is like Run, but sends transactions that the caller has signed. It uses only the fields URLs, Client, Rate,
// Inflight and Grace. Transactions without a definite response count as lost.
func Send(ctx context.Context, cfg Config, signed [][]byte) (*Result, error) {
	paced := cfg.Rate > 0 || cfg.Rate == 0 && cfg.Inflight > 0
	if len(cfg.URLs) == 0 || len(signed) == 0 || !paced {
		return nil, fmt.Errorf("give at least one node URL, one transaction, and a rate or a number in flight")
	}
	cfg.Duration = MaxDuration
	// The plan's accounts only spread the transactions over the nodes.
	e := newEngine(&cfg, &plan{accounts: make([]account, MinAccounts*len(cfg.URLs)), legs: 1, total: uint64(len(signed)), signed: signed})
	e.drive(ctx)
	result := e.result()
	result.Lost += uint64(len(e.open))
	return result, nil
}
