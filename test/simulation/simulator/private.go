//go:build long

package main

import (
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	_ "unsafe" // for go:linkname

	"github.com/cometbft/cometbft/libs/autofile"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// This file holds all access to the internals of Go's runtime, CometBFT and the node. None of their code is patched.

// The linker accepts these references only with -checklinkname=0. Both arrays are longer in the runtime.
var (
	//go:linkname waitReasonIsIdle runtime.isIdleInSynctest
	waitReasonIsIdle [32]bool
	//go:linkname waitReasonNames runtime.waitReasonStrings
	waitReasonNames [32]string
)

// prepareRuntime must be called before virtual time starts.
func prepareRuntime() {
	// Time must pass while a goroutine waits for a mutex, because a proposer sleeps while it holds the consensus lock.
	for _, name := range []string{"sync.Mutex.Lock", "sync.RWMutex.RLock", "sync.RWMutex.Lock"} {
		reason := slices.Index(waitReasonNames[:], name)
		if reason < 0 {
			panic("this version of Go has no wait reason " + name)
		}
		waitReasonIsIdle[reason] = true
	}
	// The WAL subscribes to SIGHUP. The first subscription starts a goroutine that would never count as blocked.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
}

// field returns a settable field, given the names that lead to it from a pointer. It panics if a name has changed.
func field(owner any, path ...string) reflect.Value {
	v := reflect.ValueOf(owner)
	for _, name := range path {
		if v = reflect.Indirect(v).FieldByName(name); !v.IsValid() {
			panic(fmt.Sprintf("%T has no field %s", owner, strings.Join(path, ".")))
		}
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

func fieldAs[T any](owner any, path ...string) T { return field(owner, path...).Interface().(T) }

// attach connects a node that has not started to the simulator. The node then opens no socket, because a goroutine that
// waits for a socket stops virtual time.
func (p *process) attach() {
	p.engine = fieldAs[*comet.Engine](p.node, "engine")
	p.paused = fieldAs[*validator.Validator](p.node, "validator").Paused
	p.signer = fieldAs[*signer.Signer](p.node, "validator", "signer")
	p.key = fieldAs[types.PrivValidator](p.engine.Consensus, "privValidator")

	sw := p.engine.Switch()
	p.reactors = fieldAs[map[byte]p2p.Reactor](sw, "reactorsByCh")
	p.messageTypes = fieldAs[map[byte]proto.Message](sw, "msgTypeByChID")
	replacement := reflect.ValueOf(newTransport(p2p.Transport.Accept, p.accepted))
	field(sw, "transport").Set(replacement)
	field(p.engine, "node", "transport").Set(replacement)

	field(p.node, "api", "o", "Config", "RPC", "Listen").SetString("")
	// The node runs without its control socket if it cannot clear the socket's path.
	socket := control.SocketFile(p.home.DataDir())
	check(os.RemoveAll(socket))
	check(os.MkdirAll(filepath.Join(socket, "occupied"), 0o700))
}

// replaying reports whether consensus is restoring its state. Only the consensus goroutine may call it.
func (p *process) replaying() bool { return fieldAs[bool](p.engine.Consensus, "replayMode") }

// discardEvidence keeps the node from reporting conflicting votes, so that faulty members keep their voting power.
func (p *process) discardEvidence() {
	field(p.engine.Consensus, "evpool").Set(reflect.ValueOf(noEvidence{}))
}

type noEvidence struct{}

// ReportConflictingVotes implements the evidence pool of consensus.
func (noEvidence) ReportConflictingVotes(_, _ *types.Vote) {}

// walFiles returns the files of the WAL. Consensus must have started, and a wrapper of its WAL must embed consensus.WAL.
func (p *process) walFiles() *autofile.Group {
	for log := field(p.engine.Consensus, "wal"); ; log = reflect.Indirect(log.Elem()).FieldByName("WAL") {
		if base, ok := log.Interface().(interface{ Group() *autofile.Group }); ok {
			return base.Group()
		}
	}
}

// transport implements p2p.Transport. C is CometBFT's peerConfig, which can only be named through type inference.
type transport[C any] struct{ accepted <-chan p2p.Peer }

func newTransport[C any](_ func(p2p.Transport, C) (p2p.Peer, error), accepted <-chan p2p.Peer) transport[C] {
	return transport[C]{accepted}
}

func (transport[C]) NetAddress() p2p.NetAddress { return p2p.NetAddress{} }
func (transport[C]) Cleanup(p2p.Peer)           {}

// Dial fails, because the director makes all connections.
func (transport[C]) Dial(p2p.NetAddress, C) (p2p.Peer, error) { return nil, net.ErrClosed }

func (t transport[C]) Accept(C) (p2p.Peer, error) {
	if peer, open := <-t.accepted; open {
		return peer, nil
	}
	return nil, p2p.ErrTransportClosed{}
}
