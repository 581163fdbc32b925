package comet

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/go-viper/mapstructure/v2"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// Overrides of CometBFT's defaults, each chosen by measurement.
const (
	// packetBytes is the payload of one packet between peers. Larger packets need fewer system calls, but a
	// vote may have to wait while one packet of a block is sent.
	packetBytes = 64 << 10
	// flushThrottle is how long small messages are buffered before they are sent together.
	flushThrottle = 2 * time.Millisecond
	// gossipSleep is how long an idle gossip routine sleeps. It adds latency to every relayed message.
	gossipSleep = 25 * time.Millisecond
	// peerBytesPerSecond limits the traffic with one peer in each direction. The limit is high enough not to
	// slow a local network, but bounds the load that one peer can cause.
	peerBytesPerSecond = 512 << 20
	// maxPeers limits the connections with peers that were not listed in p2p.peers at the start. A reload cannot exempt
	// others, because CometBFT's map of unconditional peers has no lock. The node's own dials are not limited.
	maxPeers = 64
)

// Config builds and validates CometBFT's configuration, which NewNode does not check. Each layer overrides
// the one before: CometBFT's defaults, this package's defaults, the node's settings, and the [comet] table.
func Config(c config.Config, home nodehome.Dir, log *slog.Logger) (*cometconfig.Config, error) {
	comet := cometconfig.DefaultConfig()
	comet.SetRoot(string(home))
	comet.Moniker = c.Moniker
	comet.Genesis = home.GenesisFile()
	comet.NodeKey = home.NodeKeyFile()
	comet.PrivValidatorKey = home.ValidatorKeyFile()
	comet.PrivValidatorState = home.ValidatorStateFile()
	comet.DBBackend = "pebbledb"
	comet.DBPath = home.DataDir()
	comet.RPC.ListenAddress = ""
	comet.TxIndex.Indexer = "null"
	comet.Instrumentation.Prometheus = false // the node serves the metrics
	setPeers(comet.P2P, c.P2P)
	setMempool(comet.Mempool)
	setConsensus(comet.Consensus, c.Consensus)
	comet.Consensus.WalPath = home.ConsensusLogFile()
	comet.P2P.AddrBook = home.AddressBookFile()
	if err := applyRaw(comet, c.Comet); err != nil {
		return nil, err
	}
	if err := comet.ValidateBasic(); err != nil {
		return nil, fmt.Errorf("comet: %w", err)
	}
	if c.Closed(string(home), config.ServiceCometRPC) {
		comet.RPC.ListenAddress = ""
	}
	if rpc := comet.RPC; rpc.ListenAddress != "" && rpc.IsTLSEnabled() { // CometBFT reads these without a size limit
		if err := errors.Join(textfile.CheckSize(rpc.CertFile()), textfile.CheckSize(rpc.KeyFile())); err != nil {
			return nil, fmt.Errorf("comet.rpc: %w", err)
		}
	}
	// Disable adaptive sync, because it bypasses double-sign protection: a validator could vote before peers have
	// reported the validator's last signed message.
	if comet.BlockSync.AdaptiveSync {
		comet.BlockSync.AdaptiveSync = false
		log.Warn("comet.blocksync.adaptive_sync is ignored, because a validator must finish block sync before it votes")
	}
	return comet, nil
}

// setPeers disables peer discovery and CometBFT's redialling. This project's `peers` package dials instead.
func setPeers(p *cometconfig.P2PConfig, c config.P2P) {
	p.ListenAddress = "tcp://" + c.Listen
	p.ExternalAddress = "" // peers already know this address, and setting it would make startup depend on DNS
	p.PersistentPeers, p.Seeds = "", ""
	p.UnconditionalPeerIDs = strings.Join(PeerIDs(c.Peers), ",")
	p.PexReactor = false
	p.AddrBookStrict = false
	p.AllowDuplicateIP = true
	p.MaxNumInboundPeers, p.MaxNumOutboundPeers = maxPeers, maxPeers
	p.MaxPacketMsgPayloadSize = packetBytes
	p.FlushThrottleTimeout = flushThrottle
	p.SendRate, p.RecvRate = peerBytesPerSecond, peerBytesPerSecond
}

// PeerIDs returns the node IDs of peers written as nodeID@host:port.
func PeerIDs(peers []string) []string {
	ids := make([]string, len(peers))
	for i, peer := range peers {
		ids[i], _, _ = strings.Cut(peer, "@")
	}
	return ids
}

// setMempool reduces CometBFT's mempool to a slot for the placeholder app.Token (see mempoolSignal). The
// cache is disabled because the same token is added repeatedly.
func setMempool(m *cometconfig.MempoolConfig) {
	m.Type = cometconfig.MempoolTypeFlood
	m.Broadcast = false
	m.Recheck = false
	m.CacheSize = 0
}

func setConsensus(t *cometconfig.ConsensusConfig, c config.Consensus) {
	t.TimeoutPropose, t.TimeoutProposeDelta = c.TimeoutPropose, c.TimeoutProposeDelta
	t.TimeoutPrevote, t.TimeoutPrevoteDelta = c.TimeoutPrevote, c.TimeoutPrevoteDelta
	t.TimeoutPrecommit, t.TimeoutPrecommitDelta = c.TimeoutPrecommit, c.TimeoutPrecommitDelta
	t.TimeoutCommit = c.TimeoutCommit
	// An idle network commits an empty block each interval, to keep the block time current.
	t.CreateEmptyBlocks, t.CreateEmptyBlocksInterval = true, c.HeartbeatInterval
	t.PeerGossipSleepDuration = gossipSleep
}

// ownedSettings cannot be set in [comet]. Each entry's path is a single key or, if it ends with a dot, a key
// prefix.
var ownedSettings = []struct {
	reason string
	paths  []string
}{
	{"use --home instead", []string{"home", "p2p.home", "rpc.home", "consensus.home"}},
	{"files have fixed paths in the home directory", []string{
		"genesis_file", "node_key_file", "priv_validator_key_file", "priv_validator_state_file", "p2p.addr_book_file", "consensus.wal_file",
	}},
	{"the node sets the version itself", []string{"version"}},
	{"the application is built into the node", []string{"proxy_app", "abci"}},
	{"the node manages its databases", []string{"db_backend", "db_dir"}},
	{"set moniker instead", []string{"moniker"}},
	{"set log.level instead", []string{"log_level"}},
	{"set log.format instead", []string{"log_format"}},
	{"set p2p.listen instead", []string{"p2p.laddr"}},
	{"set p2p.external instead", []string{"p2p.external_address"}},
	{"set p2p.peers instead", []string{"p2p.persistent_peers", "p2p.unconditional_peer_ids", "p2p.private_peer_ids"}},
	{"peer discovery is disabled; set p2p.peers instead", []string{"filter_peers", "p2p.seeds", "p2p.seed_mode", "p2p.pex"}},
	{"the libp2p transport is not supported", []string{"p2p.libp2p."}},
	{"the node has its own mempool; set mempool.max_txs and the other settings in [mempool] instead", []string{"mempool."}},
	{"use `tally join` to start from a snapshot", []string{"statesync."}},
	{"empty blocks are required; set consensus.heartbeat_interval instead", []string{"consensus.create_empty_blocks"}},
	{"set consensus.heartbeat_interval instead", []string{"consensus.create_empty_blocks_interval"}},
	{"the ABCI responses must be kept, because receipts are built from them", []string{"storage.discard_abci_responses"}},
	{"the node has its own receipt index", []string{"tx_index."}},
	{"set metrics.listen instead", []string{"instrumentation."}},
}

// applyRaw applies the [comet] table, and reports every key that is unknown or that only the node may set.
func applyRaw(comet *cometconfig.Config, raw map[string]any) error {
	known, err := cometKeys()
	if err != nil {
		return err
	}
	var problems []error
	for _, key := range leafKeys("", raw) {
		problems = append(problems, checkRaw(key, known))
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	decoder, err := mapstructure.NewDecoder(&mapstructure.DecoderConfig{
		Result:      comet,
		ErrorUnused: true,
		DecodeHook:  mapstructure.StringToTimeDurationHookFunc(),
	})
	if err != nil {
		return fmt.Errorf("comet: %w", err)
	}
	if err := decoder.Decode(raw); err != nil {
		return fmt.Errorf("comet: %w", err)
	}
	return nil
}

// checkRaw validates one key of the [comet] table.
func checkRaw(key string, known []string) error {
	for _, o := range ownedSettings {
		for _, path := range o.paths {
			if key == path || strings.HasSuffix(path, ".") && strings.HasPrefix(key+".", path) {
				return fmt.Errorf("comet.%s: cannot be set: %s", key, o.reason)
			}
		}
	}
	if slices.Contains(known, key) {
		return nil
	}
	hint := ""
	if near := config.Nearest(key, known); near != "" {
		hint = fmt.Sprintf("; did you mean comet.%s?", near)
	}
	return fmt.Errorf("comet.%s: CometBFT has no such setting%s", key, hint)
}

// cometKeys returns the dotted names of all CometBFT settings.
func cometKeys() ([]string, error) {
	c := cometconfig.DefaultConfig()
	sections := map[string]any{
		"": c.BaseConfig, "rpc": *c.RPC, "p2p": *c.P2P, "mempool": *c.Mempool, "statesync": *c.StateSync,
		"blocksync": *c.BlockSync, "consensus": *c.Consensus, "storage": *c.Storage,
		"tx_index": *c.TxIndex, "instrumentation": *c.Instrumentation,
	}
	var keys []string
	for name, section := range sections {
		table := map[string]any{}
		if err := mapstructure.Decode(section, &table); err != nil {
			return nil, fmt.Errorf("list CometBFT's settings of section %q: %w", name, err)
		}
		keys = append(keys, leafKeys(name, table)...)
	}
	slices.Sort(keys)
	return keys, nil
}

// leafKeys returns the sorted dotted names of all values in table.
func leafKeys(path string, table map[string]any) []string {
	var keys []string
	for _, name := range slices.Sorted(maps.Keys(table)) {
		full := name
		if path != "" {
			full = path + "." + name
		}
		if inner, isTable := table[name].(map[string]any); isTable {
			keys = append(keys, leafKeys(full, inner)...)
			continue
		}
		keys = append(keys, full)
	}
	return keys
}
