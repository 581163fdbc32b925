package sweep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// Route is a way of delivering cases.
type Route int

const (
	// Turn cases go to every validator, one in each of the member's turns.
	Turn Route = iota
	// Peer cases go to one validator each, on separate connections, during the member's turn.
	Peer
	// Syncing, Backfilling and Joining cases answer a node that fetches blocks, old headers or a snapshot.
	Syncing
	Backfilling
	Joining
)

// BatchSize returns the number of cases that can be delivered together.
func (r Route) BatchSize() int {
	if r == Turn || r == Joining {
		return 1
	}
	return ledger.MaxNodes - 1
}

// errMissed means that a case has not reached the node in the intended state, and must be repeated.
var errMissed = errors.New("the delivery came too late")

// delivery is one attempt to deliver a case.
type delivery struct {
	*Member
	Case
	ctx        context.Context
	target     string // the address of the first link's node
	links      []*link
	reported   int64       // the height that the node reported when it was dialled
	answered   atomic.Bool // the case has answered its request, so later requests are declined
	outOfRange bool
	err        error
}

// Deliver delivers a batch of cases of one route, and repeats those that it cannot show to have arrived in time. After each
// attempt, it calls `check` while the cases' connections are still open.
func (m *Member) Deliver(ctx context.Context, batch []Case, check func() error) error {
	for len(batch) > 0 {
		var all []*delivery
		for _, c := range batch {
			all = append(all, &delivery{Member: m, Case: c, ctx: ctx})
		}
		deliver := m.toValidators
		if batch[0].Route() >= Syncing {
			deliver = m.toNewcomer
		}
		err := deliver(ctx, all, check)
		batch = nil
		for _, d := range all {
			d.close()
			if errors.Is(d.err, errMissed) || d.err == nil && d.IsControl() && d.subject.commits && m.Committed[d.Name] == 0 {
				batch = append(batch, d.Case)
			} else if d.err != nil && err == nil {
				err = fmt.Errorf("deliver %s: %w", d.Name, d.err)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Member) toValidators(ctx context.Context, all []*delivery, check func() error) error {
	if d := all[0]; d.subject.redundant != nil && d.subject.redundant(d) {
		m.Filtered++
		return nil
	}
	alone := all[0].Route() == Turn
	for i, d := range all {
		targets := m.Validators
		if !alone {
			targets = targets[i%len(targets):][:1]
		}
		if err := d.open(targets...); err != nil {
			return err
		}
	}
	// The chain pauses between turns, which leaves one block empty: the one whose receipts the member's last commit would prove.
	if alone && strings.Contains(all[0].Name, "LastCommit.Signatures[own]") {
		if err := m.awaitTurn(ctx); err != nil {
			return err
		}
		m.proposeValidBlock()
	}
	if err := m.awaitTurn(ctx); err != nil {
		return err
	}
	runTogether(all)
	if !alone {
		m.proposeValidBlock()
	}
	if err := m.endTurn(ctx); err != nil {
		return err
	}
	if err := check(); err != nil {
		return err
	}
	m.adjustTimeout(slices.ContainsFunc(all, func(d *delivery) bool { return errors.Is(d.err, errMissed) }))
	return nil
}

// adjustTimeout doubles the time for a turn if most turns are missed.
func (m *Member) adjustTimeout(missed bool) {
	const maxMisses = 5
	if !missed {
		m.misses = max(0, m.misses-1)
	} else if m.misses++; m.misses == maxMisses {
		m.misses, m.TimeoutPropose = 0, min(2*m.TimeoutPropose, 30*time.Second)
		m.Restart(m.TimeoutPropose)
	}
}

func runTogether(all []*delivery) {
	var wg sync.WaitGroup
	for _, d := range all {
		wg.Go(func() { d.err = d.run() })
	}
	wg.Wait()
}

// open connects to nodes.
func (d *delivery) open(addresses ...string) error {
	d.target = addresses[0]
	if d.subject.dials {
		return nil
	}
	channels := allChannels
	if d.subject.joining {
		channels = joinChannels
	}
	for _, address := range addresses {
		l, height, err := d.connect(d.ctx, address, d.nextKey, channels, d.handle)
		if err != nil {
			return err
		}
		d.links, d.reported = append(d.links, l), height
	}
	return nil
}

func (d *delivery) handle(l *link, channel byte, data []byte) bool {
	if d.subject.answers && channel == d.subject.channel && !d.answered.Load() {
		return false
	}
	return declineRequests(l, channel, data)
}

func (d *delivery) close() {
	for _, l := range d.links {
		l.close()
	}
}

// run sends the case, and waits until each node has either handled the message or closed the connection over it.
func (d *delivery) run() error {
	if slices.ContainsFunc(d.links, (*link).isClosed) {
		return errMissed
	}
	if err := d.subject.deliver(d); errors.Is(err, errClosed) {
		return errMissed
	} else if err != nil {
		return err
	}
	for _, l := range d.links {
		if err := l.confirm(d.ctx); err != nil && (!errors.Is(err, errClosed) || d.IsControl() && !d.subject.refused) {
			return err
		}
	}
	if (d.Route() == Turn || d.subject.inRound) && time.Now().After(d.deadline.Add(d.transferTime())) {
		return errMissed
	}
	return nil
}

// transferTime extends the deadline for a message of many packets, which a slow machine might never deliver within one turn.
func (d *delivery) transferTime() time.Duration {
	const perPacket = 250 * time.Millisecond
	return time.Duration(d.links[0].written.Load()/packetBytes) * perPacket
}

// changed applies the case to a valid message, and returns it.
func changed[T any](d *delivery, message *T) *T {
	d.outOfRange = d.apply(d.Member, message)
	return message
}

func (d *delivery) send(channel byte, message any) {
	for _, l := range d.links {
		l.send(channel, message)
	}
}

// expect records a structure whose appearance in a block shows that the case was committed.
func (d *delivery) expect(structure any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.traces = append(d.traces, trace{d.Name, marshal(structure), d.outOfRange})
}
