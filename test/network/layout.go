package network

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/setup/card"
)

// Options customize a network. The zero value is valid.
type Options struct {
	// Genesis modifies the initial ledger state, or sets the initial protocol version.
	Genesis func(*ledger.Genesis)
	// Config changes the configuration of validator i.
	Config func(i int, c *config.Config)
	// Program replaces the command line of validator i. By default, odd validators run tally-node.
	Program map[int][]string
	// Power returns the voting power of validator i. If it is nil, all powers are equal. A node with power 0 is a replica.
	Power func(i int) uint64
	// People are the ledgertest names of additional funded accounts.
	People []string
	// Hosts puts each validator in its own network namespace, for fault injection (faults_linux.go). The test
	// can then reach a validator only through RPC and Monitor. Hosts require Linux, root, ip and nft; without
	// them, the test is skipped, or fails if CI=true.
	Hosts bool
	// Latency applies between any two hosts.
	Latency Latency
}

// Latency describes the delay and packet loss between hosts.
type Latency struct {
	RoundTrip time.Duration
	// Between, if it is not nil, replaces RoundTrip with a time for each pair of hosts.
	Between func(a, b int) time.Duration
	// Loss is the fraction of packets that are dropped, from 0 to 1. Seed determines which packets are dropped.
	Loss float64
	Seed uint64
}

// funds is each account's initial balance of each asset.
const funds = 1_000_000_000_000

// Symbols of the assets. The settlement asset is the first.
const (
	Settlement = "TALLY"
	Second     = "EUR"
)

// accounts is the number of accounts reserved for each kind of load.
const accounts = 16

// These constants give the index of the first account for each kind of load, and the total account count.
const (
	loadAccounts = iota * accounts
	stormAccounts
	payerAccounts
	sharedAccount // used by the clients of all validators (history.go)
	allAccounts   = sharedAccount + 1
)

// person returns the ledgertest name of load account i.
func person(i int) string { return fmt.Sprintf("load %d", i) }

// Network is a network of validator processes on this machine. Unless documented otherwise, its methods
// must be called from the test's goroutine.
type Network struct {
	// Ledger is the network's identity.
	Ledger *ledger.Network

	t          testing.TB
	validators []*validator

	bridge *thread // in the bridge's namespace; nil without Options.Hosts
	names  string  // the shared hosts file

	votes map[ballot][]byte // the block hash of each vote seen by ReadVotes
}

// New creates the directories of a fully connected network, without starting it. When the test ends, all
// validators are killed, and the ends of their logs are printed if the test failed.
func New(t testing.TB, validators int, o Options) *Network {
	t.Helper()
	n := &Network{t: t, votes: map[ballot][]byte{}}
	dir := t.TempDir()
	for i := range validators {
		n.validators = append(n.validators, &validator{
			index: i, home: nodehome.Dir(filepath.Join(dir, fmt.Sprint("validator", i))),
			log: filepath.Join(dir, fmt.Sprintf("validator%d.log", i)),
		})
	}
	if o.Hosts {
		n.makeHosts(o.Latency)
	} else {
		for _, v := range n.validators {
			v.shareHost(t)
		}
	}
	t.Cleanup(n.cleanUp)
	n.layOut(o)
	return n
}

// shareHost gives a validator free loopback ports on this machine.
func (v *validator) shareHost(t testing.TB) {
	t.Helper()
	v.host = starts
	v.rpc = devnettest.FreeAddress(t)
	v.metrics = devnettest.FreeAddress(t)
	v.listen = devnettest.FreeAddress(t)
	v.p2p = v.listen
	v.client = newClient(v.rpc, nil)
}

// layOut writes the keys, configurations and genesis document. Each validator is a member, whose admin key
// is the ledgertest key for its name.
func (n *Network) layOut(o Options) {
	n.t.Helper()
	g := genesisOf(o)
	founding := genesis.Founding{
		Protocol: g.Protocol, NetworkID: g.NetworkID, ChainID: g.ChainID, Params: g.Params, Settlement: g.Settlement,
		Assets: g.Assets, Accounts: g.Accounts, Balances: g.Balances,
	}
	for i, v := range n.validators {
		identity, err := nodehome.Init(v.home, v.config())
		if err != nil {
			n.t.Fatal(err)
		}
		v.identity = identity
		power := uint64(card.DefaultPower)
		if o.Power != nil {
			power = o.Power(i)
		}
		roles := []string{"validator", "issuer", "registrar"}
		if v.power = int64(power); power == 0 {
			roles = roles[1:]
		}
		c, err := nodehome.SignCard(v.home, card.Card{
			Name: v.name(), Address: v.p2p, Roles: roles,
			Power: power, NetworkID: g.NetworkID, Time: ledger.UnixTime(time.Now().Unix()),
		}, ledgertest.Key(v.name()))
		if err != nil {
			n.t.Fatal(err)
		}
		founding.Cards = append(founding.Cards, c)
	}
	document, err := founding.Document()
	if err != nil {
		n.t.Fatal(err)
	}
	for i, v := range n.validators {
		c := v.config()
		for j, other := range n.validators {
			if j != i {
				c.P2P.Peers = append(c.P2P.Peers, other.identity.NodeID+"@"+other.p2p)
			}
		}
		if o.Config != nil {
			o.Config(i, &c)
		}
		if v.program = o.Program[i]; v.program == nil {
			v.program = defaultProgram(n.t, i, c)
		}
		if err := config.Write(v.home.ConfigFile(), c); err != nil {
			n.t.Fatal(err)
		}
		if err := os.WriteFile(v.home.GenesisFile(), document, 0o600); err != nil {
			n.t.Fatal(err)
		}
	}
	founded, err := genesis.Read(n.validators[0].home.GenesisFile())
	if err != nil {
		n.t.Fatal(err)
	}
	state, err := founded.Ledger.Build()
	if err != nil {
		n.t.Fatal(err)
	}
	n.Ledger = state.Network
}

// defaultProgram returns the command line of validator i. Every second validator runs tally-node, unless it needs
// a service that only tally has, so that each test covers a mix of both binaries.
func defaultProgram(t testing.TB, i int, c config.Config) []string {
	t.Helper()
	if i%2 == 1 && c.Explorer.Listen == "" && c.Webhooks.File == "" {
		return []string{BuildNode(t), "start"}
	}
	return []string{Build(t), "start"}
}

// evidenceAge matches the limits in a genesis document within which pruning keeps headers.
var evidenceAge = regexp.MustCompile(`("max_age_(num_blocks|duration)": )"\d+"`)

// ShortenEvidenceAge changes the genesis document of a network that has not started, so that a short chain can be
// pruned.
func (n *Network) ShortenEvidenceAge() {
	n.t.Helper()
	for _, v := range n.validators {
		document, err := os.ReadFile(v.home.GenesisFile())
		if err == nil {
			err = os.WriteFile(v.home.GenesisFile(), evidenceAge.ReplaceAll(document, []byte(`$1"2"`)), 0o600)
		}
		if err != nil {
			n.t.Fatal(err)
		}
	}
}

// genesisOf returns the ledger's part of the genesis document.
func genesisOf(o Options) ledger.Genesis {
	issuer := ledgertest.Address("issuer")
	params := ledger.DefaultParams()
	params.AccountPolicy = ledger.PolicyOpen
	g := ledger.Genesis{
		NetworkID: fmt.Sprintf("test-%016x", rand.Uint64()), Settlement: Settlement,
		Params: ledger.NewGenesisParams(params),
		Assets: []ledger.GenesisAsset{
			{Symbol: Settlement, Name: "Tally", Decimals: 18, Issuer: issuer},
			{Symbol: Second, Name: "Euro", Decimals: 2, Issuer: issuer},
		},
		Accounts: []ledger.GenesisAccount{{Address: issuer}},
	}
	g.ChainID = ledger.DeriveChainID(g.NetworkID)
	people := slices.Clone(o.People)
	for i := range allAccounts {
		people = append(people, person(i))
	}
	for _, name := range people {
		address := ledgertest.Address(name)
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: address})
		for _, symbol := range []string{Settlement, Second} {
			g.Balances = append(g.Balances, ledger.GenesisBalance{Account: address, Symbol: symbol, Amount: ledger.NewAmount(funds)})
		}
	}
	if o.Genesis != nil {
		o.Genesis(&g)
	}
	return g
}

// heartbeat is the interval between idle blocks. It exceeds the one-second resolution of block times.
const heartbeat = 1250 * time.Millisecond

// config returns the default configuration with shorter timeouts and smaller caches.
func (v *validator) config() config.Config {
	c := config.Default()
	c.Moniker = v.name()
	c.P2P.Listen = v.listen
	c.RPC.Listen = v.rpc
	c.Metrics.Listen = v.metrics
	c.Consensus.TimeoutPropose, c.Consensus.TimeoutProposeDelta = 250*time.Millisecond, 250*time.Millisecond
	c.Consensus.TimeoutPrevote, c.Consensus.TimeoutPrevoteDelta = 100*time.Millisecond, 250*time.Millisecond
	c.Consensus.TimeoutPrecommit, c.Consensus.TimeoutPrecommitDelta = 100*time.Millisecond, 250*time.Millisecond
	c.Consensus.HeartbeatInterval = heartbeat
	// Requests must not time out if the machine stalls for a long time.
	c.RPC.ReadTimeout = 10 * time.Minute
	c.State.CacheBytes = 16 << 20
	c.Admission.SignerCacheBytes = 16 << 20
	return c
}

// slowBlocks is an Options.Config that slows down blocks, so that background load leaves CPU for the test.
func slowBlocks(_ int, c *config.Config) { c.Consensus.TimeoutCommit = 50 * time.Millisecond }
