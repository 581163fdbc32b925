package ledgertest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Council is a chain governed by members named m0, m1 and so on.
type Council struct {
	*Chain
	Members []string // the founders
	nonces  map[string]ledger.Nonce
}

// Sent is an operation and the name of its sender.
type Sent struct {
	By string
	Op ledger.Operation
}

// CouncilGenesis returns Genesis with one member for each given voting power. Each member has one node and
// every role except auditor. A member with voting power also has a consensus key derived from its name.
func CouncilGenesis(powers ...uint64) *ledger.Genesis {
	g := Genesis(ledger.PolicyAdmitted, "stranger")
	g.Params.KeyRotationCooldown = 600
	for i, power := range powers {
		name := fmt.Sprint("m", i)
		m := ledger.GenesisMember{
			Admin: Address(name), Name: "Member " + name, Roles: []string{"validator", "issuer", "registrar"}, Power: power,
			NodeIDs: []ledger.NodeID{NodeID(name)},
		}
		if power > 0 {
			m.ConsensusKey = ConsensusKey(name)
		}
		g.Members = append(g.Members, m)
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: m.Admin, Member: m.Admin})
	}
	return g
}

// NewCouncil creates a network whose members have these voting powers.
func NewCouncil(t testing.TB, powers ...uint64) *Council {
	t.Helper()
	return NewCouncilOf(t, CouncilGenesis(powers...))
}

// NewCouncilOf creates a network from a genesis returned by CouncilGenesis.
func NewCouncilOf(t testing.TB, g *ledger.Genesis) *Council {
	t.Helper()
	c := &Council{Chain: NewChain(t, g), nonces: map[string]ledger.Nonce{}}
	for i := range g.Members {
		c.Members = append(c.Members, fmt.Sprint("m", i))
	}
	return c
}

// Sign signs op with the key and next nonce of the named sender.
func (c *Council) Sign(t testing.TB, by string, op ledger.Operation) *ledger.Tx {
	t.Helper()
	body := ledger.Body{Sender: Address(by), Nonce: c.nonces[by], Op: op}
	if op.Kind() == ledger.KindChooseDeposit {
		body.ValidUntil = c.Time + 60 // a choice must expire
	}
	c.nonces[by]++
	tx, code := ledger.Sign(c.Net, body, ledger.SchemeBodyHash, Key(by))
	if code != ledger.Applied {
		t.Fatalf("%s of %s: %s", op.Kind(), by, code)
	}
	return tx
}

// SignTogether is like Sign for an operation that several accounts must authorise. The first one is the sender.
func (c *Council) SignTogether(t testing.TB, op ledger.Operation, by ...string) *ledger.Tx {
	t.Helper()
	body := ledger.Body{Sender: Address(by[0]), Nonce: c.nonces[by[0]], ValidUntil: c.Time + 60, Op: op}
	c.nonces[by[0]]++
	var keys []*crypto.PrivateKey
	for _, name := range slices.Compact(slices.Sorted(slices.Values(by))) {
		keys = append(keys, Key(name))
	}
	tx, code := ledger.Sign(c.Net, body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		t.Fatalf("%s of %s: %s", op.Kind(), by, code)
	}
	return tx
}

// Send applies one operation in a separate block, and returns its result code.
func (c *Council) Send(t testing.TB, by string, op ledger.Operation) ledger.Code {
	t.Helper()
	return c.Block(t, Sent{by, op})[0]
}

// Block applies operations in one block, a second after the last, and returns
// their result codes.
func (c *Council) Block(t testing.TB, sent ...Sent) []ledger.Code {
	t.Helper()
	return Codes(c.Apply(t, c.Txs(t, sent...)...))
}

// Txs returns a signed transaction for each operation.
func (c *Council) Txs(t testing.TB, sent ...Sent) (txs []*ledger.Tx) {
	t.Helper()
	for _, s := range sent {
		tx := c.Sign(t, s.By, s.Op)
		txs = append(txs, tx)
	}
	return txs
}

// Propose proposes actions with a one-hour voting period and no delay.
func (c *Council) Propose(t testing.TB, by string, actions ...ledger.Action) ledger.ProposalID {
	t.Helper()
	return c.ProposeLater(t, by, 0, actions...)
}

// ProposeLater is like Propose, with a delay in seconds between passing and
// taking effect.
func (c *Council) ProposeLater(t testing.TB, by string, delay uint64, actions ...ledger.Action) ledger.ProposalID {
	t.Helper()
	if code := c.Send(t, by, &ledger.Propose{Actions: actions, VotingPeriod: 3600, Delay: delay}); code != ledger.Applied {
		t.Fatalf("proposal of %s: %s", by, code)
	}
	last, err := ledger.ReadLastProposal(c.State)
	if err != nil {
		t.Fatal(err)
	}
	return last
}

// Vote casts the same vote for each of the members, in one block.
func (c *Council) Vote(t testing.TB, id ledger.ProposalID, choice ledger.Choice, by ...string) []ledger.Code {
	t.Helper()
	var sent []Sent
	for _, name := range by {
		sent = append(sent, Sent{name, &ledger.CastVote{Proposal: uint64(id), Choice: choice}})
	}
	return c.Block(t, sent...)
}

// Pass has member m0 propose the actions, and has the other founders vote yes until the proposal is executed.
// It fails the test if that does not happen.
func (c *Council) Pass(t testing.TB, actions ...ledger.Action) ledger.ProposalID {
	t.Helper()
	id := c.Propose(t, "m0", actions...)
	for _, name := range c.Members[1:] {
		if c.Proposal(t, id).Status != ledger.ProposalOpen {
			break
		}
		if m := c.Member(t, name); m.Status == ledger.MemberActive {
			c.Vote(t, id, ledger.ChoiceYes, name)
		}
	}
	if p := c.Proposal(t, id); p.Status != ledger.ProposalExecuted {
		t.Fatalf("proposal %d is %s (%s)", id, p.Status, p.Code)
	}
	return id
}

// Wait advances the time with one empty block.
func (c *Council) Wait(t testing.TB, seconds uint64) *ledger.BlockResult {
	t.Helper()
	return c.ApplyAt(t, c.Time+ledger.UnixTime(seconds))
}

// Settle applies empty blocks until the voting powers stop changing.
func (c *Council) Settle(t testing.TB) (blocks int) {
	t.Helper()
	for ; len(c.Wait(t, 1).Validators) > 0; blocks++ {
		if blocks > 1000 {
			t.Fatal("the powers never settle")
		}
	}
	return blocks
}

// Punish applies a block with double-signing evidence against consensus keys.
func (c *Council) Punish(t testing.TB, keys ...ledger.ConsensusKey) *ledger.BlockResult {
	t.Helper()
	block := ledger.Block{Time: c.Time + 1}
	for _, k := range keys {
		block.Evidence = append(block.Evidence, k.Address())
	}
	return c.ApplyBlock(t, block)
}

// Proposal returns a proposal's record.
func (c *Council) Proposal(t testing.TB, id ledger.ProposalID) ledger.Proposal {
	t.Helper()
	p, ok, err := ledger.ReadProposal(c.State, id)
	if err != nil || !ok {
		t.Fatalf("proposal %d: %v", id, err)
	}
	return p
}

// Member returns a member's record, or the zero value if it does not exist.
func (c *Council) Member(t testing.TB, name string) ledger.Member {
	t.Helper()
	m, _, err := ledger.ReadMember(c.State, Address(name))
	if err != nil {
		t.Fatal(err)
	}
	return m
}
