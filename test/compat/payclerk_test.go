//go:build long

package compat

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gethkeystore "github.com/ethereum/go-ethereum/accounts/keystore"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
)

// thisBuild is the release name that these tests use for the current code.
const thisBuild = "current"

const clerkPassphrase = "only for this test"

// payNetwork is a test network against which `tally pay` runs. It is safe for concurrent use.
type payNetwork struct {
	url      string
	node     *client.Client
	programs map[string]string // the path of each release's binary
	symbols  map[crypto.Address]string
	unused   chan string // the names of funded accounts without a history
}

func newPayNetwork(t *testing.T, clerks int) *payNetwork {
	options := payOptions(clerks)
	n := network.New(t, 1, options)
	n.StartAll()
	n.WaitHeight(0, 2)
	return connectClerks(t, n, network.Build(t), options.People...)
}

// payOptions returns the options of a network whose People are clerks with funds in EUR, USD and CASH.
func payOptions(clerks int) network.Options {
	var people []string
	for i := range clerks {
		people = append(people, fmt.Sprint("clerk ", i))
	}
	return network.Options{People: people, Genesis: func(g *ledger.Genesis) {
		g.Protocol = sinceThird[0].Protocol
		for _, symbol := range []string{"USD", "CASH"} {
			g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: symbol, Name: symbol, Decimals: 2, Issuer: g.Assets[0].Issuer})
			for _, name := range people {
				g.Balances = append(g.Balances, ledger.GenesisBalance{Account: ledgertest.Address(name), Symbol: symbol, Amount: ledger.NewAmount(1e12)})
			}
		}
	}}
}

// connectClerks lets the named accounts pay on a running network, which must have all its assets. program is this build's binary.
func connectClerks(t *testing.T, n *network.Network, program string, clerks ...string) *payNetwork {
	node, err := client.Dial(t.Context(), n.RPC(0).URL())
	check(t, err)
	t.Cleanup(func() { node.Close() })
	p := &payNetwork{url: n.RPC(0).URL(), node: node, programs: map[string]string{thisBuild: program},
		symbols: map[crypto.Address]string{}, unused: make(chan string, len(clerks))}
	for _, name := range clerks {
		p.unused <- name
	}
	assets, err := node.AllAssets(t.Context())
	check(t, err)
	for _, a := range assets {
		p.symbols[a.Asset] = a.Symbol
	}
	return p
}

// A clerk runs `tally pay` with a separate account and journal directory. If the test fails, it logs every file, command
// and output.
type clerk struct {
	*payNetwork
	t          *testing.T
	dir        string
	account    crypto.Address
	transcript bytes.Buffer
}

func (p *payNetwork) newClerk(t *testing.T) *clerk {
	key := ledgertest.Key(<-p.unused)
	c := &clerk{payNetwork: p, t: t, dir: t.TempDir(), account: key.Address()}
	c.storeKey(key)
	book := "address,name,iban\n"
	for _, entry := range addressBook {
		book += strings.Join(entry[:], ",") + "\n"
	}
	check(t, os.WriteFile(filepath.Join(c.dir, "book.csv"), []byte(book), 0o600))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(&c.transcript)
		}
	})
	return c
}

// storeKey writes a key file with minimal scrypt parameters. Even the "light" parameters would dominate
// the test's run time.
func (c *clerk) storeKey(key *crypto.PrivateKey) {
	section, err := gethkeystore.EncryptDataV3(key.Bytes(), []byte(clerkPassphrase), 2, 1)
	check(c.t, err)
	data, err := json.Marshal(map[string]any{"version": 3, "address": hex.EncodeToString(c.account[:]), "crypto": section})
	check(c.t, err)
	check(c.t, os.Mkdir(filepath.Join(c.dir, "keys"), 0o700))
	check(c.t, os.WriteFile(filepath.Join(c.dir, "keys", keystore.FileName(c.account, time.Now())), data, 0o600))
}

// command writes the step's payment file, and returns the `tally pay` command for it.
func (c *clerk) command(release string, s payStep) *exec.Cmd {
	content := s.file.content(c.account)
	check(c.t, os.WriteFile(filepath.Join(c.dir, "payments"), []byte(content), 0o600))
	arguments := append([]string{"pay", "payments"}, s.flags...)
	if i := slices.Index(arguments, totalFlag); i >= 0 {
		arguments = slices.Insert(arguments, i+1, decimalAmount(s.file.total()))
	}
	if s.file.pain == "" && !s.file.currency && !s.file.onlyUnit {
		arguments = append(arguments, "--asset", s.file.rows[0].asset)
	}
	fmt.Fprintf(&c.transcript, "\n$ cat payments\n%s", content)
	return c.tally(release, append(arguments, "--address-book", "book.csv"))
}

// tally returns a command that signs with the clerk's key.
func (c *clerk) tally(release string, arguments []string) *exec.Cmd {
	fmt.Fprintf(&c.transcript, "$ tally-%s %s\n", release, strings.Join(arguments, " "))
	cmd := exec.CommandContext(c.t.Context(), c.programs[release],
		append(arguments, "--keys", "keys", "--timeout", patience.String(), "--valid-for", "1h", "--yes")...)
	cmd.Env = []string{"HOME=" + c.dir, "TALLY_RPC=" + c.url, "TALLY_PASSPHRASE=" + clerkPassphrase}
	cmd.Env = append(cmd.Env, "GOGC=off", "GOMAXPROCS=1") // makes these short-lived processes start faster
	cmd.Dir = c.dir
	cmd.Stdout = &c.transcript
	cmd.Stderr = &c.transcript
	return cmd
}

// run runs a step, and checks its exit code.
func (c *clerk) run(release string, s payStep, exit int) {
	c.t.Helper()
	cmd := c.command(release, s)
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != exit {
		c.t.Fatalf("%s %v: exit code %d (%v), want %d", release, s.flags, cmd.ProcessState.ExitCode(), err, exit)
	}
}

// loseJournals deletes the clerk's journals, with its other local records.
func (c *clerk) loseJournals() {
	fmt.Fprintln(&c.transcript, "\n$ rm -r .tallystick")
	check(c.t, os.RemoveAll(filepath.Join(c.dir, ".tallystick")))
}

// wantPaid checks that the ledger has exactly these payments of the account.
func (c *clerk) wantPaid(rows []payRow) {
	c.t.Helper()
	if got, want := c.transfers(), transfersOf(rows); !slices.Equal(got, want) {
		c.t.Fatalf("the ledger has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const transferFormat = "%v cents of %s to %s, reference %q"

// transfers reads the account's transfers from the ledger, and sorts them.
func (c *clerk) transfers() (list []string) {
	for item, err := range c.node.WholeHistory(c.t.Context(), wire.Subject{Account: &c.account}) {
		check(c.t, err)
		if item.Receipt == nil {
			continue
		}
		for _, e := range item.Receipt.Events {
			if leg, ok := e.Leg(); ok {
				list = append(list, fmt.Sprintf(transferFormat, leg.Amount, c.symbols[leg.Asset], leg.To, leg.Reference))
			}
		}
	}
	slices.Sort(list)
	return list
}

// transfersOf returns the sorted transfers that pay the rows.
func transfersOf(rows []payRow) (list []string) {
	for _, r := range rows {
		list = append(list, fmt.Sprintf(transferFormat, r.cents, r.asset, r.payee[byAddress], r.reference()))
	}
	slices.Sort(list)
	return list
}
