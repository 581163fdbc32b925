package byzantine

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto"

	"github.com/tallystick/tallystick/node/peers/headers"
)

// Action is a way to interfere with a message.
type Action string

// The actions that apply to every kind of message.
const (
	Mutate   Action = "mutate"
	Pad      Action = "pad"
	Replay   Action = "replay"
	Reorder  Action = "reorder"
	Withhold Action = "withhold"
)

// Actions lists the actions that apply to every kind of message.
var Actions = []Action{Withhold, Reorder, Replay, Mutate, Pad}

// subtleActions is the number of Actions that do not alter a message.
const subtleActions = 3

// Kind identifies a type of message. On every channel, the first byte is a type code or the tag of a protobuf field.
type Kind struct{ Channel, First byte }

func (k Kind) String() string { return fmt.Sprintf("%#02x/%02x", k.Channel, k.First) }

func (m message) kind() Kind {
	if len(m.data) == 0 {
		return Kind{Channel: m.channel}
	}
	return Kind{m.channel, m.data[0]}
}

// Deed is an action on a kind of message.
type Deed struct {
	Kind   Kind
	Action Action
}

// Member describes the faulty member.
type Member struct {
	ChainID           string
	Key               crypto.PrivKey // its consensus key
	Power, TotalPower int64
	// Equivocates allows conflicting votes, for which the member soon loses its voting power.
	Equivocates bool
	// OnlyAlters, if set, replaces all other interference. It returns a changed copy of each block that the member proposes.
	OnlyAlters func(encoded []byte) []byte
}

const (
	// keptMessages is the number of messages of each kind that are kept for replays.
	keptMessages = 16
	// injectEvery is the mean interval between the messages that the attack adds to a connection.
	injectEvery = 60 * time.Millisecond
	// maxSubtleTime is the longest time for which the attack avoids being disconnected, so that it also reaches consensus.
	maxSubtleTime = 4 * time.Second
	maxDelay      = 600 * time.Millisecond
)

// Attack makes an unmodified node faulty, by interfering with its connections. Its choices are seeded.
type Attack struct {
	member Member

	mu     sync.Mutex // guards the fields below
	random *rand.Rand
	active bool
	seen   map[Kind][]message // the latest messages, in both directions
	deeds  map[Deed]int
	floods []flood // those that have not run
	forgery
}

// NewAttack returns an attack that only observes until it is started.
func NewAttack(m Member, seed uint64) *Attack {
	a := &Attack{member: m, random: rand.New(rand.NewPCG(seed, 0)), seen: map[Kind][]message{}, deeds: map[Deed]int{}, forgery: newForgery()}
	a.keep(headerRequest)
	return a
}

// headerRequest is sent only by a node that has joined a long chain. The attack therefore sends it to honest nodes, and to
// its own node, whose responses it then interferes with.
var headerRequest = encode(headers.Channel, &headers.Message{Below: 5})

// Start begins the interference, and schedules some floods, each on another connection. It may be called again.
func (a *Attack) Start(floodCount int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.active = true
	for range floodCount {
		a.floods = append(a.floods, pickFrom(a.random, floods))
	}
}

// Deeds returns how often each action has been applied to each kind of message.
func (a *Attack) Deeds() map[Deed]int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.deeds)
}

// learn keeps an honest node's message for replays and forgeries.
func (a *Attack) learn(m message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.observe(m)
	a.keep(m)
}

func (a *Attack) keep(m message) {
	list := append(a.seen[m.kind()], m)
	a.seen[m.kind()] = list[max(0, len(list)-keptMessages):]
}

// interfere passes a message of the faulty node to the honest node, or does something else with it.
func (c *connection) interfere(m message) {
	c.mu.Lock()
	c.observe(m)
	out, forged := c.forge(m)
	var action Action
	if !forged {
		c.keep(m)
		if c.active && c.member.OnlyAlters == nil && c.chooses(m.kind()) {
			action = c.pick()
			out = c.apply(action, m)
		}
	}
	delay := time.Duration(c.random.Int64N(int64(maxDelay)))
	c.mu.Unlock()
	if action == Reorder {
		time.AfterFunc(delay, func() { c.honest.send(m) })
	}
	for _, m := range out {
		c.honest.send(m)
	}
	c.open.Store(true)
}

// chooses reports whether to interfere with a message. It favours the kinds that have had little interference.
func (a *Attack) chooses(k Kind) bool {
	done := 0
	for _, action := range Actions {
		done += a.deeds[Deed{k, action}]
	}
	return a.random.Float64() < max(0.02, 0.5/float64(1+done))
}

func (c *connection) pick() Action {
	if c.crude.Load() {
		return Actions[c.random.IntN(len(Actions))]
	}
	return Actions[c.random.IntN(subtleActions)]
}

// apply returns the messages to send at once in place of m.
func (a *Attack) apply(action Action, m message) []message {
	a.deeds[Deed{m.kind(), action}]++
	switch action {
	case Mutate:
		return []message{a.signAgain(message{m.channel, mutate(a.random, m.data)})}
	case Pad:
		return []message{{m.channel, pad(a.random, m.data)}}
	case Replay:
		return []message{m, pickFrom(a.random, a.seen[m.kind()])}
	}
	return nil
}

// inject adds messages to a connection until it ends.
func (c *connection) inject(ended <-chan struct{}) {
	c.mu.Lock()
	subtle := time.Duration(c.random.Int64N(int64(maxSubtleTime)))
	c.mu.Unlock()
	for tick, flooded := time.Tick(injectEvery), false; c.member.OnlyAlters == nil; {
		select {
		case <-ended:
			return
		case <-tick:
		}
		c.mu.Lock()
		var out []message
		var due []flood
		asks := c.active && c.open.Load() && c.random.IntN(30) == 0
		if c.active && c.open.Load() {
			subtle -= injectEvery
			if subtle <= 0 && len(c.floods) > 0 && !c.crude.Load() && !flooded { // a crude message could end the connection first
				due = c.floods[:1]
				c.floods = c.floods[1:]
				flooded = true
				c.deeds[Deed{Action: Flood}]++
			} else {
				c.crude.Store(subtle <= 0)
				out = c.injection()
			}
		}
		c.mu.Unlock()
		if asks {
			c.own.send(headerRequest)
		}
		for _, f := range due {
			f(c, ended)
		}
		for _, m := range out {
			c.honest.send(m)
		}
	}
}

// injection returns forged evidence, or an earlier message of any kind. That includes the kinds that only honest nodes
// have sent, such as the requests of a node that joins.
func (c *connection) injection() []message {
	if c.random.IntN(10) == 0 {
		return c.alteredEvidence()
	}
	kinds := slices.SortedFunc(maps.Keys(c.seen), func(a, b Kind) int { return int(a.Channel)<<8 + int(a.First) - int(b.Channel)<<8 - int(b.First) })
	m := pickFrom(c.random, c.seen[pickFrom(c.random, kinds)])
	switch {
	case c.crude.Load():
		return c.apply(pickFrom(c.random, Actions[subtleActions-1:]), m)
	case m.channel <= lastConsensusChannel:
		return c.apply(Replay, m)
	}
	return nil
}

func pickFrom[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }
