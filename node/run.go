package node

import (
	"context"
	"errors"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
)

// StopWithin is how long Run gives a node to stop. Tests lengthen it for slow machines.
var StopWithin = 5 * time.Second

// Run runs a node until it fails or ctx ends, and then stops it. The end of ctx is not an error.
func Run(ctx context.Context, c config.Config, home string, o Options) error {
	opening := limitOpeningHeap(home)
	if !opening {
		go TuneHeap(ctx, heapHeadroom)
	}
	n, err := newUnlessCancelled(ctx, c, home, o)
	if n == nil {
		return err
	}
	if opening {
		go func() {
			if n.backend.WaitHeight(ctx, 1) == nil {
				TuneHeap(ctx, heapHeadroom)
			}
		}()
	}
	err = n.Start(ctx)
	if err == nil {
		select {
		case <-ctx.Done():
			n.log.Info("stopping")
		case <-n.failed:
			err = n.failure
		}
	}
	if ctx.Err() != nil {
		err = nil
	}
	deadline, cancel := awake.WithTimeout(context.WithoutCancel(ctx), StopWithin)
	defer cancel()
	return errors.Join(n.Stop(deadline), err) // err comes last, so that the output ends with the cause
}

// newUnlessCancelled calls New, which cannot be interrupted. If ctx ends first, newUnlessCancelled returns no
// node, after waiting up to StopWithin for New to finish and the new node to stop. No data is lost if the
// process exits during New or Stop.
func newUnlessCancelled(ctx context.Context, c config.Config, home string, o Options) (*Node, error) {
	var n *Node
	var err error
	opened := make(chan struct{})
	go func() {
		defer close(opened)
		n, err = New(c, home, o)
	}()
	select {
	case <-opened:
		return n, err
	case <-ctx.Done():
	}
	deadline, cancel := awake.WithTimeout(context.WithoutCancel(ctx), StopWithin)
	defer cancel()
	select {
	case <-opened:
	case <-deadline.Done():
		return nil, nil
	}
	if n == nil {
		return nil, err
	}
	return nil, n.Stop(deadline)
}
