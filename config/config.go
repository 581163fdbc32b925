// Package config loads, validates and writes the node's configuration.
//
// # Precedence
//
// The TOML file overrides the defaults, and the environment overrides the file. For example,
// TALLY_RPC_MAX_BATCH sets rpc.max_batch. Lists in variables are comma-separated. An empty
// variable also overrides the file: TALLY_METRICS_LISTEN= disables the metrics server.
//
// # Validation
//
// Rejecting a setting is safer than silently ignoring it. Unknown keys, unknown TALLY_
// variables of a known section, wrong types and out-of-range values are all reported at once,
// each with the key, the value and the expected form. Keys are in lower case. The [comet]
// table is passed through for the node to check against CometBFT's settings.
//
// A setting that a release has accepted stays valid, even if it is unsafe. See UnsafeSetting.
//
// # Reserved variables
//
// The command line uses TALLY_HOME, TALLY_PASSPHRASE, TALLY_RPC, TALLY_API_KEY and
// TALLY_RPC_CA. This package ignores them, and also the variables that Kubernetes injects for
// a service whose name starts with "tally".
//
// # Adding a setting
//
// docs/internals/extending.md lists the steps.
//
// The package accesses only the configuration file, and imports no other Tallystick package except
// small libraries in internal.
package config

import (
	"encoding/hex"
	"strings"
	"time"
)

// Config holds all node settings. The zero value is invalid: start from Default or Load.
// The settings table in keys.go gives the meaning and range of each field.
type Config struct {
	Moniker   string
	P2P       P2P
	Signer    Signer
	RPC       RPC
	Webhooks  Webhooks
	Metrics   Metrics
	Explorer  Explorer
	Log       Log
	State     State
	Snapshot  Snapshot
	Storage   Storage
	Mempool   Mempool
	Consensus Consensus
	Admission Admission
	// Comet holds raw CometBFT settings, nested as in the file, or nil if there are none. Values
	// are bool, int64, float64, string, []any or map[string]any. The node rejects unknown names.
	Comet map[string]any
}

// P2P configures peer connections.
type P2P struct {
	Listen, External string
	Peers            []string
	ReplacedNodes    []string // each is "oldID=newID"
}

// Signer configures a remote signer. Listen is empty if the node holds its own consensus key.
type Signer struct{ Listen, Key, ID string }

// ConsensusKey returns the validator's 32-byte public key, or nil if there is no remote signer.
// The settings must be valid.
func (s Signer) ConsensusKey() []byte {
	if s.Listen == "" {
		return nil
	}
	key, _ := hex.DecodeString(strings.TrimPrefix(s.Key, "0x"))
	return key
}

// RPC configures the JSON-RPC server and its limits.
type RPC struct {
	Listen string

	MaxBodyBytes, MaxBatch                       int
	MaxWaiting, MaxConcurrent, MaxConnections    int
	MaxSubscriptions, MaxConnectionSubscriptions int
	WaitTimeout, ReadTimeout, IdleTimeout        time.Duration

	TLSCert, TLSKey string
	AllowedOrigins  []string
	KeysFile        string
	Public          bool
	Rate, Burst     int
	TrustedProxies  []string
}

// Webhooks names the file that defines the webhooks.
type Webhooks struct{ File string }

// Metrics configures the HTTP server for /metrics, /healthz and /readyz.
type Metrics struct {
	Listen string
	Pprof  bool // also serve /debug/pprof/
}

// Explorer configures the embedded explorer.
type Explorer struct {
	Listen, Database   string
	BasePath           string // see ParseBasePath
	KeysFile           string // see Config.ExplorerKeysFile
	Public             bool
	AllowedOrigins     []string
	AddressBook        string
	AddressBookViewers []string // see ParseNetwork
	OperatorName       string
	WalletRPC          string // see IsWalletRPC
}

// Log configures logging to standard error, and the access log.
type Log struct {
	Format, Level string
	Access        string // a directory, or AccessLogOff
}

// The default directory of an access log, and the value that turns the log off.
const (
	AccessLogDir = "access-log"
	AccessLogOff = "off"
)

// State configures the store of committed state.
type State struct {
	CacheBytes, BufferBytes int64
	ProvableHeights         int
	ProvablePeriod          time.Duration
}

// Snapshot configures the state snapshots that new nodes sync from.
type Snapshot struct{ Interval time.Duration }

// Storage configures block retention (see ParseKeep) and archiving.
type Storage struct{ Keep, Archive string }

// Mempool limits pending transactions in total, per account and per member.
type Mempool struct {
	MaxTxs       int
	MaxBytes     int64 // measured by app.PendingBytes, like AccountBytes and MemberBytes
	MaxTxBytes   int
	AccountTxs   int
	AccountBytes int64
	MemberTxs    int
	MemberBytes  int64
	Pace         int
}

// Consensus configures this node's block timing. Values that all nodes must share, such as the
// block size, are consensus parameters instead.
type Consensus struct {
	HeartbeatInterval                       time.Duration
	TimeoutPropose, TimeoutProposeDelta     time.Duration
	TimeoutPrevote, TimeoutPrevoteDelta     time.Duration
	TimeoutPrecommit, TimeoutPrecommitDelta time.Duration
	TimeoutCommit                           time.Duration
	SkipUpgrades                            []uint64
}

// Admission configures transaction checks before the mempool.
type Admission struct {
	Workers          int
	SignerCacheBytes int64
}

// Default returns a new copy of the defaults, which suit a low-latency permissioned network.
func Default() (c Config) {
	for _, s := range c.settings() {
		if s.reset != nil {
			s.reset()
		}
	}
	return c
}
