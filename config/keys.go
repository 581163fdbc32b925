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

type section struct{ name, doc string }

// sections lists the file's tables in order. Top-level keys belong to the section named "".
var sections = []section{
	{"", ""},
	{"p2p", "Peer-to-peer networking. The node dials only the peers listed here."},
	{"signer", "Remote signer (tally signer), for a validator whose consensus key is held outside the node."},
	{"rpc", "The JSON-RPC server (HTTP and WebSocket) and its limits."},
	{"webhooks", "Signed notifications of ledger events, posted to your servers."},
	{"metrics", "The monitoring server: /metrics for Prometheus, /healthz and /readyz."},
	{"explorer", "The explorer's web pages and REST API."},
	{"log", "Logging to standard error, and the access log."},
	{"state", "The database of committed state."},
	{"snapshot", "State snapshots, which new nodes download to sync quickly (tally join)."},
	{"storage", "Block pruning and archiving."},
	{"mempool", "Limits on pending transactions."},
	{"consensus", "Block timing. Use the same values on every validator."},
	{"admission", "Signature checks on transactions that enter the mempool."},
}

const (
	listenForm = `"host:port" with a host (0.0.0.0 for every interface) and a port from 0 to 65535`
	dialForm   = `"host:port" that others can dial, with a port from 1 to 65535`
	peerForm   = `"nodeID@host:port" with a nodeID of 40 lower-case hexadecimal digits and a port from 1 to 65535`
	maxPeers   = 1000
)

// settings lists all keys except those of [comet], in file order. Each row gives the name,
// default, description, field and allowed values. Lists default to empty. The settings read and write c.
func (c *Config) settings() []setting {
	return []setting{
		text("moniker", "tally", "The name that this node shows to its peers.",
			"1 to 64 printable ASCII characters, without leading or trailing spaces", &c.Moniker, moniker.MatchString),
		text("p2p.listen", "0.0.0.0:26656", "The address to listen on for peer connections.", listenForm,
			&c.P2P.Listen, goodListen),
		text("p2p.external", "", "The address that peers should dial, if it differs from p2p.listen.",
			"an empty string or "+dialForm, &c.P2P.External, optional(goodDial)),
		live(list("p2p.peers", "The peers to stay connected to. List each node once.", peerForm, &c.P2P.Peers, maxPeers, peerID)),
		list("p2p.replaced_nodes", "Nodes that have lost their node key. The new ID is accepted and served for as long as\n"+
			"an active member lists the old ID.",
			`"oldID=newID" with two different IDs of 40 lower-case hexadecimal digits`, &c.P2P.ReplacedNodes, maxPeers, replacingID),

		listener("signer.listen", "",
			"The address to listen on for the remote signer. If empty, the node signs with\nkeys/priv_validator_key.json.",
			&c.Signer.Listen),
		text("signer.key", "", "The validator's public key, as printed by the signer. A signer with another key is rejected.",
			"0x and 64 hexadecimal digits", &c.Signer.Key, optional(publicKey.MatchString)),
		text("signer.id", "", "The only signer ID to accept. If empty, any signer that presents signer.key is accepted.\nLeave it empty for Horcrux.",
			"40 lower-case hexadecimal digits", &c.Signer.ID, optional(nodeID.MatchString)),

		text("rpc.listen", "127.0.0.1:8545",
			"The address to listen on for JSON-RPC. Unless it is a loopback address, the server stays closed\nwithout rpc.keys_file or rpc.public. Keys also need rpc.tls_cert or rpc.trusted_proxies.",
			listenForm,
			&c.RPC.Listen, goodListen),
		whole("rpc.max_body_bytes", 5<<20, "The maximum size of a request body or WebSocket message.", "bytes",
			&c.RPC.MaxBodyBytes, 4096, 128<<20),
		whole("rpc.max_batch", 1000, "The maximum number of calls in one batch.", "", &c.RPC.MaxBatch, 1, 10_000),
		whole("rpc.max_waiting", 4096, "The maximum number of concurrent calls that wait for a receipt.", "",
			&c.RPC.MaxWaiting, 1, 1_000_000),
		whole("rpc.max_concurrent", 1024, "The maximum number of concurrent calls, excluding those that wait for a receipt.", "",
			&c.RPC.MaxConcurrent, 1, 1_000_000),
		whole("rpc.max_connections", 4096, "The maximum number of open connections, HTTP and WebSocket together.", "",
			&c.RPC.MaxConnections, 1, 1_000_000),
		whole("rpc.max_subscriptions", 10_000, "The maximum number of WebSocket subscriptions across all connections.", "",
			&c.RPC.MaxSubscriptions, 1, 1_000_000),
		whole("rpc.max_connection_subscriptions", 1024, "The maximum number of subscriptions per WebSocket connection.", "",
			&c.RPC.MaxConnectionSubscriptions, 1, 1_000_000),
		duration("rpc.wait_timeout", 30*time.Second, "The maximum time that a call waits for a receipt.",
			&c.RPC.WaitTimeout, 100*time.Millisecond, 10*time.Minute),
		duration("rpc.read_timeout", 30*time.Second, "The time limit for reading a request.",
			&c.RPC.ReadTimeout, 100*time.Millisecond, 10*time.Minute),
		duration("rpc.idle_timeout", 2*time.Minute, "How long an idle HTTP connection stays open.",
			&c.RPC.IdleTimeout, 100*time.Millisecond, time.Hour),

		live(file("rpc.tls_cert", "The PEM file with the server's TLS certificate, followed by its issuers' certificates.\n"+
			"If empty, the server uses plain HTTP. The path is absolute or relative to the home directory.\n"+
			"A certificate can be replaced while the node runs, but turning TLS on or off needs a restart.", &c.RPC.TLSCert)),
		live(file("rpc.tls_key", "The PEM file with the certificate's private key. Only the node's user should be able to read it.", &c.RPC.TLSKey)),
		live(list("rpc.allowed_origins", "The web origins allowed to call the API (CORS), such as \"https://app.example\", or \"*\" for all.\n"+
			"Programs and wallet extensions do not need to be listed.", originForm, &c.RPC.AllowedOrigins, maxOrigins, originKey)),
		live(file("rpc.keys_file", "The API key file (tally apikey new). If set, every call requires one of its keys.\n"+
			"The path is absolute or relative to the home directory.", &c.RPC.KeysFile)),
		boolean("rpc.public", "Whether JSON-RPC may listen on an address other than loopback without rpc.keys_file.\n"+
			"Everyone who can reach the address can then read the whole ledger.", &c.RPC.Public),
		live(whole("rpc.rate", 0, "The rate limit in calls per second per IP address (per /64 for IPv6). 0 means no limit.\n"+
			"An API key with its own rate uses that rate instead. Keys with the admin scope are exempt.", "",
			&c.RPC.Rate, 0, maxRate)),
		live(whole("rpc.burst", 0, "The maximum burst of calls from one IP address. 0 means the same as rpc.rate.", "",
			&c.RPC.Burst, 0, maxRate)),
		live(list("rpc.trusted_proxies", "The addresses of your TLS proxies, for JSON-RPC and the explorer. List nothing else, because the\n"+
			"node reads the client's address from X-Forwarded-For on connections from these addresses.", proxyForm, &c.RPC.TrustedProxies, maxProxies, proxyKey)),

		file("webhooks.file", "The file that defines the webhooks (see docs/payments/webhooks.md). If empty, webhooks are disabled.\n"+
			"The path is absolute or relative to the home directory.", &c.Webhooks.File),
		listener("metrics.listen", "127.0.0.1:9464", "The address to listen on. If empty, the monitoring server is disabled.", &c.Metrics.Listen),
		boolean("metrics.pprof", "Whether to serve Go's profiler at /debug/pprof/. The profiler has no authentication and can\n"+
			"slow the node, so enable it only if untrusted clients cannot reach metrics.listen.", &c.Metrics.Pprof),
		listener("explorer.listen", "", "The address to listen on. If empty, the explorer and its indexing are disabled.\n"+
			"Unless it is a loopback address, the server stays closed without API keys or explorer.public.\n"+
			"Keys also need rpc.trusted_proxies.", &c.Explorer.Listen),
		database("explorer.database", "The explorer's database: an SQLite file (absolute or relative to the home directory) or a\n"+
			"postgres:// URL. The password can be in PGPASSWORD or ~/.pgpass instead of the URL.\n"+
			"If empty, the explorer uses data/explorer.db.", &c.Explorer.Database),
		text("explorer.base_path", "", "The path under which a reverse proxy publishes the explorer, such as \"/ledger\".",
			"an empty string or "+BasePathForm, &c.Explorer.BasePath, basePath.MatchString),
		live(file("explorer.keys_file", "The API key file. The pages and the API require one of its keys. If empty, rpc.keys_file applies,\n"+
			"unless explorer.public is true. The path is absolute or relative to the home directory.", &c.Explorer.KeysFile)),
		boolean("explorer.public", "Whether the explorer is open to everyone who can reach it, if explorer.keys_file is empty.\n"+
			"It then ignores rpc.keys_file, and may listen on an address other than loopback.", &c.Explorer.Public),
		list("explorer.allowed_origins", "The web origins whose scripts may read the REST API (CORS), such as \"https://app.example\", or \"*\"\n"+
			"for all.", originForm, &c.Explorer.AllowedOrigins, maxOrigins, originKey),
		file("explorer.address_book", "A CSV file with the columns address, name and optionally iban. Pages and exports show its names\n"+
			"to explorer.address_book_viewers, and a customer's statements show the customer's own name.\n"+
			"The path is absolute or relative to the home directory. The explorer reloads the file when it changes.",
			&c.Explorer.AddressBook),
		list("explorer.address_book_viewers", "The networks of the clients that may see the names in explorer.address_book.\n"+
			"If the explorer requires keys, they also need an unbound key, and an empty list allows every network.\n"+
			"List any reverse proxy in rpc.trusted_proxies, not here.", proxyForm,
			&c.Explorer.AddressBookViewers, maxProxies, proxyKey),
		text("explorer.operator_name", "", "The name of the bank or other operator, which appears at the top of printed statements.",
			"one line of text, or an empty string", &c.Explorer.OperatorName, plainPath),
		walletRPC("explorer.wallet_rpc", "The node URL that the Add network button gives to visitors' wallets. It must work without an API key.\n"+
			"If empty, the button is not shown.", &c.Explorer.WalletRPC),
		text("log.format", "text", "The log format: \"text\" for people, \"json\" for programs.", `"text" or "json"`,
			&c.Log.Format, among("text", "json")),
		live(text("log.level", "info", "The minimum severity to log.",
			`"debug", "info", "warn" or "error"`, &c.Log.Level, among("debug", "info", "warn", "error"))),
		accessLog("log.access", "The directory in which JSON-RPC and the explorer record each call while they require API keys\n"+
			"(absolute or relative to the home directory). See docs/operate/access-log.md.", &c.Log.Access),

		whole("state.cache_bytes", 128<<20,
			"The size of the cache of state records of over 96 bytes, such as holds. Shorter records are always in memory.",
			"bytes",
			&c.State.CacheBytes, 1<<20, 1<<40),
		whole("state.buffer_bytes", 32<<20, "The size of a write buffer (memtable). Each of the node's databases uses up to two.\n"+
			"Smaller buffers cause more frequent compactions on a busy node.", "bytes", &c.State.BufferBytes, 1<<20, 1<<30),
		whole("state.provable_heights", 16, "The number of recent heights for which state proofs are available, regardless of age.", "",
			&c.State.ProvableHeights, 2, 128),
		duration("state.provable_period", 30*time.Second, "State proofs are also available for heights committed within this period.",
			&c.State.ProvablePeriod, time.Second, 10*time.Minute),
		duration("snapshot.interval", time.Hour,
			"The time between snapshots, or 0s to disable them. Use the same value on every node,\n"+
				"so that a new node can download a snapshot from all of them.",
			&c.Snapshot.Interval, 0, 30*24*time.Hour),
		text("storage.keep", "all", "The blocks to retain, with their receipts and histories: \"all\", or a minimum period\n"+
			"(\"90d\") or number (\"100000 blocks\"). Pruning requires snapshots; see snapshot.interval.", keepForm,
			&c.Storage.Keep, goodKeep),
		pathSetting("storage.archive", "The directory in which the node continuously archives blocks (absolute or relative to the\n"+
			"home directory). A block is pruned only after it is archived. If empty, archiving is disabled.",
			"an empty string or a path of printable characters", &c.Storage.Archive),
		whole("mempool.max_txs", 50_000, "The maximum number of pending transactions.", "", &c.Mempool.MaxTxs, 1, maxCount),
		whole("mempool.max_bytes", 256<<20, "The memory limit for pending transactions. Each counts as 4 times its size plus 1280 bytes,\n"+
			"roughly its maximum size when decoded. A simple payment counts as about 2000 bytes.", "bytes",
			&c.Mempool.MaxBytes, 1<<20, 1<<40),
		whole("mempool.max_tx_bytes", 512<<10, "The maximum size of a pending transaction. Use the same value on every node, because\n"+
			"a node with a lower limit rejects larger transactions from its peers.", "bytes", &c.Mempool.MaxTxBytes, 1024, 512<<10),
		whole("mempool.account_txs", 0, "The maximum number of pending transactions per account. 0 means an eighth of max_txs.", "",
			&c.Mempool.AccountTxs, 0, maxCount),
		whole("mempool.account_bytes", 0, "The memory limit per account, counted as for max_bytes. 0 means an eighth of max_bytes.", "bytes",
			&c.Mempool.AccountBytes, 0, 1<<40),
		whole("mempool.member_txs", 0, "The maximum number of pending transactions per member. If the network has members, accounts\n"+
			"without a member share one such quota. 0 means half of max_txs.", "", &c.Mempool.MemberTxs, 0, maxCount),
		whole("mempool.member_bytes", 0, "The memory limit per member, counted as for max_bytes. 0 means half of max_bytes.", "bytes",
			&c.Mempool.MemberBytes, 0, 1<<40),
		whole("mempool.pace", 125, "The target latency for other members while one member overloads the network, in percent of\n"+
			"normal latency. The node proposes smaller blocks to meet the target. 0 means full-size blocks,\n"+
			"which give the highest throughput but delay every member.", "", &c.Mempool.Pace, 0, 10_000),

		duration("consensus.heartbeat_interval", 10*time.Second, "The time between empty blocks on an idle network.",
			&c.Consensus.HeartbeatInterval, time.Second, time.Hour),
		timeout("consensus.timeout_propose", time.Second, "How long the first round of a height waits for a block proposal.\n"+
			"A node does not wait for a proposer that has been unreachable for a few seconds.", &c.Consensus.TimeoutPropose),
		timeout("consensus.timeout_propose_delta", 500*time.Millisecond, "The increase in timeout_propose for each further round.",
			&c.Consensus.TimeoutProposeDelta),
		timeout("consensus.timeout_prevote", 300*time.Millisecond, "How long the first round waits for prevotes to agree.",
			&c.Consensus.TimeoutPrevote),
		timeout("consensus.timeout_prevote_delta", 300*time.Millisecond, "The increase in timeout_prevote for each further round.",
			&c.Consensus.TimeoutPrevoteDelta),
		timeout("consensus.timeout_precommit", 300*time.Millisecond, "How long the first round waits for precommits to agree.",
			&c.Consensus.TimeoutPrecommit),
		timeout("consensus.timeout_precommit_delta", 300*time.Millisecond, "The increase in timeout_precommit for each further round.",
			&c.Consensus.TimeoutPrecommitDelta),
		duration("consensus.timeout_commit", 0, "The pause after each block to collect late votes. It adds latency to every transaction.",
			&c.Consensus.TimeoutCommit, 0, time.Minute),
		heights("consensus.skip_upgrades", "The heights of upgrades to skip, for a network halted at an upgrade that no release supports.\n"+
			"The node resumes once validators with more than two thirds of the voting power list the\n"+
			"same height. See docs/network/protocol-upgrades.md for the procedure.", &c.Consensus.SkipUpgrades),

		whole("admission.workers", 0, "The number of signatures to verify in parallel. 0 means one per CPU core.", "",
			&c.Admission.Workers, 0, 1024),
		whole("admission.signer_cache_bytes", 64<<20, "The size of the cache of signers recovered from signatures.", "bytes",
			&c.Admission.SignerCacheBytes, 1<<20, 1<<40),
	}
}

var (
	moniker   = regexp.MustCompile(`^[!-~]([ -~]{0,62}[!-~])?$`)
	publicKey = regexp.MustCompile(`^0x[0-9a-fA-F]{64}$`)
	nodeID    = regexp.MustCompile(`^[0-9a-f]{40}$`)
)

// file defines the path of an optional file.
func file(name, doc string, field *string) setting {
	return pathSetting(name, doc, "the path of a file, or an empty string", field)
}

// listener defines the address of an optional server.
func listener(name, defaultValue, doc string, field *string) setting {
	return text(name, defaultValue, doc, "an empty string or "+listenForm, field, optional(goodListen))
}

// timeout defines a consensus timeout. It must be positive, or consensus would run in a busy loop.
func timeout(name string, defaultValue time.Duration, doc string, field *time.Duration) setting {
	return duration(name, defaultValue, doc, field, time.Millisecond, time.Minute)
}

func among(words ...string) func(string) bool {
	return func(s string) bool { return slices.Contains(words, s) }
}

func optional(good func(string) bool) func(string) bool {
	return func(s string) bool { return s == "" || good(s) }
}

// goodListen accepts a listen address. Port 0 means any free port.
func goodListen(s string) bool {
	_, _, ok := splitAddress(s)
	return ok
}

// goodDial accepts an address that other nodes can connect to.
func goodDial(s string) bool {
	host, port, ok := splitAddress(s)
	return ok && port != 0 && !everyInterface(host)
}

// peerID returns the node ID of "nodeID@host:port".
func peerID(s string) (string, bool) {
	id, address, found := strings.Cut(s, "@")
	return id, found && nodeID.MatchString(id) && goodDial(address)
}

// replacingID returns the new ID of "oldID=newID".
func replacingID(s string) (string, bool) {
	old, id, _ := strings.Cut(s, "=")
	return id, nodeID.MatchString(old) && nodeID.MatchString(id) && old != id
}

var hostName = regexp.MustCompile(`^[0-9A-Za-z_]([0-9A-Za-z_-]{0,61}[0-9A-Za-z_])?(\.[0-9A-Za-z_]([0-9A-Za-z_-]{0,61}[0-9A-Za-z_])?)*$`)

var onlyDigitsAndDots = regexp.MustCompile(`^[0-9.]+$`)

// splitAddress splits "host:port". The host is an IP address (an IPv6 one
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

// plainPath accepts a path that is safe to write to TOML and logs: UTF-8 without control characters.
func plainPath(s string) bool {
	return len(s) <= 4096 && utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f })
}
