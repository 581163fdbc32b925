//go:build long

package network

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/test/compat/released"
)

// This file sets up the rehearsal's deployment with the latest release. Only the snapshot interval and the retention are
// shorter than in production.

const (
	storedSetHeight   = 100_000 // at which CometBFT next stores the whole validator set
	generatedBlocks   = storedSetHeight - 2_000
	generatedAccounts = 100_000

	replicaURL      = "https://127.0.0.1:8545"
	explorerAddress = "127.0.0.1:8080"
	signerAddress   = "127.0.0.1:26659"
	webhookPort     = "3000"
)

// loadDeployment fills the homes and the explorer's database from the cache, or generates them and fills the cache.
func (r *rehearsal) loadDeployment() {
	r.must(os.MkdirAll(*rehearsalCache, 0o700))
	lock, err := os.Open(*rehearsalCache)
	r.must(err)
	defer lock.Close()
	r.must(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))

	cached, dump := filepath.Join(*rehearsalCache, released.Latest().Commit), r.file("explorer.dump")
	if _, err := os.Stat(cached); err == nil {
		copyDir(r.Network, cached, r.dir)
		r.inside(starts, "", "chmod", "-R", "go=", r.dir)
		r.postgres("pg_restore", dump)
		r.postgres("vacuumdb", "--analyze-only")
		return
	}
	r.generateDeployment()
	r.postgres("pg_dump", "--format", "custom", "--file", dump)
	r.must(os.RemoveAll(cached + ".partial"))
	copyDir(r.Network, r.dir, cached+".partial")
	r.must(os.Rename(cached+".partial", cached))
}

// postgres runs a client program on the database of scripts/postgres.
func (r *rehearsal) postgres(program string, arguments ...string) {
	command := []string{filepath.Join(os.Getenv("TALLY_TEST_POSTGRES_BIN"), program), "--dbname", os.Getenv("TALLY_TEST_POSTGRES")}
	r.inside(starts, "", append(command, arguments...)...)
}

func (r *rehearsal) generateDeployment() {
	r.logf("founding the network with release %s", released.Latest().Name)
	r.foundNetwork()
	r.logf("generating %d blocks", generatedBlocks)
	r.generateChain()
	r.setUpSigner()
	r.setUpReplica()
	r.logf("filling the archive and the explorer")
	r.run(bankC, "archive", "create", r.file("archive"))
	r.configure(bankC, func(c *config.Config) { c.Storage = config.Storage{Keep: "1000 blocks", Archive: "../archive"} })
	r.startDeployment()
	r.stopNodes()
	r.stopService(r.signer)
}

// configure edits a node's settings, in a form that the latest release also accepts.
func (r *rehearsal) configure(who int, edit func(*config.Config)) {
	r.lifetime.configure(who, edit)
	r.omitDefaultSettingsOf(who)
}

// initNode creates a node's home. Every node except the replica serves JSON-RPC to other hosts without API keys.
func (r *rehearsal) initNode(who int) {
	r.run(who, "init", "--light", "--name", r.name(who), "--address", r.validators[who].p2p,
		"--rpc-listen", "0.0.0.0:8545", fmt.Sprint("--rpc-public=", who != officeReplica), "--metrics-listen", "0.0.0.0:9464")
	r.configure(who, func(c *config.Config) { c.Snapshot.Interval = 2 * time.Minute })
	write(r.t, r.cardFile(who), r.run(who, "member", "card", "--network-id", lifetimeNetwork))
}

func (r *rehearsal) nodeID(who int) string {
	key, err := p2p.LoadNodeKey(r.Home(who).NodeKeyFile())
	r.must(err)
	return string(key.ID())
}

// publicNodes lists the nodes that other members dial.
func (r *rehearsal) publicNodes() []int { return append(allBut(r.members, bankC), sentryNode) }

// foundNetwork follows docs/network/founding.md, "Joining a network" in docs/operate/deployment.md and "Sentry nodes" in docs/operate/networking.md.
func (r *rehearsal) foundNetwork() {
	var cards []string
	for _, who := range r.nodes() {
		r.initNode(who)
		cards = append(cards, r.cardFile(who))
	}
	write(r.t, r.genesisFile(), r.createGenesis(ledger.Protocol-1, cards[:len(r.members)]))
	for _, who := range r.members {
		r.run(who, "genesis", "install", r.genesisFile())
		r.Start(who)
	}
	r.waitVoting(r.members...)
	for node, owner := range map[int]int{sentryNode: bankC, officeReplica: bankA} {
		r.WaitHeight(bankA, r.transact(owner, "member", "nodes", "set", r.nodeID(owner), r.nodeID(node)))
		r.run(node, "genesis", "install", "--join", r.genesisFile())
	}
	r.WaitCaughtUp(r.members...)
	r.stopNodes()
	for _, who := range r.nodes() {
		r.setPeers(who, allBut(r.publicNodes(), who)...)
	}
	r.setPeers(sentryNode, r.members...)
	r.setPeers(bankC, sentryNode)
	r.configure(bankC, func(c *config.Config) { c.P2P.External = "" })
}

func (r *rehearsal) setPeers(who int, peers ...int) {
	r.configure(who, func(c *config.Config) {
		c.P2P.Peers = nil
		for _, peer := range peers {
			c.P2P.Peers = append(c.P2P.Peers, r.nodeID(peer)+"@"+r.validators[peer].p2p)
		}
	})
}

// generateChain has the latest release's code write the blocks and receipts of one node, and copies them to the others.
func (r *rehearsal) generateChain() {
	generator, err := filepath.Abs("longchain/main.go")
	r.must(err)
	command := []string{"go", "run", "-C", r.source, generator,
		"-height", fmt.Sprint(generatedBlocks), "-accounts", fmt.Sprint(generatedAccounts), "-payer", person(openingPayer)}
	for _, who := range r.members {
		command = append(command, string(r.Home(who)))
	}
	r.inside(starts, "", command...)
	r.Start(bankA)
	r.WaitHeight(bankA, generatedBlocks) // the receipt index has caught up
	r.Stop(bankA)
	for _, who := range allBut(r.nodes(), bankA) {
		for _, database := range []string{"blockstore.db", "state.db", "evidence.db", "ledger", "index"} {
			target := filepath.Join(r.Home(who).DataDir(), database)
			r.must(os.RemoveAll(target))
			copyDir(r.Network, filepath.Join(r.Home(bankA).DataDir(), database), target)
		}
	}
}

// setUpSigner follows docs/operate/remote-signers.md.
func (r *rehearsal) setUpSigner() {
	home, sealed := r.signerHome(bankB), r.file("sealed-key.json")
	var invited struct{ Invitation, Checksum string }
	r.must(json.Unmarshal([]byte(r.runOnHost(bankB, "signer", "invite", "--json", "--home", home)), &invited))
	write(r.t, sealed, r.run(bankB, "signer", "send", "--to", invited.Invitation, "--checksum", invited.Checksum))
	identity := r.readSigner([]byte(r.runOnHost(bankB, "signer", "receive", "--json", "--home", home, sealed)))
	r.configure(bankB, func(c *config.Config) {
		c.Signer = config.Signer{Listen: signerAddress, Key: identity.ConsensusKey, ID: identity.SignerID}
	})
}

func (r *rehearsal) startSigner() {
	r.signer = r.startService(bankB, "signer", r.binary(bankB), "signer", "start", "--home", r.signerHome(bankB),
		"--network", lifetimeNetwork, "--node", r.nodeID(bankB)+"@"+signerAddress)
}

// setUpReplica follows docs/operate/api-access.md, docs/payments/webhooks.md and docs/operate/explorer.md.
// The files that backups omit are outside the home.
func (r *rehearsal) setUpReplica() {
	for name, flags := range map[string][]string{
		"operator":   {"--scope", "read,admin"},
		"backoffice": {"--scope", "read,submit", "--rate", "500"},
	} {
		var key struct{ Secret string }
		command := slices.Concat([]string{"apikey", "new", "--json", "--name", name, "--account", "all", "--file", r.file("apikeys.toml")}, flags)
		r.must(json.Unmarshal([]byte(r.runOnHost(officeReplica, command...)), &key))
		write(r.t, r.file(name+".key"), key.Secret)
	}
	write(r.t, r.file("shop.secret"), rand.Text()+rand.Text())
	write(r.t, r.file("webhooks.toml"), fmt.Sprintf("[[webhook]]\nname = %q\nurl = %q\nsecret_file = %q\naccount = %q\nfrom = 1\n",
		"shop", "http://127.0.0.1:"+webhookPort, "shop.secret", address(shopAccount)))
	r.configure(officeReplica, func(c *config.Config) {
		c.RPC.KeysFile, c.RPC.TLSCert, c.RPC.TLSKey = "../apikeys.toml", "../cert.pem", "../key.pem"
		c.Explorer.Listen, c.Explorer.KeysFile = explorerAddress, c.RPC.KeysFile
		c.Webhooks.File = "../webhooks.toml"
	})
}

// startDeployment applies the settings that cannot be cached, starts the nodes and waits until they have caught up.
func (r *rehearsal) startDeployment() {
	authority, key := testca.New(r.t), r.read(r.file("operator.key"))
	authority.Install("replica", r.file("cert.pem"), r.file("key.pem"))
	write(r.t, r.file("ca.pem"), string(authority.PEM))
	r.environments[officeReplica] = []string{"TALLY_API_KEY=" + key, "TALLY_RPC_CA=" + r.file("ca.pem"), "NODE_EXTRA_CA_CERTS=" + r.file("ca.pem")}
	client := r.RPC(officeReplica)
	client.url = replicaURL + "/key/" + key
	client.http.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: authority.Pool()}
	r.configure(officeReplica, func(c *config.Config) { c.Explorer.Database = os.Getenv("TALLY_TEST_POSTGRES") })
	r.change(fmt.Sprintf("insert rule bridge lan forward oifname host%d iifname != host%d tcp dport 26656 drop", bankC, sentryNode))

	r.startSigner()
	for _, who := range r.nodes() {
		r.Start(who)
	}
	r.WaitCaughtUp(r.nodes()...)
	r.waitVoting(r.members...)
	r.waitIndexed(r.Height())
}

func (r *rehearsal) stopNodes() {
	for _, who := range r.nodes() {
		if r.Running(who) {
			r.Stop(who)
		}
	}
}
