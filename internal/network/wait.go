package network

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// patience bounds every wait in which nothing gets on, only to end one that would never
	// end and to say what was seen. It is long because the machine may be slow, or stand
	// still for a while.
	patience = 5 * time.Minute
	// lookAgain is how often Until looks.
	lookAgain = 20 * time.Millisecond
)

// Until waits until condition returns nil, and fails the test if it never does.
// what completes "waited for: ".
func (n *Network) Until(what string, condition func() error) {
	n.t.Helper()
	n.reach(what, func() (uint64, error) { return 0, condition() })
}

// reach is Until for what has a way to go: condition also tells how far it is, and
// patience begins anew with each step.
func (n *Network) reach(what string, condition func() (far uint64, err error)) {
	n.t.Helper()
	var farthest uint64
	deadline := time.Now().Add(patience)
	for {
		far, err := condition()
		if err == nil {
			return
		}
		if far > farthest {
			farthest, deadline = far, time.Now().Add(patience)
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("for %s nothing came nearer to: %s; the last look: %v", patience, what, err)
		}
		time.Sleep(lookAgain)
	}
}

// Join waits until all of a group have ended; seen tells how far they are.
func (n *Network) Join(what string, group *sync.WaitGroup, seen func() string) {
	n.t.Helper()
	ended := make(chan struct{})
	go func() {
		group.Wait()
		close(ended)
	}()
	n.Until(what, func() error {
		select {
		case <-ended:
			return nil
		default:
			return errors.New(seen())
		}
	})
}

// RPC returns a client of validator i. It may be called from any goroutine.
func (n *Network) RPC(i int) *Client { return n.validators[i].client }

// Monitor asks validator i for what its operator watches, as /readyz or /metrics. It
// may be called from any goroutine. An answer that says no is an error.
func (n *Network) Monitor(i int, path string) ([]byte, error) {
	v := n.validators[i]
	return v.client.get("http://" + v.metrics + path)
}

// StartAll starts all validators and waits until all of them answer and the
// first block is there.
func (n *Network) StartAll() {
	n.t.Helper()
	for i := range n.validators {
		n.Start(i)
	}
	for i := range n.validators {
		n.WaitHeight(i, 1)
	}
}

// WaitHeight waits until validator i answers and is at a height, or above. It
// fails at once if the validator has ended.
func (n *Network) WaitHeight(i int, height uint64) wire.Status {
	n.t.Helper()
	return n.waitStatus(i, height, fmt.Sprintf("%s is at height %d", n.validators[i].name(), height), func(s wire.Status) error {
		if s.Height < height {
			return fmt.Errorf("it is at %d", s.Height)
		}
		return nil
	})
}

// waitStatus waits until validator i is in a state that condition accepts, at a height or above.
func (n *Network) waitStatus(i int, height uint64, what string, condition func(wire.Status) error) (status wire.Status) {
	n.t.Helper()
	n.reach(what, func() (uint64, error) {
		n.t.Helper()
		n.mustRun(i, what)
		s, err := n.RPC(i).Status(context.Background())
		if err != nil {
			return 0, err
		}
		status = s
		return min(s.Height, height), condition(s)
	})
	return status
}

// mustRun ends the test if validator i has ended, for which what would wait in vain.
func (n *Network) mustRun(i int, what string) {
	n.t.Helper()
	if !n.Running(i) {
		n.t.Fatalf("waited for: %s; %s has ended, with exit code %d", what, n.validators[i].name(), n.validators[i].process.Load().code)
	}
}

// Answers asks validator i, which must run, and returns the results in the order of
// the questions. It asks again, as a user would, where there was no answer in time.
func (n *Network) Answers(i int, questions ...Question) (answers []json.RawMessage) {
	n.t.Helper()
	what := n.validators[i].name() + " answers"
	n.Until(what, func() (err error) {
		n.t.Helper()
		n.mustRun(i, what)
		answers, err = n.RPC(i).CallAll(context.Background(), questions)
		if no, answered := isRPCError(err); answered && no.Code != wire.CodeUnavailable {
			n.t.Fatalf("%s: %v", n.validators[i].name(), err)
		}
		return err
	})
	return answers
}

// Read asks validator i one question, as Answers does, and decodes the answer.
func (n *Network) Read(i int, result any, q Question) {
	n.t.Helper()
	if raw := n.Answers(i, q)[0]; json.Unmarshal(raw, result) != nil {
		n.t.Fatalf("%s answers %s with %s", n.validators[i].name(), q, raw)
	}
}

// Height is the highest height that a running validator answers for.
func (n *Network) Height() uint64 {
	n.t.Helper()
	var top uint64
	for i := range n.validators {
		if !n.Running(i) {
			continue
		}
		if s, err := n.RPC(i).Status(context.Background()); err == nil {
			top = max(top, s.Height)
		}
	}
	return top
}

// WaitCaughtUp waits until validators are where the network is now, take part
// in consensus, and have the next block too.
func (n *Network) WaitCaughtUp(validators ...int) {
	n.t.Helper()
	for _, i := range validators {
		n.WaitHeight(i, 0) // Height ignores a validator that does not answer yet
	}
	top := n.Height()
	for _, i := range validators {
		n.waitStatus(i, top+1, fmt.Sprintf("%s has caught up with height %d and goes on", n.validators[i].name(), top), func(s wire.Status) error {
			if s.CatchingUp {
				return fmt.Errorf("it is catching up, at height %d", s.Height)
			}
			if s.Height <= top {
				return fmt.Errorf("it is at height %d", s.Height)
			}
			return nil
		})
	}
}

// Blocks returns blocks from to to, both included, as validator i has them.
func (n *Network) Blocks(i int, from, to uint64) []json.RawMessage {
	n.t.Helper()
	var questions []Question
	for h := from; h <= to; h++ {
		questions = append(questions, Ask("ledger_getBlock", h))
	}
	return n.Answers(i, questions...)
}

// SameChain checks that validators answer with the same bytes about every
// block, header and AppHash included, up to the lowest height that all of them
// have, and returns that height. Their states after it agree too.
func (n *Network) SameChain(validators ...int) uint64 {
	n.t.Helper()
	low := n.WaitHeight(validators[0], 1).Height
	for _, i := range validators[1:] {
		low = min(low, n.WaitHeight(i, 1).Height)
	}
	want := n.Blocks(validators[0], 1, low)
	for _, i := range validators[1:] {
		for j, got := range n.Blocks(i, 1, low) {
			if !bytes.Equal(want[j], got) {
				n.t.Fatalf("block %d of %s is\n%s\nbut of %s\n%s", j+1,
					n.validators[validators[0]].name(), want[j], n.validators[i].name(), got)
			}
		}
	}
	n.sameState(validators, low)
	return low
}

// sameState compares the balances of all accounts that make load at a height.
func (n *Network) sameState(validators []int, height uint64) {
	n.t.Helper()
	var questions []Question
	for i := range allAccounts {
		questions = append(questions, Ask("ledger_getAccount", address(i).String(), height))
	}
	var want []byte
	for _, i := range validators {
		var got []byte
		for _, a := range n.Answers(i, questions...) {
			got = append(append(got, a...), '\n')
		}
		if want == nil {
			want = got
		} else if !bytes.Equal(want, got) {
			n.t.Fatalf("at height %d %s has the accounts\n%s\nbut %s\n%s", height,
				n.validators[validators[0]].name(), want, n.validators[i].name(), got)
		}
	}
}

// isRPCError reports whether err is an answer, and with which code.
func isRPCError(err error) (*RPCError, bool) {
	var answer *RPCError
	is := errors.As(err, &answer)
	return answer, is
}
