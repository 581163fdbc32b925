package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

var basePort = flag.Int("base-port", 11101, "the first of seven consecutive `port`s to listen on")

// Offsets from basePort.
const (
	p2pPort = iota
	rpcPort
	metricsPort
	explorerPort
	webhookPort
	signerPort
	approvalsPort
)

func local(offset int) string { return fmt.Sprintf("127.0.0.1:%d", *basePort+offset) }

const passphrase = "only for tests"

// banks are the members. Only the first runs a node.
var banks = []string{"Bank A", "Bank B", "Bank C", "Bank D"}

// maker drives the network that is being recorded.
type maker struct {
	release      released.Release
	program, dir string
	homeName     string           // of the node's directory in dir
	recording    *homes.Recording // of the first network
	nodeID       string
	node         *exec.Cmd // nil if the node is stopped
	apiKey       string
	keys         map[string]*crypto.PrivateKey // by name
	nonces       map[string]uint64             // the next nonce, by name
	assets       map[string]string             // address by symbol
	sent         []string                      // hashes of all transactions
	holds        []string
	hold         string // open at the end
	proposal     uint64 // open at the end

	delivered atomic.Pointer[delivery] // the latest webhook delivery
}

func newMaker(r released.Release, program, dir string) *maker {
	m := &maker{release: r, program: program, dir: dir, keys: map[string]*crypto.PrivateKey{}, nonces: map[string]uint64{}, assets: map[string]string{}}
	m.homeName, m.recording = homeOf(banks[0]), &homes.Recording{Passphrase: passphrase}
	for _, name := range people {
		m.keys[name] = ledgertest.Key(name)
	}
	return m
}

func (m *maker) networkID() string { return "released-" + m.release.Commit[:7] }

// home is the node's directory.
func (m *maker) home() string { return filepath.Join(m.dir, m.homeName) }

func homeOf(bank string) string { return strings.ReplaceAll(strings.ToLower(bank), " ", "-") }

// command prepares a command of the released binary.
func (m *maker) command(arguments ...string) *exec.Cmd {
	cmd := exec.Command(m.program, arguments...)
	cmd.Dir, cmd.Env = m.dir, []string{"HOME=" + m.dir, "TALLY_PASSPHRASE=" + passphrase, "TALLY_API_KEY=" + m.apiKey}
	return cmd
}

// tally runs a command and returns its standard output.
func (m *maker) tally(arguments ...string) string {
	return string(mustExit(0, m.command(arguments...)))
}

// mustExit runs a command and returns its standard output. It panics unless the command has the given exit code.
func mustExit(code int, cmd *exec.Cmd) []byte {
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != code {
		panic(fmt.Errorf("%s: got %v, want exit code %d\n%s%s", cmd, err, code, out, &problems))
	}
	return out
}

// write writes a file in the maker's directory.
func (m *maker) write(name, text string) {
	must(os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o600))
}

// found creates the four banks' homes and the genesis document, and configures Bank A's node.
func (m *maker) found() {
	create := []string{"genesis", "create", "--network-id", m.networkID(), "--settlement", "EUR:2:Euro:Bank A", "--file", "start.json"}
	for i, bank := range banks {
		home := homeOf(bank)
		address := local(p2pPort)
		card := []string{"member", "card", "--home", home, "--network-id", m.networkID()}
		if i > 0 {
			address = fmt.Sprintf("bank-%d.example:26656", i)
			card = append(card, "--roles", "issuer,registrar", "--power", "0")
		}
		var identity struct{ NodeID string }
		must(json.Unmarshal([]byte(m.tally("init", "--home", home, "--name", bank, "--light", "--address", address, "--json")), &identity))
		if i == 0 {
			m.nodeID = identity.NodeID
		}
		m.write(home+".json", m.tally(card...))
		create = append(create, home+".json")
		secret := strings.TrimSpace(m.tally("key", "export", "--private-key", "--keys", home+"/keys", m.admin(home)))
		key, err := crypto.ParsePrivateKey(secret)
		must(err)
		m.keys[bank] = key
	}
	m.write("start.json", `{"params": {"keyRotationCooldown": 60}}`)
	m.tally(append(create, "--protocol", "1")...) // the recording includes the upgrade to the release's newest version
	m.tally("genesis", "install", "--home", "bank-a", "genesis.json")
	m.configureNode()
	m.recording.APIKey = m.apiKey
	m.recording.BoundKey = m.newAPIKey("alice", "read,submit", "--account", m.address("alice"), "--expires", homes.BoundKeyExpiry)
	m.recording.ExpiredKey = m.newAPIKey("expired", "read,submit", "--account", m.address("alice"), "--expires", "30s")
}

// newAPIKey adds a key to the node's key file, and returns its secret.
func (m *maker) newAPIKey(name, scopes string, flags ...string) string {
	var key struct{ Secret string }
	arguments := []string{"apikey", "new", "--name", name, "--scope", scopes, "--file", m.homeName + "/apikeys.toml", "--json"}
	must(json.Unmarshal([]byte(m.tally(append(arguments, flags...)...)), &key))
	return key.Secret
}

// configureNode gives the node its ports, an API key, an explorer and a webhook.
func (m *maker) configureNode() {
	m.apiKey = m.newAPIKey("all", "read,submit,admin", "--account", "all")
	m.write(m.homeName+"/erp.secret", "a secret that nobody needs to keep\n")
	m.writeWebhook("from = 0\n")
	m.configure(map[string]string{
		"p2p.peers": `[]`, "p2p.listen": `"` + local(p2pPort) + `"`, "rpc.listen": `"` + local(rpcPort) + `"`, "rpc.keys_file": `"apikeys.toml"`,
		"metrics.listen": `"` + local(metricsPort) + `"`, "explorer.listen": `"` + local(explorerPort) + `"`,
		"webhooks.file":                `"webhooks.toml"`,
		"consensus.heartbeat_interval": `"1h"`, // avoids heartbeat blocks
		"state.cache_bytes":            `16777216`,
	})
}

// writeWebhook writes the node's webhooks file. more has further lines for its only webhook.
func (m *maker) writeWebhook(more string) {
	m.write(m.homeName+"/webhooks.toml",
		fmt.Sprintf("[[webhook]]\nname = \"erp\"\nurl = \"http://%s/\"\nsecret_file = \"erp.secret\"\n%s", local(webhookPort), more))
}

// cursorFile has the cursor of the node's webhook.
func (m *maker) cursorFile() string { return filepath.Join(m.home(), "data/webhooks/erp.json") }

// admin returns the address of a home's admin key.
func (m *maker) admin(home string) string {
	files, err := filepath.Glob(filepath.Join(m.dir, home, "keys", "UTC--*"))
	must(err)
	return "0x" + files[0][len(files[0])-40:]
}

// configure edits settings in the node's config.toml.
func (m *maker) configure(settings map[string]string) {
	file := filepath.Join(m.home(), "config.toml")
	data, err := os.ReadFile(file)
	must(err)
	section := ""
	var out []string
	lists := regexp.MustCompile(`= \[\n[^\]]*\]`).ReplaceAllString(string(data), "= []")
	for line := range strings.SplitSeq(lists, "\n") {
		if strings.HasPrefix(line, "[") {
			section = strings.Trim(line, "[]") + "."
		}
		name, _, isSetting := strings.Cut(line, " = ")
		if value, ok := settings[section+name]; ok && isSetting {
			line = name + " = " + value
			delete(settings, section+name)
		}
		out = append(out, line)
	}
	if len(settings) != 0 {
		panic(fmt.Errorf("config.toml does not have %v", settings))
	}
	must(os.WriteFile(file, []byte(strings.Join(out, "\n")), 0o600))
}

// launch starts the node's process.
func (m *maker) launch() {
	log, err := os.OpenFile(filepath.Join(m.dir, "node.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(err)
	defer log.Close()
	m.node = exec.Command(m.program, "start", "--home", m.home())
	m.node.Env = []string{"HOME=" + m.dir}
	m.node.Stdout = log
	m.node.Stderr = log
	must(m.node.Start())
}

// start starts the node and waits until it is ready.
func (m *maker) start() {
	m.launch()
	until("the node is ready", func() bool {
		answer, err := m.try("ledger_status")
		return err == nil && strings.Contains(string(answer), `"catchingUp":false`)
	})
}

// stop signals the node, if it is running, and waits for it to exit.
func (m *maker) stop(how os.Signal) {
	if m.node != nil {
		must(m.node.Process.Signal(how))
		m.node.Wait() // it may have been killed
		m.node = nil
	}
}

// call calls a method and decodes the result. It panics on an error.
func (m *maker) call(into any, method string, params ...any) {
	result, err := m.try(method, params...)
	must(err)
	must(json.Unmarshal(result, into))
}

func (m *maker) try(method string, params ...any) (json.RawMessage, error) {
	if params == nil {
		params = []any{}
	}
	body, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
	must(err)
	request, err := http.NewRequest(http.MethodPost, "http://"+local(rpcPort), bytes.NewReader(body))
	must(err)
	request.Header.Set("content-type", "application/json")
	request.Header.Set("authorization", "Bearer "+m.apiKey)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	var answer struct{ Result, Error json.RawMessage }
	if err := json.Unmarshal(data, &answer); err != nil {
		return nil, fmt.Errorf("%s: %s", err, data)
	}
	if answer.Error != nil {
		return nil, fmt.Errorf("%s %s: %s", method, body, answer.Error)
	}
	return answer.Result, nil
}
