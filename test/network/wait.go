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
	// stallTimeout is how long a wait may make no progress before the test fails. It is generous because the
	// machine may be slow or suspended.
	stallTimeout = 5 * time.Minute
	// pollInterval is how often Until checks its condition.
	pollInterval = 20 * time.Millisecond
)

// Until waits until condition returns nil, and fails the test after stallTimeout. The `what` argument describes
// the condition.
func (n *Network) Until(what string, condition func() error) {
	n.t.Helper()
	n.reach(what, func() (uint64, error) { return 0, condition() })
}

// reach is like Until, but condition also reports its progress, and each increase resets the timeout.
func (n *Network) reach(what string, condition func() (far uint64, err error)) {
	n.t.Helper()
	var farthest uint64
	deadline := time.Now().Add(stallTimeout)
	for {
		far, err := condition()
		if err == nil {
			return
		}
		if far > farthest {
			farthest, deadline = far, time.Now().Add(stallTimeout)
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("no progress for %s while waiting for: %s; last result: %v", stallTimeout, what, err)
		}
		time.Sleep(pollInterval)
	}
}

// Join waits for a group of goroutines. seen describes their progress, for timeout messages.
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

// Monitor requests a monitoring path of validator i, such as /readyz or /metrics. A status other than 200
// is an error. It may be called from any goroutine.
func (n *Network) Monitor(i int, path string) ([]byte, error) {
	v := n.validators[i]
	return v.client.get("http://" + v.metrics + path)
}

// StartAll starts all validators and waits until each has the first block.
func (n *Network) StartAll() {
	n.t.Helper()
	for i := range n.validators {
		n.Start(i)
	}
	for i := range n.validators {
		n.WaitHeight(i, 1)
	}
}

// WaitHeight waits until validator i reaches a height. It fails immediately if the validator exits.
func (n *Network) WaitHeight(i int, height uint64) wire.Status {
	n.t.Helper()
	return n.waitStatus(i, height, fmt.Sprintf("%s is at height %d", n.validators[i].name(), height), func(s wire.Status) error {
		if s.Height < height {
			return fmt.Errorf("it is at %d", s.Height)
		}
		return nil
	})
}

// waitStatus waits until the status of validator i satisfies condition. Each new block up to the given height
// resets the timeout.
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

// mustRun fails the test if validator i has exited during the wait described by what.
func (n *Network) mustRun(i int, what string) {
	n.t.Helper()
	if !n.Running(i) {
		n.t.Fatalf("waiting for: %s; %s exited with code %d", what, n.validators[i].name(), n.validators[i].process.Load().code)
	}
}

// Answers makes calls to the running validator i, and returns the results in order. It retries if the
// validator is unavailable.
func (n *Network) Answers(i int, questions ...Question) (answers []json.RawMessage) {
	n.t.Helper()
	what := n.validators[i].name() + " answers"
	n.Until(what, func() (err error) {
		n.t.Helper()
		n.mustRun(i, what)
		answers, err = n.RPC(i).CallAll(context.Background(), questions)
		if rpcErr, answered := isRPCError(err); answered && rpcErr.Code != wire.CodeUnavailable {
			n.t.Fatalf("%s: %v", n.validators[i].name(), err)
		}
		return err
	})
	return answers
}

// Read makes one call like Answers, and decodes the result.
func (n *Network) Read(i int, result any, q Question) {
	n.t.Helper()
	if raw := n.Answers(i, q)[0]; json.Unmarshal(raw, result) != nil {
		n.t.Fatalf("%s answers %s with %s", n.validators[i].name(), q, raw)
	}
}

// Height returns the greatest height that a running validator reports.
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

// WaitCaughtUp waits until validators have left block sync and passed the network's current height.
func (n *Network) WaitCaughtUp(validators ...int) {
	n.t.Helper()
	for _, i := range validators {
		n.WaitHeight(i, 0) // Height ignores a validator that does not answer yet
	}
	top := n.Height()
	for _, i := range validators {
		n.waitStatus(i, top+1, fmt.Sprintf("%s has caught up and passed height %d", n.validators[i].name(), top), func(s wire.Status) error {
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

// Blocks returns validator i's blocks in the inclusive range [from, to].
func (n *Network) Blocks(i int, from, to uint64) []json.RawMessage {
	n.t.Helper()
	var questions []Question
	for h := from; h <= to; h++ {
		questions = append(questions, Ask("ledger_getBlock", h))
	}
	return n.Answers(i, questions...)
}

// SameChain returns the validators' highest common height. It checks that they have identical blocks up to that
// height, and identical accounts at that height.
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

// sameState compares all load accounts at a height.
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

// isRPCError returns the JSON-RPC error response in err, if there is one.
func isRPCError(err error) (*RPCError, bool) { return errors.AsType[*RPCError](err) }
