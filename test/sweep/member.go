package sweep

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	rpchttp "github.com/cometbft/cometbft/rpc/client/http"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// validatorCount includes the member. All validators have the same power.
const validatorCount = 4

// The accounts that pay in the honest validators' blocks, in the member's blocks, and in the cases for gossip.
const (
	steadyPayer = iota
	ownPayer
	gossipPayer
)

// Options describe a running network to its faulty member.
type Options struct {
	Genesis  *types.GenesisDoc
	Key      crypto.PrivKey   // the member's consensus key
	NodeKeys []crypto.PrivKey // the ledger.MaxNodes nodes that the member lists
	// Validators are the honest validators' peer addresses. CometRPC is the URL of CometBFT's RPC server at one of them.
	Validators     []string
	CometRPC       string
	TimeoutPropose time.Duration
	// Restart restarts the validators with a longer timeout, if the machine is too slow for the member to use its turns.
	Restart func(timeoutPropose time.Duration)
	// Transfer returns a valid transaction of an account from 0 to 2.
	Transfer func(account int, nonce ledger.Nonce) []byte
	// Reinstate restores the member's voting power after a punishment.
	Reinstate func()
	Newcomer  Newcomer
}

// Member is the faulty member. It follows the chain, and signs only what the cases need. Its methods must be called
// from one goroutine.
type Member struct {
	Options
	// Committed has the cases whose messages are in the chain, with the height of the block that shows it.
	Committed map[string]int64
	// Filtered counts the cases that were not sent, because the decoder or verifier that a node uses rejected them in this process.
	Filtered int
	// Snapshot is offered to a node that joins. It must be newer than those of that node's other peers.
	Snapshot *snapshot.Snapshot

	address   []byte
	own       int // the member's position among the validators
	rpc       *rpchttp.HTTP
	observers []*link // a lasting connection to each validator, which carries no cases
	changed   chan struct{}

	// These fields do not change during a delivery.
	state      sm.State
	founders   *types.ValidatorSet
	blocks     []*types.Block                // by height
	lastCommit *types.Commit                 // for the member's current turn
	deadline   time.Time                     // before which no validator stops waiting for the member's proposal
	contested  int64                         // a height for which the member has every kind of honest vote
	paidFor    int64                         // the latest height for which a transfer was sent
	nonces     [gossipPayer + 1]ledger.Nonce // the next to be committed
	paid       ledger.Nonce                  // the number of transfers sent
	misses     int                           // rises with each missed turn, and falls with each other turn

	mu      sync.Mutex // guards the fields below
	steps   []cmtcons.NewRoundStep
	votes   map[int64][]*cmtproto.Vote
	dialled map[string]int
	traces  []trace
}

// NewMember returns a member that has not connected. The caller must call Close.
func NewMember(o Options) *Member {
	m := &Member{
		Options: o, Committed: map[string]int64{}, address: o.Key.PubKey().Address(), rpc: must(rpchttp.New(o.CometRPC, "/websocket")),
		observers: make([]*link, len(o.Validators)), changed: make(chan struct{}, 1), state: must(sm.MakeGenesisState(o.Genesis)), blocks: []*types.Block{nil},
		steps: make([]cmtcons.NewRoundStep, len(o.Validators)), votes: map[int64][]*cmtproto.Vote{}, dialled: map[string]int{},
	}
	own, _ := m.state.Validators.GetByAddress(m.address)
	m.own, m.founders = int(own), m.state.Validators
	return m
}

// Start misses the member's turns until it has collected each kind of honest vote for one height.
func (m *Member) Start(ctx context.Context) error {
	for slices.ContainsFunc(voteKinds, func(k *voteKind) bool { return m.honestVotes(m.contested, k) == nil }) {
		if err := m.awaitTurn(ctx); err != nil {
			return err
		}
		m.contested = m.height()
		if err := m.endTurn(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close disconnects the member.
func (m *Member) Close() {
	for _, l := range m.observers {
		if l != nil {
			l.close()
		}
	}
}

// Behave proposes a valid block in each of the member's next turns.
func (m *Member) Behave(ctx context.Context, turns int) error {
	for range turns {
		if err := m.awaitTurn(ctx); err != nil {
			return err
		}
		m.proposeValidBlock()
		if err := m.endTurn(ctx); err != nil {
			return err
		}
	}
	return nil
}

// observe connects the missing observers. They report a path to the member, so the validators always wait for it.
func (m *Member) observe(ctx context.Context) (err error) {
	for i, address := range m.Validators {
		if m.observers[i] != nil && !m.observers[i].isClosed() {
			continue
		}
		if m.observers[i], _, err = m.connect(ctx, address, func(string) crypto.PrivKey { return m.NodeKeys[0] }, allChannels, m.observer(i)); err != nil {
			return err
		}
		m.observers[i].send(syncChannel, &bcproto.StatusResponse{})
		m.observers[i].send(presenceChannel, &presenceReport{1, []presenceEntry{{Address: m.address, Hops: 1}}})
	}
	return nil
}

// observer records a validator's steps and votes. It echoes each step, so that the validator sends its votes.
func (m *Member) observer(i int) handler {
	return func(l *link, channel byte, data []byte) bool {
		var message cmtcons.Message
		if channel != stateChannel && channel != voteChannel || message.Unmarshal(data) != nil {
			return declineRequests(l, channel, data)
		}
		if v := message.GetVote().GetVote(); v != nil {
			m.recordVote(v)
		}
		if step := message.GetNewRoundStep(); step != nil {
			l.send(stateChannel, step)
			m.mu.Lock()
			defer m.mu.Unlock()
			if m.steps[i] = *step; len(m.changed) == 0 {
				m.changed <- struct{}{}
			}
		}
		return true
	}
}

// height returns the height that the validators are deciding.
func (m *Member) height() int64 { return m.state.LastBlockHeight + 1 }

// slowest returns the step of the validator with the lowest height.
func (m *Member) slowest() cmtcons.NewRoundStep {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.MinFunc(m.steps, func(a, b cmtcons.NewRoundStep) int { return int(a.Height - b.Height) })
}

// advance follows the chain until every validator has committed another block. It sends a transfer for each height up
// to payUntil, which keeps the chain moving and gives each block a receipt to prove.
func (m *Member) advance(ctx context.Context, payUntil int64) error {
	for {
		if err := m.observe(ctx); err != nil {
			return err
		}
		slowest := m.slowest()
		unproposed := slowest.Height
		if slowest.Step > uint32(cstypes.RoundStepPropose) {
			unproposed++
		}
		if m.paidFor < unproposed && unproposed <= payUntil {
			m.pay(unproposed)
		}
		if slowest.Height > m.height() {
			return m.readBlock(ctx)
		}
		select {
		case <-m.changed:
		case <-time.After(m.TimeoutPropose / 2):
			if slowest.Step < uint32(cstypes.RoundStepPropose) {
				m.pay(unproposed)
			}
		case <-ctx.Done():
			return fmt.Errorf("wait for block %d: %w", m.height(), context.Cause(ctx))
		}
	}
}

func (m *Member) transfer(account int) []byte { return m.Transfer(account, m.nonces[account]) }

// pay sends a new transfer, with the earlier ones that are not committed, which a starting node may have dropped.
func (m *Member) pay(height int64) {
	message := &gossipMessage{Kind: kindTxs}
	for nonce := m.nonces[steadyPayer]; nonce <= m.paid; nonce++ {
		message.Txs = append(message.Txs, m.Transfer(steadyPayer, nonce))
	}
	for _, l := range m.observers {
		l.send(gossipChannel, message)
	}
	m.paid, m.paidFor = m.paid+1, height
}

// hasTurn reports whether the member proposes next, and has had its full power for long enough to sign evidence.
func (m *Member) hasTurn() bool {
	return m.height() > validatorCount && bytes.Equal(m.state.Validators.GetProposer().Address, m.address) &&
		m.state.LastHeightValidatorsChanged < m.height()-2 && m.state.Validators.TotalVotingPower() == m.founders.TotalVotingPower()
}

// awaitTurn returns while the validators are waiting for the member's proposal.
func (m *Member) awaitTurn(ctx context.Context) error {
	for {
		if err := m.advance(ctx, m.height()+validatorCount); err != nil {
			return err
		}
		if !m.hasTurn() || m.slowest().Height > m.height() {
			continue
		}
		last, err := m.rpc.Commit(ctx, &m.state.LastBlockHeight)
		if err != nil {
			return err
		}
		// No validator started this height before the first precommit for the previous one.
		started := time.Now()
		for _, s := range last.Commit.Signatures {
			if s.BlockIDFlag == types.BlockIDFlagCommit && s.Timestamp.Before(started) {
				started = s.Timestamp
			}
		}
		m.lastCommit, m.deadline = last.Commit, started.Add(m.TimeoutPropose)
		return nil
	}
}

// endTurn waits for the block of the member's turn, and for the block that contains its commit.
func (m *Member) endTurn(ctx context.Context) error {
	for last := m.height() + 1; m.height() <= last; {
		if err := m.advance(ctx, last); err != nil {
			return err
		}
	}
	return nil
}

func (m *Member) proposeValidBlock() {
	p := m.proposalOf(m.validBlock())
	for _, l := range m.observers {
		p.send(l)
	}
}
