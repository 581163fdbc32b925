//go:build long && unix

package guide

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
	"github.com/tallystick/tallystick/tools/successor"
)

// The test runs every command of docs/recover/successor.md with real processes. Validators 2 and 3 vanish under load.
// Bank A, which runs validator 0, has pruned its blocks and stopped earlier than Bank B.
func TestSuccessorGuideCommandsWork(t *testing.T) {
	t.Parallel()
	old := network.New(t, 4, network.Options{
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.Protocol }, People: []string{"alice", "bob", "carol"},
		Config: func(i int, c *config.Config) {
			if i == 0 {
				c.Snapshot.Interval, c.Storage.Keep = time.Second, "5 blocks"
			}
		},
	})
	old.ShortenEvidenceAge()
	old.StartAll()
	past := useEveryOperation(t, old)
	first := must(client.Dial(t.Context(), old.RPC(0).URL()))(t)
	apply(t, first, &ledger.Transfer{Legs: []ledger.Leg{leg("alice", "validator3", first.Network().Settlement, 123)}}, "alice")
	apply(t, first,
		&ledger.ProposeRecovery{
			Member:       ledgertest.Address("validator2"),
			Threshold:    1,
			Keys:         []ledger.Key{{Address: ledgertest.Address("officer"), Weight: 1}},
			VotingPeriod: 3600,
		},
		"validator1")
	first.Close()
	old.Until("validator 0 has pruned", func() error {
		status, err := old.RPC(0).Status(t.Context())
		return errors.Join(err, unless(status.EarliestHeight > 1, "it has every block"))
	})
	// Stop validator 0 while the network is idle, so that it has not voted for any block that it has not stored.
	old.Stop(0)
	load := old.StartLoad(network.LoadOptions{Seed: 1})
	load.WaitReceipts(40)
	old.Kill(2, 3)
	old.Stop(1)

	s := newSuccession(t, old)
	a, b := s.banks[0], s.banks[1]
	a.run("stop_old; new_node")
	b.run("stop_old; new_node")
	for _, newcomer := range s.banks[2:] {
		newcomer.run(`tally init --light --home srv/tally-2 --name "$NAME" --address "$ADDRESS"; tally member card --home srv/tally-2 >"cards/$NAME.json"`)
	}
	s.start = time.Now().Add(time.Second)
	s.last = must(archive.LastHeight(filepath.Join(b.dir, "mnt/archive")))(t)
	consent := a.checkRecoveryNeedsConsent()
	export := "export_state " + consent
	printed := a.run(export)
	b.run(export + "; verify; cmp successor/genesis.json ../validator0/successor/genesis.json; cp -r successor ../new2; cp -r successor ../new3")
	for _, want := range []string{
		`"validator0" continues`, `"new2" is new`, `"validator2" has no card`, "2 customer accounts",
		"unfreeze BOND without", "(open): resolution", "pending recovery", "can never be recovered",
		"eu-clearing-2 (chain ",
	} {
		if !strings.Contains(printed, want) {
			t.Errorf("the report lacks %q:\n%s", want, printed)
		}
	}
	early := fmt.Sprint(" --last-block ", must(archive.LastHeight(filepath.Join(a.dir, "mnt/archive")))(t))
	a.run("tally genesis export --network-id eu-clearing-2 --from srv/tally --output from-pruned cards/*.json " + consent + early)
	a.run("tally snapshot export --home srv/tally old.snapshot")
	a.run("tally genesis verify from-pruned/genesis.json --from mnt/archive --snapshot old.snapshot" + early)
	if alone, both := a.report("from-pruned"), a.report("successor"); alone.Sources[0].First <= 1 || alone.Predecessor.Height >= both.Predecessor.Height {
		t.Errorf("Bank A should be pruned, and behind height %d: %+v", both.Predecessor.Height, alone.Sources[0])
	}

	for _, bank := range s.banks {
		bank.background("start")
	}
	nodes := s.dial(a)
	s.compareState(nodes, old.Home(1), a.report("successor").Predecessor)
	s.checkNothingIsPaidTwice(nodes, past)
	b.run("destroy")
	b.background("unset TALLY_RPC_LISTEN TALLY_METRICS_LISTEN TALLY_EXPLORER_LISTEN; start_history")
	old.Until("an old receipt verifies", func() error {
		out, err := b.command("TX=" + past.payment.Hash.String() + " old_receipt").CombinedOutput()
		return unless(err == nil, string(out))
	})

	old.Start(2, "TALLY_P2P_PEERS="+strings.TrimSpace(a.run(`sed -n 's/.*"nodeId": "\(.*\)".*/\1/p' cards/validator0.json`))+"@"+a.p2p)
	old.Until("the returning validator is turned away", func() error {
		return unless(strings.Contains(old.FullLog(2), "eu-clearing-2"), "its log does not mention the successor")
	})
	a.run("GONE=" + ledgertest.Address("validator2").String() + " adopt")
	apply(t, nodes, &ledger.CaptureHold{Hold: past.hold, Amount: ledger.NewAmount(5)}, "customer")
	apply(t, nodes, &ledger.TransferFrom{Legs: []ledger.Leg{leg("alice", "carol", nodes.Network().Settlement, 1)}}, "bob")
	s.checkBanks(nodes, past.banks)
	s.checkReaders(nodes, past.bond)
}

// checkBanks checks that the deposit assets, the choices and the commitment still decide payments.
func (s *succession) checkBanks(nodes *client.Client, banks twoBanks) {
	t, ctx, units := s.t, s.t.Context(), ledger.NewAmount
	want := wire.BankPosition{Supply: units(490), Reserve: units(90), Committed: units(60), Uncommitted: units(30)}
	if got := must(nodes.DepositAsset(ctx, banks.assets[0]))(t).Position; *got != want {
		t.Errorf("the first bank's position is %+v, want %+v", got, want)
	}
	tooMuch := sign(t, nodes, &ledger.Transfer{Legs: []ledger.Leg{leg("alice", "bob", banks.assets[0], 31)}}, "alice")
	_, err := nodes.SubmitAndWait(ctx, tooMuch.Raw)
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Name != ledger.CodeBankCannotSettle.String() {
		t.Errorf("a payment from the committed reserves gives %v", err)
	}
	apply(t, nodes, &ledger.CaptureHold{Hold: banks.committed, Amount: units(60)}, "bob")
	if got := must(nodes.Balance(ctx, ledgertest.Address("bob"), banks.assets[1], nil))(t); got.Available != units(70) {
		t.Errorf("bob has %s at his own bank, want 70", got.Available)
	}
}

// checkRecoveryNeedsConsent tests the export of members with an unfinished admin key recovery. The export must fail
// unless --abandon-member names each of them, and must reject a member card that the proposed new key signed. It returns
// the required --abandon-member flags.
func (b *bank) checkRecoveryNeedsConsent() (flags string) {
	proposed, pending := " --abandon-member "+ledgertest.Address("validator2").String(), " --abandon-member "+ledgertest.Address("validator3").String()
	key := must(keystore.Store(b.t.TempDir(), ledgertest.Key("officer"), "trial", true))(b.t)
	b.run("tally init --home srv/officer --address 127.0.0.1:1; tally member card --home srv/officer --name validator3 --admin " + key + " >officer.json")
	for arguments, want := range map[string]string{
		proposed:                            `balances \(0.0*123 \w+\).*` + pending,
		pending:                             `assets \(BOND\).*` + proposed,
		"officer.json" + proposed + pending: "unfinished recovery do not count",
	} {
		if out := b.run("! export_state " + arguments + " && test ! -e successor"); !regexp.MustCompile(want).MatchString(out) {
			b.t.Errorf("with %s, the error lacks %q: %s", arguments, want, out)
		}
	}
	return proposed + pending
}

func unless(condition bool, problem string) error {
	if condition {
		return nil
	}
	return errors.New(problem)
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// succession holds the banks that found the successor network, and the commands of docs/recover/successor.md that they run.
type succession struct {
	t         *testing.T
	old       *network.Network
	functions string // one shell function for each code block of the runbook
	banks     []*bank
	start     time.Time
	last      ledger.Height // the last height of the old chain
}

// bank is a member's machine. Its directory stands for the root of the file system.
type bank struct {
	*succession
	dir, name, p2p, rpc, metrics, explorer string
}

func newSuccession(t *testing.T, old *network.Network) *succession {
	// The block for Helm is not run, because it needs a cluster.
	names := []string{"stop_old", "under_helm", "new_node", "export_state", "verify", "start", "destroy", "adopt", "start_history", "old_receipt"}
	blocks := commands(t, "../../docs/recover/successor.md")
	if len(blocks) != len(names) {
		t.Fatalf("the page has %d code blocks, and the test runs %d", len(blocks), len(names))
	}
	examples := strings.NewReplacer(
		"/srv/", "srv/", "/mnt/bank-b-archive", "../validator1/mnt/archive", "/mnt/", "mnt/", "Bank A", "$NAME", "bank-a.json", "$NAME.json",
		"node.bank-a.example:26656", "$ADDRESS", "2026-03-08T08:00:00Z", "$TIME", "0x5f3c…", "$TX", "0x90F7….txt", "$GONE.txt --yes",
		"811", "$LAST", "cards/*.json", `cards/*.json "$@"`, "tally init", "tally init --light", "tally start", "exec tally start",
	)
	s := &succession{t: t, old: old}
	for i, block := range blocks {
		s.functions += fmt.Sprintf("%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	s.functions = freshPorts(t, s.functions)
	root := t.TempDir()
	for i, name := range []string{"validator0", "validator1", "new2", "new3"} {
		b := &bank{
			s, filepath.Join(root, name), name, devnettest.FreeAddress(t), devnettest.FreeAddress(t),
			devnettest.FreeAddress(t), devnettest.FreeAddress(t),
		}
		s.banks = append(s.banks, b)
		must(0, os.Mkdir(b.dir, 0o700))(t)
		b.run("mkdir -p srv mnt/offline ../cards; ln -s ../cards cards")
		// The test network does not store admin keys on disk, so write them for the two continuing banks.
		if i < 2 {
			must(keystore.Store(old.Home(i).KeysDir(), ledgertest.Key(name), "trial", true))(t)
			must(0, nodehome.WriteJSON(old.Home(i).MemberFile(), 0o644, nodehome.Organisation{Name: name, Admin: ledgertest.Address(name)}))(t)
			must(0, os.Symlink(string(old.Home(i)), filepath.Join(b.dir, "srv/tally")))(t)
		}
	}
	return s
}

func (b *bank) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(b.t.Context(), "sh", "-euc", b.functions+script)
	cmd.Dir, cmd.Env = b.dir, append(environment(), "HOME="+b.dir, "PATH="+filepath.Dir(network.Build(b.t))+":"+os.Getenv("PATH"),
		"NAME="+b.name, "ADDRESS="+b.p2p, "TIME="+b.start.UTC().Format(time.RFC3339), fmt.Sprint("LAST=", b.last), "TALLY_PASSPHRASE=trial",
		"TALLY_RPC_LISTEN="+b.rpc, "TALLY_METRICS_LISTEN="+b.metrics, "TALLY_EXPLORER_LISTEN="+b.explorer, "TALLY_CONSENSUS_HEARTBEAT_INTERVAL=1s")
	return cmd
}

func (b *bank) run(script string) string {
	b.t.Helper()
	out, err := b.command(script).CombinedOutput()
	if err != nil {
		b.t.Fatalf("%s: %s: %v\n%s", b.name, script, err, out)
	}
	return string(out)
}

// background runs a script that ends with `exec`, until the test ends.
func (b *bank) background(script string) {
	cmd := b.command("exec >>node.log 2>&1; " + script)
	must(0, cmd.Start())(b.t)
	b.t.Cleanup(func() {
		_ = cmd.Wait() // cancelling the test's context has already killed the process
		if b.t.Failed() {
			b.t.Log(b.name, logs(b.dir))
		}
	})
}

func (b *bank) report(dir string) (r successor.Report) {
	must(0, json.Unmarshal(must(os.ReadFile(filepath.Join(b.dir, dir, successor.ReportName)))(b.t), &r))(b.t)
	return r
}

// dial waits until the bank's node is up to date.
func (s *succession) dial(b *bank) *client.Client {
	s.old.Until(b.name+" is ready", func() error {
		_, err := get("http://" + b.metrics + "/readyz")
		return err
	})
	c := must(client.Dial(s.t.Context(), "http://"+b.rpc))(s.t)
	s.t.Cleanup(c.Close)
	return c
}

func get(url string) (string, error) {
	response, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), errors.Join(err, unless(response.StatusCode == http.StatusOK, string(body)))
}

// compareState compares what the successor serves with the state that an old node stored.
func (s *succession) compareState(nodes *client.Client, home nodehome.Dir, p *ledger.Predecessor) {
	t, ctx := s.t, s.t.Context()
	stored := must(store.Open(home.LedgerDir(), store.Options{}))(t)
	defer stored.Close()
	if uint64(stored.Height()) != p.Height {
		t.Fatalf("the export has height %d, but the old node has %d", p.Height, stored.Height())
	}
	counts := map[string]int{}
	must(0, stored.Latest().Scan(nil, nil, func(key, value []byte) bool {
		table, id, _ := strings.Cut(string(key), "/")
		same := true
		switch counts[table]++; table {
		case "balance":
			got := must(nodes.Balance(ctx, crypto.Address([]byte(id[:20])), crypto.Address([]byte(id[20:])), nil))(t)
			same = ledger.Balance(*got) == must(ledger.DecodeBalance(value))(t)
		case "account":
			got, want := must(nodes.Account(ctx, crypto.Address([]byte(id)), nil))(t), must(ledger.DecodeAccount(value))(t)
			same = got.NextNonce == uint64(want.Window.Next) && got.Status == want.Status.String()
		case "hold":
			got, want := must(nodes.Hold(ctx, crypto.Address([]byte(id))))(t), must(ledger.DecodeHold(value))(t)
			same = got.From == want.From && got.To == want.To && got.Amount == want.Amount && got.Expiry == uint64(want.Expiry)+p.Outage
		}
		if !same {
			t.Errorf("%s %x differs on the successor", table, id)
		}
		return true
	}))(t)
	if counts["balance"] < 100 || counts["hold"] < 2 || p.Outage == 0 {
		t.Errorf("too little was compared: %v, and an outage of %d s", counts, p.Outage)
	}
}

func (s *succession) checkNothingIsPaidTwice(nodes *client.Client, past history) {
	t := s.t
	if _, err := nodes.Submit(t.Context(), past.unsent.Raw); err == nil {
		t.Error("the successor accepted a transaction that was signed for the old network")
	}
	for _, tx := range []*ledger.Tx{past.payment, past.unsent} {
		if outcome := must(nodes.Outcome(t.Context(), tx.Body))(t); outcome.Outcome != wire.OutcomeUnknown {
			t.Errorf("the outcome of an old payment is %+v", outcome)
		}
	}
}

// checkReaders checks the Ethereum logs, the explorer, a joining node, an archive, a backup and an audit.
func (s *succession) checkReaders(nodes *client.Client, bond crypto.Address) {
	t, a := s.t, s.banks[0]
	request := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"eth_getLogs","params":[{"fromBlock":"0x0","toBlock":"0x0","address":%q}]}`, bond)
	response := must(http.Post("http://"+a.rpc, "application/json", strings.NewReader(request)))(t)
	defer response.Body.Close()
	var logs struct{ Result []struct{ Data string } }
	must(0, json.NewDecoder(response.Body).Decode(&logs))(t)
	minted := new(big.Int)
	for _, log := range logs.Result {
		amount, _ := new(big.Int).SetString(log.Data, 0)
		minted.Add(minted, amount)
	}
	supply := must(nodes.Asset(t.Context(), bond.String()))(t).Supply.String()
	if minted.String() != supply {
		t.Errorf("the logs of block 0 mint %s, but the supply is %s", minted, supply)
	}
	s.old.Until("the explorer has the opening supply", func() error {
		body, err := get("http://" + a.explorer + "/api/v1/assets/" + bond.String())
		return errors.Join(err, unless(strings.Contains(body, `"supply":"`+supply+`"`), body))
	})

	reader := &bank{s, a.dir, "reader", devnettest.FreeAddress(t), devnettest.FreeAddress(t), devnettest.FreeAddress(t), devnettest.FreeAddress(t)}
	reader.run(`tally init --home srv/reader --address "$ADDRESS" >reader.out`)
	a.run(`tally member nodes set --home srv/tally-2 --yes ` +
		`$(sed -n 's/.*"nodeId": "\(.*\)".*/\1/p' cards/validator0.json) ` +
		`$(awk '/^  node ID/ { print $3 }' reader.out)`)
	reader.background("exec tally join --home srv/reader --genesis successor/genesis.json")
	alice := ledgertest.Address("alice")
	if got, want := must(s.dial(reader).Balance(t.Context(), alice, bond, nil))(t), must(nodes.Balance(t.Context(), alice, bond, nil))(t); *got != *want {
		t.Errorf("the joined node has the balance %+v, want %+v", got, want)
	}
	a.run(`tally archive create --home srv/tally-2 mnt/archive-2; tally audit mnt/archive-2; tally backup --home srv/tally-2 mnt/backup
		tally restore --home srv/restored mnt/backup; cmp srv/restored/predecessor.state successor/predecessor.state`)
}
