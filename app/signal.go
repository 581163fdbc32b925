package app

// Signal keeps CometBFT producing blocks while transactions are pending. CometBFT
// produces blocks as long as its own mempool is not empty, and that mempool contains at
// most one entry, Token. The methods must not block.
type Signal interface {
	// Raise reports that transactions are pending. The implementation must offer Token
	// to CometBFT's mempool from another goroutine, because a commit may hold the
	// mempool's lock.
	Raise()
	// Lower reports that no transactions are pending. The implementation must remove
	// Token from CometBFT's mempool. Lower is called during Commit, while CometBFT
	// holds the mempool's lock.
	Lower()
}

// SetSignal connects the application to CometBFT's mempool. It must be called before
// any transaction is admitted.
func (a *Application) SetSignal(s Signal) { a.signal.Store(&s) }

func (a *Application) raise() {
	if s := a.signal.Load(); s != nil {
		(*s).Raise()
	}
}

// lower lets CometBFT idle if no transactions are pending. A transaction that arrives
// concurrently raises the signal again, and CheckTx then waits for the commit to
// finish.
func (a *Application) lower() {
	if s := a.signal.Load(); s != nil && a.pending.len() == 0 {
		(*s).Lower()
	}
}
