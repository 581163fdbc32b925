package config

import (
	"bytes"
	"flag"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// checkGolden compares got with a file in testdata.
func checkGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs (rewrite it with -update and review):\n%s", path, got)
	}
}

// full returns a Config with non-default values.
func full() Config {
	c := Default()
	c.Moniker = `north "1" \ bank`
	c.P2P.External = "ledger.north.example:26656"
	c.P2P.Peers = []string{someID + "@a.example:1", "a" + someID[1:] + "@[::1]:2"}
	c.P2P.ReplacedNodes = []string{"b" + someID[1:] + "=" + someID}
	c.Metrics.Listen = ""
	c.RPC.IdleTimeout = time.Hour
	c.Consensus.SkipUpgrades = []uint64{120_000, 9}
	c.RPC.TLSCert = "tls/cert.pem"
	c.RPC.TLSKey = "/etc/tls/key.pem"
	c.RPC.KeysFile = "apikeys.toml"
	c.RPC.AllowedOrigins = []string{"https://app.example", "http://localhost:3000"}
	c.RPC.Public, c.Explorer.Public = true, true
	c.Explorer.AllowedOrigins = []string{"https://dashboard.example"}
	c.RPC.Rate = 100
	c.RPC.Burst = 300
	c.RPC.TrustedProxies = []string{"10.0.0.0/8"}
	c.Explorer.OperatorName = "Bank Zürich"
	c.Explorer.WalletRPC = "https://node.example"
	c.Explorer.BasePath = "/ledger"
	c.Explorer.AddressBook = "names.csv"
	c.Explorer.AddressBookViewers = []string{"10.1.0.0/16"}
	c.Explorer.KeysFile = "customers.toml"
	c.Log.Access = "/var/log/tally"
	c.Comet = map[string]any{
		"filter_peers": true,
		"p2p":          map[string]any{"send_rate": int64(1), "libp2p": map[string]any{"scaler": map[string]any{}}},
		"lists":        []any{int64(1), "two\n", 3.0, []any{}, map[string]any{"four": 4e300}},
	}
	return c
}

func TestGoldenConfigFilesMatchWriteOutput(t *testing.T) {
	clearEnvironment(t)
	for name, c := range map[string]Config{"default.toml": Default(), "full.toml": full()} {
		path := filepath.Join(t.TempDir(), "config.toml")
		if err := Write(path, c); err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		checkGolden(t, name, data)
		if got, err := Load(path); err != nil || !reflect.DeepEqual(got, c) {
			t.Errorf("%s: read back as %+v, %v", name, got, err)
		}
	}
}

func TestGoldenListingOfSettingsIsUnchanged(t *testing.T) {
	clearEnvironment(t)
	t.Setenv("TALLY_LOG_LEVEL", "debug")
	path := fileOf(t, "[rpc]\nmax_batch = 3\n[comet]\nfilter_peers = true\n[comet.p2p]\nallow = ['a', 1.0, {b = 2}]\n")
	shown, err := Show(path)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	for _, s := range shown {
		b.WriteString(strings.TrimSpace(strings.Join([]string{s.Key, "=", s.Value, "#", string(s.Source), s.Variable}, " ")) + "\n")
	}
	checkGolden(t, "show.txt", b.Bytes())
	if _, err := Show(fileOf(t, "x = 1")); err == nil {
		t.Error("showed a file with an unknown key")
	}
}

func TestWriteReplacesTheConfigAtomically(t *testing.T) {
	clearEnvironment(t)
	path := fileOf(t, "precious")
	bad := Default()
	bad.RPC.MaxBatch = 0
	if err := Write(path, bad); err == nil || !strings.Contains(err.Error(), "rpc.max_batch = 0") {
		t.Errorf("wrote an invalid config: %v", err)
	}
	large := Default()
	large.Comet = map[string]any{"x": strings.Repeat("x", MaxFileBytes)}
	if err := Write(path, large); err == nil || !strings.Contains(err.Error(), "exceeds the limit of 65536") {
		t.Errorf("wrote a file that Load refuses: %v", err)
	}
	if data, _ := os.ReadFile(path); string(data) != "precious" {
		t.Errorf("a refused write left %q", data)
	}
	if err := Write(path, Default()); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
	if err := Write(filepath.Join(path, "below", "config.toml"), Default()); err == nil {
		t.Error("wrote below a file")
	}
	if err := Write(filepath.Dir(path), Default()); err == nil {
		t.Error("wrote over a directory")
	}
}

func TestConfigIsUnchangedAfterWritingAndLoadingIt(t *testing.T) {
	clearEnvironment(t)
	path := filepath.Join(t.TempDir(), "config.toml")
	rapid.Check(t, func(t *rapid.T) {
		c := Default()
		c.Moniker = rapid.StringMatching(`[!-~]([ -~]{0,62}[!-~])?`).Draw(t, "moniker")
		for range rapid.IntRange(0, 3).Draw(t, "peers") {
			c.P2P.Peers = append(c.P2P.Peers, rapid.StringMatching(`[0-9a-f]{40}@[a-z]{1,9}:[1-9][0-9]{0,3}`).Draw(t, "peer"))
		}
		c.RPC.MaxBatch = rapid.IntRange(1, 10_000).Draw(t, "batch")
		c.State.CacheBytes = rapid.Int64Range(1<<20, 1<<40).Draw(t, "cache")
		for i := range rapid.IntRange(0, 3).Draw(t, "heights") {
			c.Consensus.SkipUpgrades = append(c.Consensus.SkipUpgrades, 10*rapid.Uint64Range(1, 1<<50).Draw(t, "height")+uint64(i))
		}
		c.Consensus.TimeoutCommit = time.Duration(rapid.Int64Range(0, int64(time.Minute)).Draw(t, "commit"))
		if tree := drawTree(t, 3); len(tree) > 0 {
			c.Comet = tree
		}
		if err := c.Validate(); err != nil {
			t.Skip(err) // the random peer list contains a duplicate node ID
		}
		if err := Write(path, c); err != nil {
			t.Fatal(err)
		}
		if got, err := Load(path); err != nil || !reflect.DeepEqual(got, c) {
			t.Fatalf("wrote %+v\nread  %+v, %v", c, got, err)
		}
	})
}

func drawTree(t *rapid.T, depth int) map[string]any {
	tree := map[string]any{}
	for range rapid.IntRange(0, 4).Draw(t, "size") {
		tree[rapid.StringMatching(`[a-z0-9_-]{1,6}`).Draw(t, "name")] = drawValue(t, depth)
	}
	return tree
}

func drawValue(t *rapid.T, depth int) any {
	kinds := 6
	if depth == 0 {
		kinds = 4
	}
	switch rapid.IntRange(1, kinds).Draw(t, "kind") {
	case 1:
		return rapid.Bool().Draw(t, "bool")
	case 2:
		return rapid.Int64().Draw(t, "int")
	case 3:
		return rapid.Float64Range(-math.MaxFloat64, math.MaxFloat64).Draw(t, "float")
	case 4:
		return rapid.String().Draw(t, "text")
	case 5:
		items := []any{}
		for range rapid.IntRange(0, 3).Draw(t, "length") {
			items = append(items, drawValue(t, depth-1))
		}
		return items
	default:
		return drawTree(t, depth-1)
	}
}

// FuzzParse checks that every config that parses is valid, and is unchanged after it is written and parsed again.
func FuzzParse(tf *testing.F) {
	f := fuzztest.New(tf)
	clearEnvironment(f)
	for _, c := range refusedFiles {
		if len(c.file) < 4096 {
			f.Add([]byte(c.file))
		}
	}
	f.Add(render(Default()))
	f.Add(render(full()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > MaxFileBytes {
			return
		}
		c, _, err := parse(data, nil)
		if err != nil {
			return
		}
		if err := c.Validate(); err != nil {
			t.Fatalf("accepted what is invalid: %v", err)
		}
		again, _, err := parse(render(c), nil)
		if err != nil || !reflect.DeepEqual(again, c) {
			t.Fatalf("wrote %+v\nread  %+v, %v", c, again, err)
		}
	})
}

// FuzzVariable checks that any environment variable is either parsed or rejected with an error.
func FuzzVariable(tf *testing.F) {
	f := fuzztest.New(tf)
	clearEnvironment(f)
	for _, seed := range []struct{ name, value string }{
		{"TALLY_RPC_MAX_BATCH", "1"},
		{"TALLY_P2P_PEERS", someID + "@a:1,"},
		{"TALLY_RPC_WAIT_TIMEOUT", "1h1m1s"},
		{"TALLY_RPC_PORT", "tcp://x"},
		{"TALLY_RPC_KEYS_FILE", "keys\xa8"}, // invalid UTF-8 cannot be written to a TOML file
	} {
		which := slices.IndexFunc(new(Config).settings(), func(s setting) bool { return s.environment() == seed.name })
		f.Add(seed.name, seed.value, byte(max(0, which)))
	}
	f.Fuzz(func(t *testing.T, name, value string, which byte) {
		unknownVariables([]string{name + "=" + value})
		c, again := Default(), Default()
		i := int(which) % len(c.settings())
		s := c.settings()[i]
		if !s.parse(value) || s.check() != nil {
			return
		}
		if c.Validate() == nil {
			read, _, err := parse(render(c), nil)
			if err != nil || !reflect.DeepEqual(read, c) {
				t.Fatalf("%s = %q is not read as it was written: %v", s.name, value, err)
			}
		}
		if !again.settings()[i].parse(value) || !reflect.DeepEqual(again, c) {
			t.Fatalf("%s = %q is read in two ways", s.name, value)
		}
	})
}
