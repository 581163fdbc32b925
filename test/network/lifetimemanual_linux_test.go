//go:build long

package network

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	lifetimeNetwork = "lifetime-1"
	// retainedBlocks is the number of blocks that a node keeps when pruning is enabled.
	retainedBlocks = "10"
	// upgradeNotice is the number of blocks from the proposal of an upgrade to its height.
	upgradeNotice = 30
)

// evidenceBlocks matches the maximum evidence age in genesis.json. The test lowers it, because the default prevents
// pruning of the latest 1,000 blocks.
var evidenceBlocks = regexp.MustCompile(`("max_age_num_blocks": )"\d+"`)

// run runs a command for an organisation's home directory, and returns its output.
func (l *lifetime) run(who int, arguments ...string) string {
	l.t.Helper()
	return l.runOnHost(who, append(arguments, "--home", string(l.Home(who)))...)
}

// runOnHost runs a command with the binary that is installed on a node's host, and returns its output.
func (l *lifetime) runOnHost(who int, arguments ...string) string {
	l.t.Helper()
	out, _ := l.tallyOn(l.validators[who].host, l.binary(who), l.environments[who], 0, "", arguments...)
	return out
}

func (l *lifetime) binary(who int) string { return cmp.Or(l.installed[who], Build(l.t)) }

// transact runs a command that signs with an organisation's admin key, and returns the height of its receipt.
func (l *lifetime) transact(who int, arguments ...string) uint64 {
	l.t.Helper()
	var receipt wire.Receipt
	l.must(json.Unmarshal([]byte(l.run(who, append(arguments, "--yes", "--json", "--timeout", stallTimeout.String())...)), &receipt))
	return receipt.Height
}

func (l *lifetime) cardFile(who int) string { return string(l.Home(who)) + ".json" }
func (l *lifetime) genesisFile() string     { return filepath.Join(l.dir, "genesis.json") }

func (l *lifetime) settings(who int) config.Config {
	c, err := config.Load(l.Home(who).ConfigFile())
	l.must(err)
	return c
}

func (l *lifetime) configure(who int, edit func(*config.Config)) {
	c := l.settings(who)
	edit(&c)
	l.must(config.Write(l.Home(who).ConfigFile(), c))
}

// createNode follows steps 1 and 2 of docs/network/founding.md.
func (l *lifetime) createNode(who int) {
	v := l.validators[who]
	l.run(who, "init", "--light", "--name", v.name(), "--address", v.p2p, "--rpc-listen", v.rpc, "--metrics-listen", v.metrics)
	l.configure(who, func(c *config.Config) {
		small := v.config()
		c.P2P.Listen = v.listen
		c.RPC = small.RPC
		c.State = small.State
		c.Admission = small.Admission
		c.State.BufferBytes = 1 << 20
		c.Consensus.HeartbeatInterval, c.Snapshot.Interval = heartbeat, 5*time.Second
	})
	write(l.t, l.cardFile(who), l.run(who, "member", "card", "--network-id", lifetimeNetwork))
}

// found creates and starts the network, following docs/network/founding.md.
func (l *lifetime) found(protocol uint64) {
	l.t.Logf("founding with protocol %d", protocol)
	var cards []string
	for who := range l.founders {
		l.createNode(who)
		l.members, cards = append(l.members, who), append(cards, l.cardFile(who))
	}
	document := l.createGenesis(protocol, cards)
	write(l.t, l.genesisFile(), evidenceBlocks.ReplaceAllString(document, `$1"`+retainedBlocks+`"`))
	for _, who := range l.members {
		l.run(who, "genesis", "install", l.genesisFile())
		l.Start(who)
	}

	founded, err := genesis.Read(l.genesisFile())
	l.must(err)
	state, err := founded.Ledger.Build()
	l.must(err)
	l.Ledger = state.Network
	l.waitVoting(l.members...)
	for _, who := range l.members {
		l.addBackup(who)
		l.Stop(who)
		l.takeImage(who)
		l.Start(who)
	}
	l.waitVoting(l.members...)
}

// createGenesis follows step 3 of docs/network/founding.md, and returns the document.
func (l *lifetime) createGenesis(protocol uint64, cards []string) string {
	g, startFile := genesisOf(Options{}), filepath.Join(l.dir, "start.json")
	start, err := json.Marshal(map[string]any{"settlement": g.Settlement, "assets": g.Assets, "accounts": g.Accounts, "balances": g.Balances})
	l.must(err)
	write(l.t, startFile, string(start))
	create := []string{"genesis", "create", "--network-id", lifetimeNetwork, "--protocol", fmt.Sprint(protocol),
		"--policy", "open", "--file", startFile, "--output", "-"}
	return l.runOnHost(0, append(create, cards...)...)
}

// decide proposes an action, has just enough members vote for it, and returns the outcome. The callers have checked the
// quorum, but the commands cannot tell a late validator from an offline one, and a voter has no proof of a new key.
func (l *lifetime) decide(proposer int, action ...string) (p wire.Proposal) {
	const accept = "--accept=chainHalt,strandedAccounts"
	height := l.transact(proposer, append([]string{"proposal", "create", accept}, action...)...)
	l.proposals++
	last := proposer
	for _, last = range allBut(l.members, proposer)[:2*len(l.members)/3] {
		l.WaitHeight(last, height) // a member cannot vote before it sees the proposal
		height = l.transact(last, "proposal", "vote", fmt.Sprint(l.proposals), "yes", accept)
	}
	l.Read(last, &p, Ask("ledger_getProposal", l.proposals))
	return p
}

func (l *lifetime) mustBeExecuted(p wire.Proposal) {
	l.t.Helper()
	if p.Status != "executed" {
		l.t.Fatalf("proposal %d is %s: %s", p.Proposal, p.Status, p.Message)
	}
}

func (l *lifetime) addPeers(who int, peers ...int) {
	command := []string{"config", "add-peers"}
	for _, i := range peers {
		command = append(command, l.cardFile(i))
	}
	l.run(who, command...)
}

// admit follows "Adding a member" in docs/network/members.md.
func (l *lifetime) admit(s step) {
	l.createNode(s.who)
	l.run(s.who, "genesis", "install", "--join", l.genesisFile())
	l.addPeers(s.who, l.members...)
	l.takeImage(s.who)
	for _, i := range l.members {
		l.addPeers(i, s.who)
	}
	l.waitVoting(l.members...)
	if s.early {
		l.startNode(s.who, s.snapshot)
	}
	l.mustBeExecuted(l.decide(l.members[0], "--admit", l.cardFile(s.who)))
	l.members = append(l.members, s.who)
	if !s.early {
		l.checkProgress()
		l.startNode(s.who, s.snapshot)
	}
	l.waitVoting(s.who)
	l.addBackup(s.who)
}

// startNode starts a node. If join is true, it uses `tally join` for this start only.
func (l *lifetime) startNode(who int, join bool) {
	if join {
		defer l.Replace(who, l.validators[who].program...)
		l.Replace(who, l.binary(who), "join")
	}
	l.Start(who)
}

// stopNode stops a validator once all other validators are voting, as the documentation requires.
func (l *lifetime) stopNode(who int) {
	l.waitVoting(allBut(l.members, who)...)
	l.Stop(who)
	l.checkProgress()
}

// remove follows "Keeping the quorum" in docs/network/members.md.
func (l *lifetime) remove(who int) {
	leaving := l.voteOut(who)
	staying := l.members
	for _, i := range staying {
		l.configure(i, func(c *config.Config) {
			c.P2P.Peers = slices.DeleteFunc(c.P2P.Peers, func(peer string) bool { return strings.HasPrefix(peer, leaving.NodeID) })
		})
	}
	if len(staying) == 1 {
		l.Stop(staying[0])
		l.Start(staying[0])
		l.waitVoting(staying[0])
	}
}

// voteOut removes a member by vote, stops its validator, and returns the status that it had before.
func (l *lifetime) voteOut(who int) wire.Status {
	staying, leaving := allBut(l.members, who), l.WaitHeight(who, 0)
	listing := func() *wire.Validator { return l.validatorSet(staying[0])[string(leaving.ValidatorAddress)] }
	l.waitVoting(staying...)
	l.WaitHeight(staying[0], leaving.Height)
	l.mustBeExecuted(l.decide(staying[0], "--remove", listing().Member.String()))
	l.await("the removed member is no longer a validator", func() error {
		if v := listing(); v != nil {
			return fmt.Errorf("its power is %d", v.Power)
		}
		return nil
	})
	l.Stop(who)
	l.members = staying
	return leaving
}

// rotate follows "Rotating a consensus key" in docs/operate/keys.md.
func (l *lifetime) rotate(who int) {
	next, proof := l.Home(who)+"-next", filepath.Join(l.dir, "proof.json")
	l.waitVoting(l.members...)
	l.tally(0, "init", "--home", string(next))
	write(l.t, proof, l.tally(0, "signer", "prove", "--home", string(next)))
	l.transact(who, "member", "rotate-key", "--proof", proof)
	key, err := nodehome.ReadValidatorKey(next)
	l.must(err)
	l.await("the new key is a validator's", func() error {
		if l.validatorSet(who)[string(key.Address)] == nil {
			return errors.New("it is not listed")
		}
		return nil
	})
	l.Stop(who)
	l.checkProgress()
	l.must(os.Rename(next.ValidatorKeyFile(), l.Home(who).ValidatorKeyFile()))
	l.Start(who)
	l.waitVoting(who)
}

// replaceBinary follows "Installing a release" in docs/operate/restart-and-upgrade.md, exchanging tally and tally-node. TestMixedReleasesRunInOneNetwork in
// test/compat covers earlier releases.
func (l *lifetime) replaceBinary(who int) {
	l.addBackup(who)
	l.stopNode(who)
	binary := Build(l.t)
	if l.validators[who].program[0] == binary {
		binary = BuildNode(l.t)
	}
	l.Replace(who, binary, "start")
	l.Start(who)
	l.waitVoting(who)
}

// scheduleUpgrade follows "Protocol upgrades" in docs/network/protocol-upgrades.md. It does not wait for the upgrade to take effect. If the
// chain reaches the upgrade height before the vote ends, it proposes a later height.
func (l *lifetime) scheduleUpgrade(who int, notice uint64) {
	for ; ; notice *= 2 {
		l.upgradeAt = l.Height() + notice
		p := l.decide(who, "--schedule-upgrade", fmt.Sprintf("%d@%d:next", ledger.Protocol, l.upgradeAt), "--upgrade-notice", "0")
		if tooLate := p.Status == "failed" && l.Height()+2 > l.upgradeAt; !tooLate {
			l.mustBeExecuted(p)
			return
		}
	}
}

// prune follows "Pruning" in docs/operate/pruning.md.
func (l *lifetime) prune(who int) {
	l.configure(who, func(c *config.Config) { c.Storage.Keep = retainedBlocks + " blocks" })
	l.stopNode(who)
	l.Start(who)
	l.waitVoting(who)
	l.await("the first block is pruned", func() error {
		if s := l.WaitHeight(who, 0); s.EarliestHeight <= 1 {
			return fmt.Errorf("the node has all %d blocks", s.Height)
		}
		return nil
	})
}

// addBackup follows "Creating a backup" in docs/operate/backups.md, with a new directory.
func (l *lifetime) addBackup(who int) {
	dir := fmt.Sprintf("%s-backup%d", l.Home(who), len(l.backups[who]))
	l.run(who, "backup", dir)
	l.backups[who] = append(l.backups[who], dir)
}
