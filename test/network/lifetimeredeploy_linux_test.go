//go:build long

package network

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/fork"
)

func (l *lifetime) imageDir(who int) string { return string(l.Home(who)) + "-image" }

// takeImage copies a stopped node's data directory, to simulate a machine image.
func (l *lifetime) takeImage(who int) {
	l.must(os.CopyFS(l.imageDir(who), os.DirFS(l.Home(who).DataDir())))
}

// replaceVolume deletes everything in a stopped node's home directory except its keys, settings and genesis document.
func (l *lifetime) replaceVolume(who int) {
	home := l.Home(who)
	l.keepOnly(string(home), home.KeysDir(), home.ConfigFile(), home.GenesisFile())
}

// whileSilent pauses the peers, calls `start`, and resumes the peers after the delay `late`. If late is 0,
// it only calls `start`.
func (l *lifetime) whileSilent(peers []int, late time.Duration, start func()) {
	if late > 0 {
		l.Pause(peers...)
		defer l.Resume(peers...)
	}
	start()
	time.Sleep(late)
}

// emptyVolumes starts several validators on empty volumes at once, which halts the chain until they resume voting.
func (l *lifetime) emptyVolumes(s step) {
	l.stopRedundant(s.several...)
	others := l.members
	for _, i := range s.several {
		l.replaceVolume(i)
		others = allBut(others, i)
	}
	l.whileSilent(others, s.late, func() {
		for _, i := range s.several {
			l.Start(i)
		}
		for _, i := range s.several {
			l.WaitHeight(i, 0)
		}
	})
	l.waitRecovered(false, s.several...)
}

// redeploy restarts a validator from the machine image that was taken when it was set up. Only a validator that founded
// the network alone can then fork the chain, and it must detect the fork (see "When a validator signs" in docs/reference/validator-signing.md).
func (l *lifetime) redeploy(s step) {
	l.stopRedundant(s.who)
	l.replaceVolume(s.who)
	l.must(os.CopyFS(l.Home(s.who).DataDir(), os.DirFS(l.imageDir(s.who))))
	if l.founders > 1 || s.who != founder {
		l.whileSilent(allBut(l.members, s.who), s.late, func() {
			l.Start(s.who)
			l.WaitHeight(s.who, 0)
		})
		l.waitRecovered(true, s.who)
		return
	}
	forked := l.redeploySoleFounder(s.late)
	if forked {
		l.replaceVolume(founder)
		l.done = append(l.done, detectedFork)
	}
	l.Start(founder)
	l.waitRecovered(!forked, founder)
}

// redeploySoleFounder runs the founding validator on old data until it catches up or detects that it has
// forked. It reports whether the validator forked. The RPC address is changed meanwhile, so that clients get
// no receipts from a fork.
func (l *lifetime) redeploySoleFounder(late time.Duration) (forked bool) {
	address := devnettest.FreeAddress(l.t)
	operator := newClient(address, nil)
	l.configure(founder, func(c *config.Config) { c.RPC.Listen = address })
	defer l.configure(founder, func(c *config.Config) { c.RPC.Listen = l.validators[founder].rpc })
	top, image := l.Height(), l.storedHeight(founder)
	l.whileSilent(allBut(l.members, founder), late, func() {
		// A founder that has rotated its consensus key cannot commit alone, because the old data does
		// not list the new key.
		if l.Start(founder); late == 0 || l.rotated[founder] {
			return
		}
		l.await("the founder has stopped waiting for its late peers", func() error {
			s, err := operator.Status(l.t.Context())
			if err == nil && s.Height < image+2 {
				return fmt.Errorf("it is at block %d", s.Height)
			}
			return err
		})
	})
	l.await("the founder has caught up, or has evidence of its fork", func() error {
		conflicts, err := fork.ReadConflicts(l.Home(founder).ConflictsDir())
		if forked = len(conflicts) > 0; forked {
			return err
		}
		s, err := operator.Status(l.t.Context())
		if err != nil {
			return err
		}
		if l.recordChainOf(allBut(l.members, founder)); s.Height < top || l.hashes[s.Height] != s.BlockHash {
			return fmt.Errorf("its block %d is %s, and the network's is %s", s.Height, s.BlockHash, l.hashes[s.Height])
		}
		return nil
	})
	metrics, err := l.Monitor(founder, "/metrics")
	if alerts := strings.Contains(string(metrics), "\ntallystick_conflicting_history 1"); alerts != forked || forked && late == 0 {
		l.t.Fatalf("with peers late by %s, the founder has forked: %t, and raises the alert: %t (%v)", late, forked, alerts, err)
	}
	l.Stop(founder)
	return forked
}

// replaceNodeKey follows "Replacing a node key" in docs/operate/keys.md.
func (l *lifetime) replaceNodeKey(who int) {
	old, next := l.WaitHeight(who, 0).NodeID, l.Home(who)+"-node"
	l.stopNode(who)
	l.tally(0, "init", "--home", string(next))
	key, err := nodehome.ReadNodeKey(next)
	l.must(errors.Join(err, os.Rename(next.NodeKeyFile(), l.Home(who).NodeKeyFile())))
	name, admin := l.validators[who].name(), strings.Fields(l.tally(0, "key", "list", "--keys", l.Home(who).KeysDir()))[0]
	write(l.t, l.cardFile(who), l.run(who, "member", "card", "--network-id", lifetimeNetwork, "--name", name, "--admin", admin))
	l.Start(who)

	id, inSync := string(key.ID()), who
	for _, inSync = range allBut(l.members, who) {
		l.configure(inSync, func(c *config.Config) {
			at := slices.IndexFunc(c.P2P.Peers, func(peer string) bool { return strings.HasPrefix(peer, old) })
			c.P2P.Peers[at] = strings.Replace(c.P2P.Peers[at], old, id, 1)
		})
		if l.needsEveryVote() {
			l.configure(inSync, func(c *config.Config) { c.P2P.ReplacedNodes = []string{old + "=" + id} })
			l.Stop(inSync)
			l.Start(inSync)
		}
	}
	l.waitVoting(inSync)
	l.transact(who, "member", "nodes", "set", "--accept", "chainHalt", "--rpc", "http://"+l.validators[inSync].rpc, id)
	l.waitVoting(who)
}
