// Package checker checks the signatures of honest validators against Tendermint's safety rules:
//
//  1. A validator signs one value in each step, and signs nothing new for a step that it has passed.
//  2. It precommits a block only after receiving that round's prevotes for the block from a majority, which is more than
//     two thirds of the voting power.
//  3. After precommitting a block, it prevotes only for that block, until it has received a majority of prevotes for one
//     other value. That majority's round must be after the precommit's round, and not after the new prevote's round.
//  4. All validators commit the same block at each height.
//
// The checker shares no code with the node or with CometBFT. It keeps no lock: it remembers every message, also across a
// validator's restarts, and searches that history for each new signature. It does not verify signatures.
package checker

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/tallystick/tallystick/test/simulation/report"
)

// Step is the type of a signed message. Steps are ordered as in a round.
type Step int

// The steps of a round.
const (
	Proposal Step = iota
	Prevote
	Precommit
)

func (s Step) String() string { return [...]string{"proposal", "prevote", "precommit"}[s] }

// Value is a complete block ID. The zero value is nil.
type Value struct {
	Hash, PartsHash string
	Parts           uint32
}

// IsNil reports whether the value names no block.
func (v Value) IsNil() bool { return v == Value{} }

func (v Value) String() string {
	if v.IsNil() {
		return "nil"
	}
	return fmt.Sprintf("%.3x:%.2x", v.Hash, v.PartsHash)
}

// Message is a signed proposal or vote.
type Message struct {
	Signer string
	Height int64
	Round  int32
	Step   Step
	Value  Value
}

func (m Message) String() string {
	return fmt.Sprintf("%s's %s %d/%d for %s", m.Signer, m.Step, m.Height, m.Round, m.Value)
}

func compareSteps(a, b Message) int {
	return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Round, b.Round), cmp.Compare(a.Step, b.Step))
}

// Powers holds the voting power of each validator at one height.
type Powers map[string]int64

// Checker holds the history of one network. It is safe for concurrent use.
type Checker struct {
	mu        sync.Mutex // guards the fields below
	histories map[historyKey]*history
	latest    map[string]Message // by signer
	committed map[int64]Value
}

type historyKey struct {
	validator string
	height    int64
}

// history is what one validator has signed and received at one height.
type history struct {
	signed   []Message // in order, without repeats
	prevotes map[Message]bool
}

// New returns a checker with an empty history.
func New() *Checker {
	return &Checker{histories: map[historyKey]*history{}, latest: map[string]Message{}, committed: map[int64]Value{}}
}

func (c *Checker) history(validator string, height int64) *history {
	key := historyKey{validator, height}
	if c.histories[key] == nil {
		c.histories[key] = &history{prevotes: map[Message]bool{}}
	}
	return c.histories[key]
}

// Received records that a correctly signed message has reached a validator.
func (c *Checker) Received(validator string, m Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.Step == Prevote {
		c.history(validator, m.Height).prevotes[m] = true
	}
}

// Signed records an honest validator's signature. It returns nil if the rules allow that signature.
func (c *Checker) Signed(m Message, powers Powers) *report.Failure {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.history(m.Signer, m.Height)
	for _, earlier := range h.signed {
		if earlier == m {
			return nil
		}
	}
	if latest := c.latest[m.Signer]; compareSteps(m, latest) <= 0 {
		return report.Failf(report.DoubleSign, "%s was signed after %s", m, latest)
	}
	c.latest[m.Signer], h.signed = m, append(h.signed, m)
	switch {
	case m.Step == Prevote:
		failure := h.checkLock(m, powers)
		h.prevotes[m] = true // only now, so that a prevote cannot justify itself
		return failure
	case m.Step == Precommit && !m.Value.IsNil() && !h.hasMajority(m, powers):
		return report.Failf(report.NoMajority, "%s was signed without a majority of prevotes", m)
	}
	return nil
}

func (h *history) checkLock(prevote Message, powers Powers) *report.Failure {
	var lock Message
	for _, m := range h.signed {
		if m.Step == Precommit && !m.Value.IsNil() {
			lock = m
		}
	}
	if lock.Value.IsNil() || lock.Value == prevote.Value {
		return nil
	}
	for m := range h.prevotes {
		if lock.Round < m.Round && m.Round <= prevote.Round && m.Value != lock.Value && h.hasMajority(m, powers) {
			return nil
		}
	}
	return report.Failf(report.Lock, "%s was signed after %s, and no majority has released that lock", prevote, lock)
}

// hasMajority reports whether the prevotes of m's round have a majority for m's value.
func (h *history) hasMajority(m Message, powers Powers) bool {
	var agreed, total int64
	for signer, power := range powers {
		total += power
		if h.prevotes[Message{signer, m.Height, m.Round, Prevote, m.Value}] {
			agreed += power
		}
	}
	return 3*agreed > 2*total
}

// Committed records a block that an honest validator has stored. It returns nil unless the chain has forked.
func (c *Checker) Committed(validator string, height int64, block Value) *report.Failure {
	c.mu.Lock()
	defer c.mu.Unlock()
	if first, known := c.committed[height]; known && first != block {
		return report.Failf(report.Fork, "%s committed %s at height %d, but another validator committed %s", validator, block, height, first)
	}
	c.committed[height] = block
	return nil
}
