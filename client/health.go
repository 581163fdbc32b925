package client

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/wire"
)

// statusLifetime is how long calls share a node's status. Tests change it.
var statusLifetime = time.Second

// fallbackWait is how long a read waits for a node's status if a node that is behind can serve the read instead.
const fallbackWait = 2 * time.Second

// statusProbe is one call of ledger_status, whose result several calls share.
type statusProbe struct {
	started time.Time
	done    chan struct{} // closed once the fields below are set
	ended   time.Time
	status  wire.Status
	err     error
}

// finished returns a probe for a status that has just been read.
func finished(status wire.Status) *statusProbe {
	p := &statusProbe{started: time.Now(), done: make(chan struct{}), ended: time.Now(), status: status}
	close(p.done)
	return p
}

func isBehind(s *wire.Status) bool { return s.CatchingUp || s.Halted != "" }

// current reports whether the probe is still running, or has recently found the node healthy. Other results are not
// reused, so that a node serves calls as soon as it recovers.
func (p *statusProbe) current() bool {
	select {
	case <-p.done:
		return p.err == nil && !isBehind(&p.status) && time.Since(p.ended) < statusLifetime
	default:
		return true
	}
}

// probe returns the node's current probe, and starts one if necessary. The probe outlives ctx, because it is shared.
func (c *Client) probe(ctx context.Context, at int) *statusProbe {
	n := c.nodes[at]
	for {
		last := n.probe.Load()
		if last != nil && last.current() {
			return last
		}
		p := &statusProbe{started: time.Now(), done: make(chan struct{})}
		if n.probe.CompareAndSwap(last, p) {
			go func() {
				defer close(p.done)
				p.err = c.At(at).read(context.WithoutCancel(ctx), &p.status, "ledger_status")
				p.ended = time.Now()
			}()
			return p
		}
	}
}

// wait returns the probe's result, which the caller must not modify.
func (p *statusProbe) wait(ctx context.Context, url string) (*wire.Status, error) {
	select {
	case <-p.done:
	case <-ctx.Done():
		return nil, asError(ctx, url, ctx.Err())
	}
	if p.err != nil {
		own := *asError(ctx, url, p.err)
		return nil, &own
	}
	return &p.status, nil
}

// checkHealth reports whether a node says that it is behind. It returns an error only if the node does not respond.
// With a fallback, it waits only briefly.
func (c *Client) checkHealth(ctx context.Context, at int, fallback bool) (behind bool, err error) {
	p, within := c.probe(ctx, at), ctx
	if fallback {
		var cancel context.CancelFunc
		within, cancel = awake.WithTimeout(ctx, max(fallbackWait-time.Since(p.started), time.Millisecond))
		defer cancel()
	}
	status, err := p.wait(within, c.nodes[at].url)
	if err == nil {
		return isBehind(status), nil
	}
	if name := asError(ctx, "", err).Name; name != NameUnreachable && name != NameTimeout {
		return false, nil // the read may still succeed
	}
	return false, err
}

// Behind reports whether the node that serves reads said that it was catching up or halted when the client last asked it. Reads
// use such a node only if no other answers, and their results may be out of date. Behind makes no call.
func (c *Client) Behind() bool {
	p := c.nodes[c.current.Load()].probe.Load()
	if p == nil {
		return false
	}
	select {
	case <-p.done:
		return p.err == nil && isBehind(&p.status)
	default:
		return false
	}
}
