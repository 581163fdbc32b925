package arch

const module = "github.com/tallystick/tallystick"

// A pkg is the import rule for a directory. It also applies to subdirectories that have no rule of their own.
type pkg struct {
	path string
	// may lists the packages of this module that non-test code may import. Tests may import anything.
	may []string
	// why is the reason for the restriction.
	why string
}

// everyPackage is a wildcard for pkg.may. It allows importing any package except cmd and the test-only packages.
const everyPackage = "*"

// packages lists the allowed imports.
var packages = []pkg{
	{"crypto", []string{"internal/atomicfile", "internal/jsonfile", "internal/textfile"},
		"keys and signatures must be usable, and reviewable, without the rest"},
	{"crypto/smt", nil,
		"the tree is pure, and a proof verifier must be able to use it alone"},
	{"ledger", []string{"internal/jsonfile", "crypto"},
		"the rules depend on values alone, so that any program can run and check them"},
	{"ledger/store", []string{"internal/atomicfile", "internal/dirlock", "ledger", "crypto/smt"},
		"the store applies the ledger's changes and knows nothing of consensus or servers"},
	{"ledger/ledgertest", []string{"ledger", "crypto"},
		"the reference model must not share the store that it is compared with"},
	{"app", []string{"ledger", "ledger/store", "crypto"},
		"the ABCI adapter serves consensus; node supplies anything else through interfaces"},
	{"rpc/wire", []string{"internal/jsonsplice", "ledger", "crypto"},
		"server and clients share one definition of the JSON, and a client must not link the server"},
	{"rpc/internal/operations", []string{"ledger"},
		"API keys, the visibility rules and the API reference share one descriptor of each operation"},
	{"rpc/apikey", []string{"rpc/internal/operations", "internal/atomicfile", "internal/textfile", "internal/tomlfile", "crypto", "ledger"},
		"tools that create or read API keys must not link the server"},
	{"rpc/visible", []string{"ledger", "crypto", "rpc/internal/operations", "rpc/wire", "rpc/apikey"},
		"JSON-RPC and the explorer share one rule for what a customer can see, and neither may link the other"},
	{"rpc/budget", []string{"rpc/apikey"},
		"JSON-RPC and the explorer share one limit on the memory of answers, and neither may link the other"},
	{"rpc/ratelimit", nil,
		"all HTTP servers share their limits and one rule for trusted proxies, and none may link another"},
	{"rpc/jsonrpc", []string{"internal/jsonfile", "crypto", "rpc/wire", "rpc/apikey", "rpc/budget", "rpc/ratelimit"},
		"the protocol and its limits apply to every method, and do not depend on the ledger"},
	{"rpc/feed", []string{"ledger", "crypto", "rpc/wire", "rpc/apikey", "rpc/budget", "rpc/visible"},
		"webhooks read the stream too, and need no server"},
	{"rpc/native",
		[]string{
			"internal/jsonfile", "ledger", "crypto", "rpc/internal/operations", "rpc/wire", "rpc/apikey", "rpc/budget", "rpc/visible",
			"rpc/feed", "rpc/jsonrpc",
		},
		"the ledger's own methods must not depend on what Ethereum's tools expect"},
	{"rpc/eth", []string{"internal/jsonfile", "ledger", "crypto", "rpc/wire", "rpc/apikey", "rpc/budget", "rpc/visible", "rpc/feed", "rpc/jsonrpc", "rpc/native"},
		"Ethereum's methods translate the native methods' results"},
	{"rpc",
		[]string{
			"ledger", "crypto", "rpc/internal/operations", "rpc/wire", "rpc/apikey", "rpc/budget", "rpc/visible", "rpc/ratelimit",
			"rpc/feed", "rpc/jsonrpc", "rpc/native", "rpc/eth",
		},
		"the server declares the interface that it needs, and node supplies it"},
	{"explorer",
		[]string{
			"client", "crypto", "crypto/smt", "ledger", "rpc/apikey", "rpc/budget", "rpc/ratelimit", "rpc/visible", "rpc/wire",
			"internal/awake", "internal/currency", "internal/jsonsplice", "internal/safetext", "internal/textfile",
		},
		"the explorer must also run standalone, as an ordinary client of a node"},
	{"explorer/explorertest", []string{"explorer", "ledger", "ledger/ledgertest", "crypto", "crypto/smt", "rpc/wire"},
		"its test chain is built with the ledger's rules alone, without a node"},
	{"client",
		[]string{
			"crypto", "ledger", "rpc/wire",
			"internal/atomicfile", "internal/awake", "internal/csvfile", "internal/jsonfile", "internal/jsonsplice", "internal/textfile",
		},
		"a program that sends transactions must not link a node"},
	{"wallet",
		[]string{
			"client", "crypto", "ledger", "rpc/wire",
			"internal/atomicfile", "internal/awake", "internal/csvfile", "internal/currency", "internal/jsonfile", "internal/safetext",
			"internal/textfile",
		},
		"the wallet is an ordinary client of a node"},
	{"wallet/approvals",
		[]string{
			"client", "crypto", "explorer", "ledger", "rpc/apikey", "rpc/ratelimit", "rpc/wire", "wallet",
			"internal/atomicfile", "internal/awake", "internal/csvfile", "internal/currency", "internal/jsonfile", "internal/safetext",
			"internal/textfile",
		},
		"the approvals service is an ordinary client of a node, and only its command imports it"},
	{"config", []string{"internal/atomicfile", "internal/localpath", "internal/tomlfile", "internal/textfile"},
		"settings are plain values, readable without starting anything"},
	{"node",
		[]string{
			"app", "config", "crypto", "crypto/smt", "explorer", "ledger", "ledger/store", "node/blockreaders",
			"rpc", "rpc/apikey", "rpc/budget", "rpc/feed", "rpc/jsonrpc", "rpc/native", "rpc/ratelimit", "rpc/wire",
			"internal/atomicfile", "internal/awake", "internal/dirlock", "internal/jsonfile", "internal/localpath",
			"internal/textfile", "internal/tomlfile",
		},
		"a node runs without the clients, the wallet and the tools; layers_test.go orders its parts"},
	{"node/validator/pkcs11", []string{"node", "internal/textfile", "crypto", "internal/signerprogram"},
		"it loads third-party libraries, which a node must never do"},
	{"node/blockreaders", []string{"node", "ledger"},
		"it connects the explorer and webhooks to a node; tally-node omits it, and so links neither"},
	{"tools",
		[]string{
			"app", "client", "config", "crypto", "ledger", "ledger/store", "node", "rpc/wire", "wallet",
			"internal/atomicfile", "internal/awake", "internal/localpath", "internal/textfile",
		},
		"the tools work from outside a node, on its files or through its API, and only the commands import them"},
	{"tools/bench", []string{"client", "crypto", "ledger", "rpc/wire", "internal/awake"},
		"the load generator is an ordinary client of a node"},
	{"cmd",
		[]string{
			"client", "config", "crypto", "explorer", "ledger", "node", "node/blockreaders", "rpc/apikey", "rpc/ratelimit", "rpc/wire", "tools",
			"tools/bench", "wallet", "wallet/approvals",
			"internal/atomicfile", "internal/awake", "internal/csvfile", "internal/jsonfile", "internal/safetext",
			"internal/localpath", "internal/signerprogram", "internal/textfile",
		},
		"commands only parse and print"},
	{"cmd/tally-signer", []string{"cmd", "node/validator/pkcs11"},
		"tally is statically linked, so HSM support needs a separate binary"},
	{"internal", nil,
		"it has only small libraries, and each one that the product uses has its own rule"},
	{"internal/atomicfile", nil,
		"every package that replaces a file uses the same durable write, including key storage"},
	{"internal/awake", nil,
		"nodes and clients share one kind of timeout"},
	{"internal/csvfile", []string{"internal/currency", "internal/textfile"},
		"all CSV input is read in the same way, whatever its columns mean"},
	{"internal/currency", nil,
		"payment files and statements share one table of currencies, and one definition of an asset's currency"},
	{"internal/dirlock", nil,
		"the store and the remote signer take the same lock, and the signer must not link the store"},
	{"internal/jsonfile", []string{"internal/textfile"},
		"all JSON input shares one decoder, which must stay deterministic because the ledger uses it"},
	{"internal/jsonsplice", nil,
		"servers and verifiers of full proofs share one way to encode a genesis document in parts"},
	{"internal/localpath", nil,
		"flags, variables and settings share one rule for what a path is"},
	{"internal/safetext", nil,
		"every program escapes untrusted text in the same way"},
	{"internal/signerprogram", []string{"crypto", "ledger", "internal/awake"},
		"tally and tally-signer share one definition of the signer program protocol"},
	{"internal/textfile", nil,
		"all text input is decoded in the same way, also by packages that have no settings"},
	{"internal/tomlfile", []string{"internal/textfile"},
		"readers of other TOML files must not depend on the node's settings"},
	{"test", []string{everyPackage},
		"system tests may inspect everything"},
	{"docs/examples", nil,
		"readers copy an example into their own programs"},
	{"scripts", nil,
		"scripts drive the binaries, not the code"},
}

// A library is a dependency that only some packages may import. Tests are exempt.
type library struct {
	path string
	// packages lists our packages that may import this library or its subpackages.
	packages []string
	why      string
}

var libraries = []library{
	{"github.com/cometbft/cometbft/abci", []string{"app", "node", "tools", "test"},
		"one adapter knows ABCI, so that the rules survive a change of the consensus engine"},
	{"github.com/cometbft/cometbft", []string{"app", "node", "tools", "client", "cmd", "test"},
		"the rules, their state and the servers survive a change of the consensus engine"},
	{"github.com/cosmos/cosmos-db", []string{"ledger/store", "node", "tools", "test"},
		"there is one committed state and one commit point, in ledger/store; node keeps derived indexes"},
	{"github.com/cockroachdb/pebble", []string{"ledger/store", "node", "test"},
		"there is one committed state and one commit point, in ledger/store; node keeps derived indexes"},
	{"github.com/ethereum/go-ethereum/crypto/secp256k1", []string{"crypto", "test"},
		"signers are recovered by one function, which checks v, r and s first"},
	{"github.com/btcsuite/btcd/btcec/v2", []string{"crypto", "test"},
		"signatures are made and checked in one package"},
	{"modernc.org/sqlite", []string{"explorer", "test"},
		"SQL is for readers; nothing that consensus waits for may depend on it"},
	{"github.com/jackc/pgx/v5", []string{"explorer", "explorer/explorertest", "test"},
		"SQL is for readers; nothing that consensus waits for may depend on it"},
	{"github.com/pressly/goose/v3", []string{"explorer", "test"},
		"schema migrations are confined to the explorer"},
	{"github.com/danielgtaylor/huma/v2", []string{"explorer", "test"},
		"the REST API is the explorer's; wallets use JSON-RPC"},
	{"rsc.io/qr", []string{"explorer", "test"},
		"only pages show QR codes"},
	{"github.com/spf13/viper", []string{"config", "test"},
		"settings are read in one place, strictly"},
	{"github.com/pelletier/go-toml/v2", []string{"internal/tomlfile", "test"},
		"syntax errors are reported in one way"},
	{"github.com/miekg/pkcs11", []string{"node/validator/pkcs11"},
		"it needs cgo, and tally must build without it"},
	{"github.com/spf13/cobra", []string{"cmd", "cmd/tally-signer", "test"},
		"only commands have flags"},
}

// ledgerMay lists the packages that the ledger may import. All are deterministic.
var ledgerMay = map[string]string{
	"bytes": "", "cmp": "", "errors": "", "fmt": "", "iter": "", "maps": "", "math": "", "math/big": "",
	"math/bits": "", "regexp": "", "slices": "", "sort": "", "strconv": "", "strings": "",
	"unicode": "", "unicode/utf8": "",
	"crypto/sha256":                          "",
	"encoding":                               "",
	"encoding/base64":                        "",
	"encoding/binary":                        "",
	"encoding/hex":                           "",
	"encoding/json":                          "",
	"hash/maphash":                           "its seed differs between processes: where a record lies in a table, which no output shows",
	"sync":                                   "a pool of buffers; nothing waits and nothing is decided by it",
	"unicode/utf16":                          "",
	"io":                                     "readers and writers over bytes; io.EOF",
	"github.com/holiman/uint256":             "amounts",
	"github.com/ethereum/go-ethereum/rlp":    "the envelope's encoding",
	"github.com/ethereum/go-ethereum/common": "values of the types beside",
	"github.com/ethereum/go-ethereum/core/types":     "Ethereum's envelopes",
	"github.com/ethereum/go-ethereum/common/hexutil": "hexadecimal in JSON",
	module + "/internal/jsonfile":                    "strict decoding on top of encoding/json",
	module + "/crypto":                               "addresses and signatures",
}

// ledgerMayNot explains, for some common packages, why the ledger must not import them.
var ledgerMayNot = map[string]string{
	"time":         "block time is an argument; a clock differs between validators",
	"os":           "the ledger does no I/O and reads no environment",
	"net":          "the ledger does no I/O",
	"log":          "the caller reports; a log is an effect",
	"log/slog":     "the caller reports; a log is an effect",
	"math/rand":    "randomness differs between validators",
	"math/rand/v2": "randomness differs between validators",
	"crypto/rand":  "randomness differs between validators",
	"sync":         "the ledger has no goroutines",
	"sync/atomic":  "the ledger has no goroutines",
	"context":      "the ledger does not wait",
	"runtime":      "the answer must not depend on the machine",
	"unsafe":       "the answer must not depend on the machine",
	"reflect":      "every encoding is written out",
}
