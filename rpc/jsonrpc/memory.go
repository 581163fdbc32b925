package jsonrpc

import (
	"context"
	"errors"

	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Each message has a reservation in Options.Memory. It covers the work of the call that is running, and the results
// until the client has read them or the write has timed out.
const (
	// alwaysSentBytes is the size up to which a result needs no reservation. It is large enough for
	// the results that wallets depend on: balances, headers, hashes and single-transfer receipts.
	alwaysSentBytes = 4 << 10
	// paramFactor is the memory that a read needs for each byte of its parameters, as when it simulates a transaction.
	paramFactor = 16
	// maxParamBytes is the size of the largest transaction in JSON. Longer lists are cut before they are decoded.
	maxParamBytes = 2 << 20
	// eventJSONBytes is the memory for encoding and sending one event of a receipt.
	eventJSONBytes = 1 << 10
)

// Memory returns the call's reservation. If a method that only reads returns a *budget.FullError, the server waits
// for the memory and calls its handler again.
func (req *Request) Memory() *budget.Reservation { return &req.message.memory }

// Retry runs a read, and repeats it if it had to wait for memory. It is for a method that submits a transaction, whose
// handler the server never repeats.
func (req *Request) Retry(ctx context.Context, read func() error) error {
	return req.server.retry(ctx, req.message, read)
}

// retry implements Request.Retry. Once a call's wait has timed out, the other calls of its batch do not wait.
func (s *Server) retry(ctx context.Context, m *message, work func() error) error {
	if m.starved {
		return work()
	}
	err := m.memory.Do(ctx, s.options.Timeouts.Memory, work)
	if err != nil {
		_, m.starved = errors.AsType[*budget.FullError](err)
	}
	return err
}

// fitReceipt reserves the memory for encoding a receipt. Calls that have waited for one receipt share its decoded form, and
// so have reserved nothing yet.
func (s *Server) fitReceipt(ctx context.Context, m *message, value any) error {
	receipt, ok := value.(*wire.Receipt)
	if !ok || receipt == nil {
		return nil
	}
	return s.retry(ctx, m, func() error { return m.memory.Fit(eventJSONBytes * len(receipt.Events)) })
}

// keepResult reduces a call's reservation to its result, unless too many results are unread.
func (m *message) keepResult(bytes int) *Error {
	if bytes <= alwaysSentBytes {
		bytes = 0
	}
	if err := m.memory.Keep(bytes); err != nil {
		return KindBusy.With("%s", err)
	}
	return nil
}

// release frees the memory of a message and its results.
func (m *message) release() {
	m.received.release()
	m.memory.Release()
}
