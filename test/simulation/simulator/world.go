//go:build long

package main

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	cometconfig "github.com/cometbft/cometbft/config"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/test/simulation/checker"
)

// profile is what stays the same during a network's episodes.
type profile struct {
	honest, faulty  int
	defaultTimeouts bool // otherwise they are shorter, which saves polling
	punishes        bool // evidence removes a faulty member's power until the next episode
	hourOutage      bool // the last episode is an outage of an hour
	remoteSigners   bool // the honest members' keys are in remote signers
}

// profileOf spreads the expensive profiles evenly over consecutive seeds.
func profileOf(seed uint64) profile {
	p := profile{honest: 3, faulty: 1, defaultTimeouts: seed%20 == 3, hourOutage: seed%40 == 3, punishes: seed%20 == 4}
	p.remoteSigners = seed%7%2 == 1
	if seed%25 == 2 {
		p.honest, p.faulty = 5, 2
	}
	return p
}

func (p profile) configure(_ int, c *config.Config) {
	const smallest = 1 << 20
	c.State.CacheBytes = smallest
	c.State.BufferBytes = smallest
	c.Admission.SignerCacheBytes = smallest
	c.Explorer.Listen = ""
	c.Metrics.Listen = ""
	c.Snapshot.Interval = 0
	t := &c.Consensus
	t.HeartbeatInterval = time.Second
	if !p.defaultTimeouts {
		t.TimeoutPropose, t.TimeoutProposeDelta = 300*time.Millisecond, 20*time.Millisecond
		t.TimeoutPrevote, t.TimeoutPrevoteDelta = 60*time.Millisecond, 10*time.Millisecond
		t.TimeoutPrecommit, t.TimeoutPrecommitDelta = 60*time.Millisecond, 80*time.Millisecond
	}
	c.Comet = map[string]any{"consensus": map[string]any{"peer_gossip_sleep_duration": (t.TimeoutPropose / 6).String()}}
}

// observers are shared by the director and the nodes' goroutines, and are safe for concurrent use.
type observers struct {
	log     *journal
	checker *checker.Checker
	censor  *censor
	roster  roster
}

// world is a simulated network.
type world struct {
	observers
	dice
	profile  profile
	dir      string
	chainID  string
	timeouts *cometconfig.ConsensusConfig
	accounts []*crypto.PrivateKey

	honest, faulty []*member
	twins          []*member // empty, or two nodes that replace the first faulty member
	links          map[[2]*member]*link
	cut            map[[2]*member]bool // pairs that cannot connect, with the same keys as links
	adversary      *adversary          // nil while the faulty members are silent
	tinyWAL        bool
	distant        *member   // its new links are slow; usually nil
	lastMove       time.Time // when an honest validator last changed its step
}

// run does not return.
func run(o options, log *journal) {
	w := newWorld(o, log)
	w.addRemoteSigners()
	w.heal()
	for episode := 1; episode <= o.episodes; episode++ {
		s := w.chooseScenario(o.scenario)
		if w.profile.hourOutage && episode == o.episodes && o.scenario == "" {
			s = w.chooseScenario(hourOutage)
		}
		if o.seed%farBehindEvery == 1 && episode == o.episodes/2 && o.scenario == "" {
			s = w.chooseScenario(farBehind)
		}
		log.beginEpisode()
		log.note("", "EPISODE %d: %s; network %+v; powers %v", episode, s.name, w.profile, w.roster.powers(w.leader().Validators))
		log.count("episodes: " + s.name)
		log.count(fmt.Sprintf("episodes with %d validators", len(w.roster)))
		if powers := w.leader().Validators.Validators; powers[0].VotingPower != powers[len(powers)-1].VotingPower { // sorted by power
			log.count("episodes with unequal powers")
		}
		w.tinyWAL = w.chance(25)
		w.submitWorkload()
		w.disturbSigners()
		s.run(w)
		w.heal()
	}
	log.finish()
}

func newWorld(o options, log *journal) *world {
	w := &world{
		observers: observers{log, checker.New(), &censor{}, roster{}}, dice: dice{rand.New(rand.NewPCG(o.seed, 0))},
		profile: profileOf(o.seed), dir: o.dir, links: map[[2]*member]*link{}, accounts: layout.DeriveKeys(0, 3),
		cut: map[[2]*member]bool{},
	}
	network := layout.Network{
		Validators: w.profile.honest + w.profile.faulty, Protocol: ledger.Protocol, Dir: filepath.Join(o.dir, "founders"),
		BasePort: layout.DefaultBasePort, Configure: w.profile.configure,
	}
	files := must(layout.Open(&network))
	for i, admin := range layout.DeriveKeys(layout.FirstAdmin, network.Validators) {
		m := &member{
			name: string(rune('A' + i)), id: p2p.ID(files.Identities[i].NodeID), admin: admin, home: files.Home(i),
			key: privval.LoadFilePVEmptyState(files.Home(i).ValidatorKeyFile(), "").Key, config: network.Configuration(i, files.Identities),
		}
		if m.honest = i < w.profile.honest; m.honest {
			w.honest = append(w.honest, m)
		} else {
			m.name = string(rune('X' + len(w.faulty)))
			w.faulty = append(w.faulty, m)
		}
		w.roster[string(m.key.Address)] = m.name
	}
	w.chainID = must(types.GenesisDocFromFile(files.Home(0).GenesisFile())).ChainID
	w.timeouts = must(comet.Config(w.honest[0].config, files.Home(0), slog.Default())).Consensus
	return w
}

// tick lets the nodes run briefly, and then acts on their state.
func (w *world) tick() {
	time.Sleep(w.timeouts.TimeoutPropose / 10)
	synctest.Wait()
	nodes := slices.Concat(w.honest, w.twins)
	for _, m := range nodes {
		w.observe(m)
	}
	w.finishIfFailed()
	for _, m := range nodes {
		w.supervise(m)
	}
	w.maintainLinks()
	if w.adversary != nil {
		w.adversary.act()
	}
}

func (w *world) finishIfFailed() {
	if w.log.failed() {
		w.noteStates()
		w.log.finish()
	}
}

// await runs the network until a condition holds, and returns false if the limit passes first.
func (w *world) await(limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); !condition(); w.tick() {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func (w *world) runFor(d time.Duration) { w.await(d, func() bool { return false }) }

// roundTime returns the sum of a round's timeouts.
func (w *world) roundTime(round int32) time.Duration {
	return w.timeouts.Propose(round) + w.timeouts.Prevote(round) + w.timeouts.Precommit(round)
}

// position is a round of a height.
type position struct {
	height int64
	round  int32
}

func positionOf(rs *cstypes.RoundState) position { return position{rs.Height, rs.Round} }

func (p position) before(q position) bool {
	return p.height < q.height || p.height == q.height && p.round < q.round
}
func (p position) plus(rounds int) position { return position{p.height, p.round + int32(rounds)} }
func (p position) String() string           { return fmt.Sprintf("%d/%d", p.height, p.round) }

// leader returns the last observed state of the most advanced honest validator, which may be down.
func (w *world) leader() *cstypes.RoundState {
	best := &w.honest[0].observed
	for _, m := range w.honest {
		if positionOf(best).before(positionOf(&m.observed)) {
			best = &m.observed
		}
	}
	return best
}

// dice makes the director's random choices.
type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool                { return d.IntN(100) < percent }
func (d dice) upTo(limit time.Duration) time.Duration { return time.Duration(d.Int64N(int64(limit))) }

func oneOf[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }
