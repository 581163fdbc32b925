package config

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// sections are the tables of the file, in its order, each with what it is about.
// Keys outside any table stand in the section named "".
var sections = []struct{ name, doc string }{
	{"", ""},
	{"p2p", "How validators reach each other. Only the peers named here are dialled."},
	{"signer", "A validator whose consensus key is not on this machine: who signs for it (tally signer)."},
	{"rpc", "The wallets' JSON-RPC server, over HTTP and WebSocket, and its limits."},
	{"webhooks", "Signed notices of what happens on the ledger, posted to servers of your own."},
	{"metrics", "The operators' HTTP server: /metrics for Prometheus, /healthz and /readyz."},
	{"explorer", "The explorer: pages and a REST API over an index of all blocks, for everybody who can reach it."},
	{"log", "What the node writes to standard error."},
	{"state", "The store of committed state."},
	{"snapshot", "Copies of the state, with which new nodes begin (tally join)."},
	{"storage", "What of the chain stays on this node."},
	{"mempool", "Transactions that wait on this node for a block."},
	{"consensus", "The timing of blocks on this node. Give every validator the same."},
	{"admission", "The checking of transactions before they enter the mempool."},
}

const (
	listenForm = `"host:port" with a host (0.0.0.0 for every interface) and a port from 0 to 65535`
	dialForm   = `"host:port" that others can dial, with a port from 1 to 65535`
	peerForm   = `"nodeID@host:port" with a nodeID of 40 lower-case hexadecimal digits and a port from 1 to 65535`
	mostPeers  = 1000
)

// settings are all keys but those of [comet], in the order of the file. Each row has the name,
// the default (but of lists, which are empty), the meaning, the field and what it may be.
var settings = []setting{
	text("moniker", "tally", "The name that this node shows to its peers.",
		"1 to 64 printable ASCII characters, neither first nor last a space",
		func(c *Config) *string { return &c.Moniker }, goodMoniker),
	text("p2p.listen", "0.0.0.0:26656", "Where peers connect: host:port.", listenForm,
		func(c *Config) *string { return &c.P2P.Listen }, goodListen),
	text("p2p.external", "", "The host:port that peers should dial, where it is not the one above. Empty for none.",
		"an empty string or "+dialForm,
		func(c *Config) *string { return &c.P2P.External }, optional(goodDial)),
	list("p2p.peers", "The nodes to stay connected to: \"nodeID@host:port\", each node once.", peerForm,
		func(c *Config) *[]string { return &c.P2P.Peers }, mostPeers, peerID),

	text("signer.listen", "", "Where the signer connects: host:port. Empty: the key is in keys/priv_validator_key.json.",
		"an empty string or "+listenForm,
		func(c *Config) *string { return &c.Signer.Listen }, optional(goodListen)),
	text("signer.key", "", "The validator's public key, as the signer shows it. No signer is taken that has another.",
		"0x and 64 hexadecimal digits", func(c *Config) *string { return &c.Signer.Key }, optional(publicKey.MatchString)),
	text("signer.id", "", "The only signer ID to accept. Empty (required for Horcrux): any signer that presents the key.",
		"40 lower-case hexadecimal digits", func(c *Config) *string { return &c.Signer.ID }, optional(programID.MatchString)),

	text("rpc.listen", "127.0.0.1:8545", "Where wallets connect: host:port. Beyond loopback, use TLS and keys (below), or a proxy.", listenForm,
		func(c *Config) *string { return &c.RPC.Listen }, goodListen),
	whole("rpc.max_body_bytes", 5<<20, "The largest request body or WebSocket message, in bytes.", "bytes",
		func(c *Config) *int { return &c.RPC.MaxBodyBytes }, 4096, 128<<20),
	whole("rpc.max_batch", 1000, "The most calls in one batch.", "",
		func(c *Config) *int { return &c.RPC.MaxBatch }, 1, 10_000),
	whole("rpc.max_waiting", 4096, "The most calls that wait for a receipt at the same time.", "",
		func(c *Config) *int { return &c.RPC.MaxWaiting }, 1, 1_000_000),
	whole("rpc.max_concurrent", 1024, "The most other calls that run at the same time.", "",
		func(c *Config) *int { return &c.RPC.MaxConcurrent }, 1, 1_000_000),
	whole("rpc.max_connections", 4096, "The most open connections, HTTP and WebSocket together.", "",
		func(c *Config) *int { return &c.RPC.MaxConnections }, 1, 1_000_000),
	whole("rpc.max_subscriptions", 10_000, "The most subscriptions over WebSocket, of all connections together.", "",
		func(c *Config) *int { return &c.RPC.MaxSubscriptions }, 1, 1_000_000),
	whole("rpc.max_connection_subscriptions", 1024, "The most subscriptions of one WebSocket.", "",
		func(c *Config) *int { return &c.RPC.MaxConnectionSubscriptions }, 1, 1_000_000),
	duration("rpc.wait_timeout", 30*time.Second, "The longest that one call may wait for a receipt.",
		func(c *Config) *time.Duration { return &c.RPC.WaitTimeout }, 100*time.Millisecond, 10*time.Minute),
	duration("rpc.read_timeout", 30*time.Second, "The longest that reading one request may take.",
		func(c *Config) *time.Duration { return &c.RPC.ReadTimeout }, 100*time.Millisecond, 10*time.Minute),
	duration("rpc.idle_timeout", 2*time.Minute, "How long an unused HTTP connection is kept.",
		func(c *Config) *time.Duration { return &c.RPC.IdleTimeout }, 100*time.Millisecond, time.Hour),

	live(text("rpc.tls_cert", "", "The file with the server's TLS certificate and, after it, those that it was issued by, in\n"+
		"PEM. Empty for plain HTTP. A relative path begins at the node's directory. A new\n"+
		"certificate is taken as said below; TLS is turned on or off by a restart only.",
		"the path of a file, or an empty string",
		func(c *Config) *string { return &c.RPC.TLSCert }, plainPath)),
	live(text("rpc.tls_key", "", "The file with the certificate's private key, in PEM. Nobody else should be able to read it.",
		"the path of a file, or an empty string",
		func(c *Config) *string { return &c.RPC.TLSKey }, plainPath)),
	live(list("rpc.allowed_origins", "The web pages whose scripts may call, such as \"https://app.example\"; \"*\" is every one.\n"+
		"Programs and wallets' own extensions need not be named.", originForm,
		func(c *Config) *[]string { return &c.RPC.AllowedOrigins }, mostOrigins, originKey)),
	live(text("rpc.keys_file", "", "The file of API keys (tally apikey new). When it is set, nobody calls without a key of it;\n"+
		"empty, no key is asked for. A relative path begins at the node's directory.",
		"the path of a file, or an empty string",
		func(c *Config) *string { return &c.RPC.KeysFile }, plainPath)),
	live(whole("rpc.rate", 0, "The most calls a second from one address (of IPv6: one /64). 0 is no limit. A key with a\n"+
		"rate of its own is bound by that alone, and a key with the scope admin by neither.", "",
		func(c *Config) *int { return &c.RPC.Rate }, 0, mostRate)),
	live(whole("rpc.burst", 0, "The most calls at once from one address, after a pause. 0 is as many as rpc.rate.", "",
		func(c *Config) *int { return &c.RPC.Burst }, 0, mostRate)),
	live(list("rpc.trusted_proxies", "The networks of your own proxies. Of what comes from these, X-Forwarded-For says the\n"+
		"address; of anything else it is not believed.", proxyForm,
		func(c *Config) *[]string { return &c.RPC.TrustedProxies }, mostProxies, proxyKey)),

	text("webhooks.file", "", "The file that names the webhooks (docs/WEBHOOKS.md says how). Empty for none. A relative\n"+
		"path begins at the node's directory.", "the path of a file, or an empty string",
		func(c *Config) *string { return &c.Webhooks.File }, plainPath),
	text("metrics.listen", "127.0.0.1:9464", "Where it listens: host:port. Empty for no such server.",
		"an empty string or "+listenForm,
		func(c *Config) *string { return &c.Metrics.Listen }, optional(goodListen)),
	text("explorer.listen", "", "Where it listens: host:port. Empty for no explorer, and no index.",
		"an empty string or "+listenForm,
		func(c *Config) *string { return &c.Explorer.Listen }, optional(goodListen)),
	database(text("explorer.database", "", "Where its index is: a file, within the home unless the path is absolute, or a URL that begins with\npostgres://, whose password may stand in PGPASSWORD or ~/.pgpass instead. Empty: data/explorer.db.",
		"an empty string, a path or a URL",
		func(c *Config) *string { return &c.Explorer.Database }, optional(goodDatabase)),
		func(c *Config) *string { return &c.Explorer.Database }),
	text("log.format", "text", "How a line is written: \"text\" for people, \"json\" for programs.", `"text" or "json"`,
		func(c *Config) *string { return &c.Log.Format }, among("text", "json")),
	live(text("log.level", "info", "The least severe lines written: \"debug\", \"info\", \"warn\" or \"error\".",
		`"debug", "info", "warn" or "error"`,
		func(c *Config) *string { return &c.Log.Level }, among("debug", "info", "warn", "error"))),

	whole("state.cache_bytes", 128<<20, "The cache of values read from the database, in bytes.", "bytes",
		func(c *Config) *int64 { return &c.State.CacheBytes }, 1<<20, 1<<40),
	whole("state.buffer_bytes", 32<<20, "What each of the node's databases collects in memory, up to twice, before it writes a file, in\n"+
		"bytes. With less, a busy node merges files more often.", "bytes",
		func(c *Config) *int64 { return &c.State.BufferBytes }, 1<<20, 1<<30),
	whole("state.provable_heights", 16, "How many of the last heights can be proved, whatever their age.", "",
		func(c *Config) *int { return &c.State.ProvableHeights }, 2, 128),
	duration("state.provable_period", 30*time.Second, "All heights of this last period can be proved too.",
		func(c *Config) *time.Duration { return &c.State.ProvablePeriod }, time.Second, 10*time.Minute),
	duration("snapshot.interval", time.Hour, "The time between two. Give every node the same: a new one then fetches from all of them. 0s for none.",
		func(c *Config) *time.Duration { return &c.Snapshot.Interval }, 0, 30*24*time.Hour),
	text("storage.keep", "all", "The blocks that stay, with their receipts and histories: \"all\", or at least those of a last time\n"+
		"(\"90d\") or a last number (\"100000 blocks\"). It takes snapshots: see snapshot.interval.", keepForm,
		func(c *Config) *string { return &c.Storage.Keep }, goodKeep),
	text("storage.archive", "", "The directory of an archive that this node extends as it goes, within the home unless the path is\n"+
		"absolute. No block is removed that is not in it. Empty for none.",
		"an empty string or a path of printable characters", func(c *Config) *string { return &c.Storage.Archive }, optional(plainPath)),
	whole("mempool.max_txs", 50_000, "The most transactions that wait.", "",
		func(c *Config) *int { return &c.Mempool.MaxTxs }, 1, mostCount),
	whole("mempool.max_bytes", 256<<20, "The most memory that they take. Each counts for four times its bytes and 1280 more, which\n"+
		"is about the most that it takes decoded: one payment for 2000.", "bytes",
		func(c *Config) *int64 { return &c.Mempool.MaxBytes }, 1<<20, 1<<40),
	whole("mempool.max_tx_bytes", 512<<10, "The largest transaction that waits, in bytes. Give every node the same:\n"+
		"one with less does not take the larger ones that others hold.", "bytes",
		func(c *Config) *int { return &c.Mempool.MaxTxBytes }, 1024, 512<<10),
	whole("mempool.account_txs", 0, "The most transactions that wait of one account. 0 is an eighth of max_txs.", "",
		func(c *Config) *int { return &c.Mempool.AccountTxs }, 0, mostCount),
	whole("mempool.account_bytes", 0, "The most memory that they take, counted as for max_bytes. 0 is an eighth of it.", "bytes",
		func(c *Config) *int64 { return &c.Mempool.AccountBytes }, 0, 1<<40),
	whole("mempool.member_txs", 0, "The most transactions that wait of the accounts of one member together, and of\n"+
		"those of no member where there are members. 0 is half of max_txs.", "",
		func(c *Config) *int { return &c.Mempool.MemberTxs }, 0, mostCount),
	whole("mempool.member_bytes", 0, "The most memory that they take, counted as for max_bytes. 0 is half of it.", "bytes",
		func(c *Config) *int64 { return &c.Mempool.MemberBytes }, 0, 1<<40),
	whole("mempool.pace", 125, "While one member sends more than fits and another little, this node proposes blocks so\n"+
		"small that the other's transactions wait about so long, in percent of the usual time.\n"+
		"0 is blocks as large as they may be: most transactions a second, and all wait for them.", "",
		func(c *Config) *int { return &c.Mempool.Pace }, 0, 10_000),

	duration("consensus.heartbeat_interval", 10*time.Second, "The time between empty blocks while nothing happens.",
		func(c *Config) *time.Duration { return &c.Consensus.HeartbeatInterval }, time.Second, time.Hour),
	timeout("consensus.timeout_propose", time.Second, "How long the first round of a height waits for its proposal.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutPropose }),
	timeout("consensus.timeout_propose_delta", 500*time.Millisecond, "How much longer each further round waits.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutProposeDelta }),
	timeout("consensus.timeout_prevote", 300*time.Millisecond, "How long the first round waits for prevotes to agree.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutPrevote }),
	timeout("consensus.timeout_prevote_delta", 300*time.Millisecond, "How much longer each further round waits.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutPrevoteDelta }),
	timeout("consensus.timeout_precommit", 300*time.Millisecond, "How long the first round waits for precommits to agree.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutPrecommit }),
	timeout("consensus.timeout_precommit_delta", 300*time.Millisecond, "How much longer each further round waits.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutPrecommitDelta }),
	duration("consensus.timeout_commit", 0, "The pause after each block, in which late votes are gathered. Every transaction waits for it.",
		func(c *Config) *time.Duration { return &c.Consensus.TimeoutCommit }, 0, time.Minute),
	heights("consensus.skip_upgrades", "For a network that stands before an upgrade which no program knows: the upgrade's height. The node goes\n"+
		"on without it as soon as validators with more than two thirds of the power name the height too.\n"+
		"docs/UPGRADES.md says how the operators do that together. Empty for none.",
		func(c *Config) *[]uint64 { return &c.Consensus.SkipUpgrades }),

	whole("admission.workers", 0, "How many signatures are recovered at once. 0 is one a core.", "",
		func(c *Config) *int { return &c.Admission.Workers }, 0, 1024),
	whole("admission.signer_cache_bytes", 64<<20, "The memory for recovered signers, in bytes.", "bytes",
		func(c *Config) *int64 { return &c.Admission.SignerCacheBytes }, 1<<20, 1<<40),
}

var (
	publicKey = regexp.MustCompile(`^0x[0-9a-fA-F]{64}$`)
	programID = regexp.MustCompile(`^[0-9a-f]{40}$`)
)

// timeout is a duration that consensus cannot do without: a zero one would spin.
func timeout(name string, standard time.Duration, doc string, field func(*Config) *time.Duration) setting {
	return duration(name, standard, doc, field, time.Millisecond, time.Minute)
}

func among(words ...string) func(string) bool {
	return func(s string) bool { return slices.Contains(words, s) }
}

func optional(good func(string) bool) func(string) bool {
	return func(s string) bool { return s == "" || good(s) }
}

func goodMoniker(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return len(s) >= 1 && len(s) <= 64 && strings.TrimSpace(s) == s
}

// goodListen accepts a place to listen at. Port 0 is any free port.
func goodListen(s string) bool {
	_, _, ok := splitAddress(s)
	return ok
}

// goodDial accepts a place that somebody else can connect to.
func goodDial(s string) bool {
	host, port, ok := splitAddress(s)
	if !ok || port == 0 {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return err != nil || !ip.IsUnspecified()
}

var nodeID = regexp.MustCompile(`^[0-9a-f]{40}$`)

// peerID returns the node ID of "nodeID@host:port".
func peerID(s string) (string, bool) {
	id, address, found := strings.Cut(s, "@")
	return id, found && nodeID.MatchString(id) && goodDial(address)
}

var hostName = regexp.MustCompile(`^[0-9A-Za-z_]([0-9A-Za-z_-]{0,61}[0-9A-Za-z_])?(\.[0-9A-Za-z_]([0-9A-Za-z_-]{0,61}[0-9A-Za-z_])?)*$`)

var onlyDigitsAndDots = regexp.MustCompile(`^[0-9.]+$`)

// splitAddress takes "host:port" apart. The host is an IP address (an IPv6 one
// in brackets) or a DNS name; the port is decimal without leading zeros.
func splitAddress(s string) (host string, port int, ok bool) {
	host, portText, err := net.SplitHostPort(s)
	if err != nil {
		return "", 0, false
	}
	number, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || strconv.FormatUint(number, 10) != portText {
		return "", 0, false
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return host, int(number), true
	}
	name := len(host) <= 253 && hostName.MatchString(host) && !onlyDigitsAndDots.MatchString(host)
	return host, int(number), name
}

// goodDatabase accepts a path, or the URL of a PostgreSQL database.
func goodDatabase(s string) bool {
	scheme, _, url := strings.Cut(s, "://")
	return s != "" && plainPath(s) && (!url || scheme == "postgres" || scheme == "postgresql")
}

// plainPath accepts what can be a path, can be written in a file of TOML, which
// is UTF-8, and shows in a log as what it is.
func plainPath(s string) bool {
	return len(s) <= 4096 && utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f })
}
