//go:build long

package main

import (
	"bytes"
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/test/simulation/report"
)

// member is a validator across its restarts. The adversary acts for faulty members, which run no node unless they are twins.
type member struct {
	name   string
	honest bool
	id     p2p.ID
	key    privval.FilePVKey
	admin  *crypto.PrivateKey
	config config.Config
	home   nodehome.Dir
	remote *remoteSigner // nil if the node has the key

	process  *process           // nil while the node is down
	stayDown bool               // otherwise a stopped node starts at the next tick
	side     int                // of a partition; nodes connect only within a side
	observed cstypes.RoundState // as of the last tick at which consensus was running
	checked  int64              // the last block that the checker has seen
}

// process is one run of a node.
type process struct {
	observers
	name     string
	home     nodehome.Dir
	node     *node.Node
	accepted chan p2p.Peer

	// attach sets these fields.
	engine       *comet.Engine
	paused       func() string
	signer       *signer.Signer
	key          types.PrivValidator
	reactors     map[byte]p2p.Reactor
	messageTypes map[byte]proto.Message

	inConsensus bool
	nextReview  time.Time
	proposals   atomic.Int64         // signed since the liveness check last reset the number
	trap        atomic.Pointer[trap] // set by the director
	sprung      atomic.Pointer[trap] // set by the signer
	killed      atomic.Bool          // the process no longer has any effect
	stopping    chan struct{}        // closed once a killed process's files have been copied, or a clean stop begins
}

// state returns the member's round state, or nil if its consensus is not running.
func (m *member) state() *cstypes.RoundState {
	if m.process == nil || !m.process.inConsensus {
		return nil
	}
	return &m.observed
}

func (w *world) start(m *member) {
	w.log.note(m.name, "STARTS")
	p := &process{observers: w.observers, name: m.name, home: m.home, accepted: make(chan p2p.Peer), stopping: make(chan struct{})}
	var err error
	p.node, err = node.New(m.config, string(m.home), node.Options{Logger: p.logger()})
	w.require(m, "open", err)
	p.attach()
	if m.remote != nil {
		p.signer.Remote = remoteClient{m.remote, p}
	}
	if m.honest {
		p.engine.Consensus.SetPrivValidator(checkedSigner{p})
	} else { // a twin signs whatever its consensus asks for
		p.engine.Consensus.SetPrivValidator(types.NewMockPVWithParams(m.key.PrivKey, false, false))
	}
	if !w.profile.punishes {
		p.discardEvidence()
	}
	w.require(m, "start", p.node.Start(context.Background()))
	m.process = p
}

func (w *world) require(m *member, action string, err error) {
	if err != nil {
		w.log.fail(report.Failf(report.Crash, "%s cannot %s: %v", m.name, action, err))
		w.finishIfFailed()
	}
}

// stop ends a member's process, if it has one. A killed node continues from a copy of its files as they are now, so it loses
// what it has buffered, as after SIGKILL.
func (w *world) stop(m *member, kill bool) {
	p := m.process
	if p == nil {
		return
	}
	synctest.Wait()
	p.trap.Store(nil)
	how := "stopped"
	if kill = kill || p.killed.Load(); kill {
		p.killed.Store(true)
		how, m.home = "killed", w.copyHome(m.home)
	}
	if t := p.sprung.Load(); t != nil {
		how += " " + t.String()
	}
	w.log.note(m.name, "IS %s", strings.ToUpper(how))
	if m.honest {
		w.log.count("nodes " + how)
	}
	m.process = nil
	close(p.stopping)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	w.require(m, "stop", p.node.Stop(ctx))
	close(p.accepted)
	if kill {
		check(os.RemoveAll(string(p.home)))
	}
}

// supervise starts and stops a member's node.
func (w *world) supervise(m *member) {
	p := m.process
	if p == nil {
		if !m.stayDown {
			w.start(m)
		}
		return
	}
	select {
	case <-p.node.Failed():
		if m.honest {
			w.require(m, "continue", p.node.Wait())
		}
		m.stayDown = true // a twin may stop when it notices the other
		w.stop(m, false)
	default:
		if p.sprung.Load() != nil {
			w.stop(m, w.chance(60))
		}
	}
}

// observe copies and checks a node's state. It does not take the consensus lock, which a sleeping goroutine may hold.
func (w *world) observe(m *member) {
	p := m.process
	if p == nil || p.killed.Load() || p.engine.Syncing() {
		return
	}
	rs := &p.engine.Consensus.RoundState
	if !p.inConsensus || positionOf(rs) != positionOf(&m.observed) || rs.Step != m.observed.Step {
		w.lastMove = time.Now()
		w.log.note(m.name, "is in %s %s, locked in round %d", positionOf(rs), rs.Step, rs.LockedRound)
	}
	p.inConsensus, m.observed = true, *rs
	if !m.honest {
		return
	}
	w.checkBlocks(m)
	if time.Now().Before(p.nextReview) {
		return
	}
	p.nextReview = time.Now().Add(time.Second / 2)
	// No honest validator loses a file other than old parts of its WAL, so none has a reason to pause.
	if reason := p.paused(); reason != "" && !p.excusesPause() {
		w.log.fail(report.Failf(report.Pause, "%s: %s", m.name, reason))
	}
	if w.tinyWAL {
		p.limitWAL()
	}
}

func (w *world) checkBlocks(m *member) {
	for chain := m.process.engine.Chain; m.checked < chain.Height(); {
		m.checked++
		meta := chain.LoadBlockMeta(m.checked)
		block := valueOf(meta.BlockID.ToProto())
		w.log.note(m.name, "has committed %s at height %d", block, m.checked)
		w.log.fail(w.checker.Committed(m.name, m.checked, block))
		if m != w.honest[0] {
			continue
		}
		w.log.count("blocks")
		if block.Parts > 1 {
			w.log.count("blocks of several parts")
		}
		if !bytes.Equal(meta.Header.ValidatorsHash, meta.Header.NextValidatorsHash) {
			w.log.count("changes of the validator set")
		}
	}
}
