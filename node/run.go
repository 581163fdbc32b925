package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/config"
)

// StopWithin is how long Run gives a node to stop. Tests lengthen it, for slow machines.
var StopWithin = 5 * time.Second

// leaveWithin is how much of that clients have to take their answers and go.
const leaveWithin = 2500 * time.Millisecond

// Run runs a node until ctx ends, which is no error, or until it must not go
// on, and stops it. It takes at most five seconds to stop.
func Run(ctx context.Context, c config.Config, home string, o Options) error {
	go TuneHeap(ctx, heapHeadroom)
	n, err := newBefore(ctx, c, home, o)
	if n == nil {
		return err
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
	return errors.Join(n.Stop(deadline), err) // the last line of output is the cause
}

// newBefore is New, unless ctx ends first: then New and the stop after it have
// the time that a stop may take, and otherwise are left to the end of the
// process, which loses nothing. There is no node where there is an error, or ctx has ended.
func newBefore(ctx context.Context, c config.Config, home string, o Options) (*Node, error) {
	var n *Node
	var err error
	made := make(chan struct{})
	go func() {
		defer close(made)
		n, err = New(c, home, o)
	}()
	select {
	case <-made:
		return n, err
	case <-ctx.Done():
	}
	deadline, cancel := awake.WithTimeout(context.WithoutCancel(ctx), StopWithin)
	defer cancel()
	select {
	case <-made:
	case <-deadline.Done():
		return nil, nil
	}
	if n == nil {
		return nil, err
	}
	return nil, n.Stop(deadline)
}

// Start listens, and begins to agree with the network. Before the network's
// genesis time it waits for it, or for ctx. When Start errs, only Stop is left
// to be called.
func (n *Node) Start(ctx context.Context) error {
	if err := n.servers.listen(n); err != nil {
		return err
	}
	background, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.spawn(func() {
		if err := errors.Join(n.index.Run(background, n.source()), n.again.close()); err != nil {
			n.fail(err)
		}
	})
	for _, run := range []func(context.Context){
		n.snapshots.Run, n.removeOldBlocks, n.removeSavedResults, n.extendArchive, n.removeOldLogs, n.takeArchiveOrders, n.serveCheckpoints,
		n.watchClocks, n.watchPeers, n.watchSyncStatus, n.watchDisk, n.signal.run, n.watchVotes, n.reloadWhenAsked, n.pushVotes,
		n.watchSigning,
	} {
		n.spawn(func() { run(background) })
	}
	if err := n.startExplorer(background); err != nil {
		return err
	}
	n.servers.serve(n)
	n.sendWebhooks(background)
	if wait := time.Until(n.genesis.Doc.GenesisTime); wait > 0 {
		n.log.Info("waiting for the genesis time", "genesisTime", n.genesis.Doc.GenesisTime, "wait", wait.Round(time.Second))
		if !pause(ctx, wait) {
			return fmt.Errorf("wait for the genesis time: %w", ctx.Err())
		}
	}
	if len(n.config.P2P.Peers) == 0 && n.genesis.Validators > 1 {
		n.log.Warn("there are no peers in the configuration: set p2p.peers, or this node hears of no block", "home", string(n.home))
	}
	if err := n.markHeight(); err != nil {
		return err
	}
	if err := n.failureOr(n.startChain()); err != nil {
		return err
	}
	n.spawn(func() { n.watchCommits(background) })
	go n.watchConsensus()
	go n.watchApplication()
	n.spawn(func() { n.fetchHeaders(background) })
	n.spawn(func() { n.filter.review(background, n.chain.Switch(), n.members) })
	where := loadAddresses(n.home.PeersFile(), n.log)
	go redial(background, n.chain.Switch(), where, n.key.ID(), n.config.P2P.Peers, n.log)
	n.log.Info("node started", "nodeId", n.ID(), "networkId", n.Network().ID, "chainId", n.Network().ChainID,
		"height", n.store.Height(), "rpc", n.RPCAddress(), "metrics", n.MetricsAddress(), "p2p", n.config.P2P.Listen)
	return nil
}

// spawn runs a background task that Stop waits for.
func (n *Node) spawn(task func()) {
	n.routine.Go(func() {
		defer OnDatabaseFailure(n.databaseFailed)
		task()
	})
}

// startChain starts CometBFT, which first replays its write-ahead log.
func (n *Node) startChain() (err error) {
	defer func() { // CometBFT panics if a database fails during the replay
		if r := recover(); r != nil {
			if err = n.failureOr(nil); err == nil {
				panic(r)
			}
		}
	}()
	switch err := n.chain.Start(); {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("p2p.listen = %s: %w: stop what uses that address, or set another", n.config.P2P.Listen, err)
	case err != nil:
		return fmt.Errorf("start CometBFT (p2p.listen = %s): %w", n.config.P2P.Listen, err)
	}
	return nil
}

// watchConsensus waits for the end of consensus. CometBFT recovers a panic
// there and lets everything else run on, as if nothing had happened. It never
// returns if the node stops before it had caught up.
func (n *Node) watchConsensus() {
	n.consensus.Wait()
	if n.app.Outdated() != nil {
		return // reads and peers are still served
	}
	why := "for no reason that CometBFT has given"
	if p := n.panicked.Load(); p != nil {
		why = *p
	}
	if err := n.app.Err(); err != nil {
		n.fail(fmt.Errorf("consensus stopped at height %d: the application failed: %w", n.store.Height(), err))
		return
	}
	n.fail(fmt.Errorf("consensus stopped at height %d: %s%s", n.store.Height(), why, n.consensusAdvice(why)))
}

// consensusAdvice is what to do about a panic of CometBFT that is no fault of it, or "".
func (n *Node) consensusAdvice(why string) string {
	switch {
	case strings.Contains(why, "too far in the future"):
		return "; the clock of this machine is more than " + n.comet.Consensus.BlockTimeTolerance.String() +
			" behind the network's: set it, best by NTP, and start again"
	case strings.Contains(why, "don't have header"):
		return "; the others punish a double vote in an old block whose header this node has not fetched from its peers yet: " +
			"start it again, and it goes on once it has"
	}
	return ""
}

// joinAgain is what to do with data that cannot go on.
func (n *Node) joinAgain() string {
	return "move " + n.home.DataDir() + " away except priv_validator_*.json, and `tally join` fetches the ledger from the node's peers"
}

// consensusPanicked keeps what CometBFT says of the panic that ended consensus.
// That this program is too old the application has said better.
func (n *Node) consensusPanicked(reason any) (told bool) {
	why := fmt.Sprint(reason)
	n.panicked.CompareAndSwap(nil, &why)
	return n.app != nil && n.app.Outdated() != nil
}

// watchApplication waits for the application to fail, or the node to stop.
func (n *Node) watchApplication() {
	select {
	case <-n.app.Failed():
		n.fail(fmt.Errorf("the application failed at height %d: %w", n.store.Height(), n.app.Err()))
	case <-n.stopped:
	}
}

// fail keeps the first reason why the node must not go on.
func (n *Node) fail(err error) {
	if n.quiet.Load() {
		return
	}
	n.failOnce.Do(func() {
		err = Advised(err, n.home.DataDir())
		n.failure = err
		n.log.Error("the node must stop", "err", err)
		close(n.failed)
	})
}

// failureOr returns the node's failure if it has one, and otherwise err. The failure is the
// cause of later errors, and includes advice.
func (n *Node) failureOr(err error) error {
	select {
	case <-n.failed:
		return n.failure
	default:
		return err
	}
}

// Wait returns when the node must not go on, with the reason, or when it has
// been stopped, with nil. A failed node still has to be stopped.
func (n *Node) Wait() error {
	select {
	case <-n.failed:
		return n.failure
	case <-n.stopped:
		return nil
	}
}

// Failed is closed when Wait has a reason to return.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// WaitReady waits until the node answers for a first block and is ready for
// clients, or for ctx.
func (n *Node) WaitReady(ctx context.Context) error {
	if err := n.index.WaitHeight(ctx, 1); err != nil {
		return err
	}
	const look = 20 * time.Millisecond
	for len(n.unready()) > 0 {
		if !pause(ctx, look) {
			return ctx.Err()
		}
	}
	return nil
}

// ExpectEnd says that the whole network is about to end: that peers go away is no news.
func (n *Node) ExpectEnd() { n.quiet.Store(true) }

// Stop stops the node and closes its files: waiting calls are answered first,
// and the state last. The error is that of closing, or ctx's when that ended
// first; the process should then exit, which loses nothing. Again is harmless.
func (n *Node) Stop(ctx context.Context) error {
	n.stopOnce.Do(func() {
		n.quiet.Store(true)
		go func() {
			n.stopErr = n.stop(ctx)
			close(n.stopped)
		}()
	})
	select {
	case <-n.stopped:
		return n.stopErr
	case <-ctx.Done():
		return fmt.Errorf("stop the node: %w", ctx.Err())
	}
}

// stop takes everything down, from the top.
func (n *Node) stop(ctx context.Context) error {
	n.app.Release()
	close(n.quit)
	serving := n.servers.shutdown(ctx, n.rpc)
	if n.cancel != nil {
		n.cancel()
	}
	n.routine.Wait()
	var chain error
	if n.chain.IsRunning() {
		chain = n.chain.Stop()
	}
	return errors.Join(serving, chain, n.release())
}

// release closes whatever is open of the parts that build made.
func (n *Node) release() error {
	var problems []error
	if n.remote != nil {
		problems = append(problems, n.remote.Close())
	}
	if n.index != nil {
		problems = append(problems, n.index.Close())
	}
	if n.databases != nil {
		problems = append(problems, n.databases.Close())
	}
	if n.app != nil {
		n.app.Close()
	}
	if n.store != nil {
		problems = append(problems, n.store.Close())
	}
	return errors.Join(problems...)
}

// RPCAddress is the host:port of JSON-RPC, once Start has been called.
func (n *Node) RPCAddress() string { return n.servers.address(rpcServer) }

// MetricsAddress is the host:port of metrics and health, or "" if there is none.
func (n *Node) MetricsAddress() string { return n.servers.address(metricsServer) }
