//go:build long

package ledgertest

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The test applies random operations under a small daily limit on new state records, and compares the ledger with the
// reference model. It also counts the state's keys directly. In one day, each sending member may add at most the limit,
// plus the 10% reserved for freezes. In half of the runs, only one member's accounts send transactions.
func TestRandomOperationsNeverExceedTheStateGrowthLimit(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{"a capture at the limit", "the reserve for freezes", "a hold of another member", "a refund to another member", "a new day"}
	for _, kind := range []ledger.Kind{
		ledger.KindTransfer, ledger.KindIssue, ledger.KindCreateAsset, ledger.KindSetMetadata, ledger.KindAdmitAccount, ledger.KindApproveHolder,
		ledger.KindFreezeHolder, ledger.KindCreateHold, ledger.KindSettle, ledger.KindGrantAllowance,
	} {
		wanted = append(wanted, kind) // each kind must be refused with CodeGrowthLimit at least once
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		g, limit := playGenesis(rt), pick(rt, "limit", 4, 7, 3, 11)
		g.Protocol = pick(rt, "protocol", ledger.ProtocolGrowthLimit, ledger.ProtocolDeposits)
		p := &play{chain: NewChain(t, g), model: NewModel(g)}
		p.chain.SetMaxNewRecords(t, uint64(limit))
		p.model.MaxNewRecords = limit
		sponsor := func(name string) crypto.Address { return p.model.world.accounts[Address(name)].member }
		alone, only := rapid.Bool().Draw(rt, "one member"), sponsor("issuer")
		senders := slices.DeleteFunc([]string{"issuer", "alice", "bob", "issuer", "bank", "carol", "issuer", "duo"}, func(name string) bool {
			return p.model.world.accounts[Address(name)] == nil || alone && sponsor(name) != only
		})
		start, active := userRecords(p.chain.State), map[crypto.Address]bool{}
		for nonce := range ledger.Nonce(30) {
			p.now = p.chain.Time + pick[ledger.UnixTime](rt, "seconds", 1, 0, 1, 20)
			if oneIn(rt, 20, "a new day") {
				p.now = p.now + day
				start = userRecords(p.chain.State)
				active = map[crypto.Address]bool{}
				seen["a new day"]++
			}
			sender := pick(rt, "sender", senders...)
			active[sponsor(sender)] = true
			p.growthStep(rt, t, seen, sender, nonce)
			if grown, bound := userRecords(p.chain.State)-start, len(active)*(limit+(limit+9)/10); grown > bound {
				t.Fatalf("%d members added %d records on one day, with a limit of %d", len(active), grown, limit)
			}
		}
		checkSuccessor(rt, t, p.chain)
	})
}

// userRecords counts the state's records, excluding the ledger's internal bookkeeping records.
func userRecords(s *State) int {
	return s.Len() - len(s.Under("growth/")) - len(s.Under("dueFrom")) - len(s.Under("events"))
}

// growthStep applies one random transaction, and checks that only the sender's sponsoring member is charged for new
// state records.
func (p *play) growthStep(rt *rapid.T, t *testing.T, seen map[any]int, sender string, nonce ledger.Nonce) {
	b := ledger.Body{Sender: Address(sender), Nonce: nonce, ValidUntil: p.now, Op: p.growing(rt, sender, nonce)}
	var keys []*crypto.PrivateKey
	for _, name := range p.signedBy(rt, sender, b.Op) {
		keys = append(keys, Key(name))
	}
	tx, code := ledger.Sign(p.chain.Net, b, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		return
	}
	before, member := p.chain.State.Clone(), p.model.world.accounts[b.Sender].member
	result := p.compare(t, map[ledger.Code]int{}, p.now, []Request{{ledger.EnvelopeNative, b, tx.Signers}}, []*ledger.Tx{tx})
	if result.Results[0].Code == ledger.CodeGrowthLimit {
		seen[b.Op.Kind()]++
	}
	if result.Results[0].Code == ledger.Applied && b.Op.Kind() == ledger.KindCaptureHold && p.model.world.usage[member].records == p.model.MaxNewRecords {
		seen["a capture at the limit"]++
	}
	seen["a hold of another member"] += len(p.chain.State.Under("holdSponsor/"))
	for _, e := range p.chain.State.Under("growth/") {
		other := crypto.Address([]byte(e.Key))
		old, now := growthOf(t, before, other, p.now), p.chain.Growth(t, other)
		seen["the reserve for freezes"] += int(now.Freezes)
		switch {
		case other == member || now == old:
		case now.Records > old.Records || now.Freezes != old.Freezes:
			t.Fatalf("%s changed the usage of another member from %+v to %+v", b.Op.Kind(), old, now)
		default:
			seen["a refund to another member"]++
		}
	}
}

// growing generates a random operation, preferring those that add state records. For example, the issuer captures one
// unit of a hold and transfers it away, so that the next capture recreates the issuer's balance record.
func (p *play) growing(rt *rapid.T, sender string, nonce ledger.Nonce) ledger.Operation {
	from := Address(sender)
	gold := p.chain.Asset("GOLD")
	one := ledger.NewAmount(1)
	switch what := pick(rt, "growth", "control", "drain", "hold", "any", "drain", "control"); {
	case what == "hold":
		return p.holdOperation(rt, sender, nonce)
	case what == "control" && sender == "issuer":
		share, holder := p.chain.Asset("SHARE"), Address(pick(rt, "holder", "carol", "trio", "issuer", "bank", "desk", "watch"))
		return pick[ledger.Operation](rt, "control", &ledger.FreezeHolder{Asset: share, Account: holder}, p.regulated(rt, from),
			&ledger.FreezeHolder{Asset: share, Account: holder}, &ledger.ApproveHolder{Asset: share, Account: holder},
			&ledger.Issue{Asset: gold, To: holder, Amount: one})
	case sender == "bank":
		return &ledger.AdmitAccount{Account: Address(fmt.Sprint("new ", nonce))}
	case what != "drain":
		return p.operation(rt, sender, nonce)
	case sender != "issuer":
		payer := Address(pick(rt, "payer", sender, "duo")) // duo has exactly 50 GOLD, so this hold takes its whole balance
		return &ledger.CreateHold{From: payer, To: Address("issuer"), Asset: gold, Amount: ledger.NewAmount(50), Expiry: p.now + 9*day}
	case p.model.balancesOf(from) > 0:
		return &ledger.Transfer{Legs: []ledger.Leg{{
			From:   from,
			To:     Address(pick(rt, "to", "bank", "desk", "watch", fmt.Sprint("new ", nonce))),
			Asset:  gold,
			Amount: one,
		}}}
	}
	return &ledger.CaptureHold{Hold: p.hold(rt, func(h *modelHold) bool { return h.captor() == from }), Amount: one}
}

// A member can make at most 256 proposals a day. Withdrawn proposals count too.
func TestLedgerMatchesModelOnTheDailyProposalLimit(t *testing.T) {
	g := CouncilGenesis(ledger.MinFoundingPower, 0)
	g.Protocol = ledger.ProtocolGrowthLimit
	p, seen := &governPlay{Council: NewCouncilOf(t, g)}, map[any]int{}
	model := NewGovernModel(g, p.Asset)
	propose := &ledger.Propose{Actions: ledger.ActionList{&ledger.ResolutionAction{Text: "Again."}}, VotingPeriod: 60}
	var sent []Sent
	for i := range uint64(256) {
		sent = append(sent, Sent{"m0", propose}, Sent{"m0", &ledger.WithdrawProposal{Proposal: i + 1}})
	}
	sent = append(sent, Sent{"m0", propose}, Sent{"m1", propose}, Sent{"m0", &ledger.CastVote{Proposal: 257, Choice: ledger.ChoiceYes}})
	p.both(t, model, seen, ledger.Block{Time: p.Time + 1}, nil, sent)
	p.both(t, model, seen, ledger.Block{Time: p.Time + day}, nil, sent[:1])
	if seen[ledger.CodeProposalLimit] != 1 || seen[ledger.Applied] != len(sent) {
		t.Errorf("%d operations were refused and %d applied, want 1 and %d", seen[ledger.CodeProposalLimit], seen[ledger.Applied], len(sent))
	}
}

// The test compares the ledger with the reference model while a validator is repeatedly punished for double-signing and
// restored by vote. The evidence has random heights, and the network upgrades to protocol 4 midway.
func TestLedgerMatchesModelOnDoubleSignPunishments(t *testing.T) {
	seen := map[any]int{}
	checkUntilSeen(t, seen, []any{"validatorPunished", "ignored"}, func(rt *rapid.T) {
		g := CouncilGenesis(4*ledger.MinFoundingPower, ledger.MinFoundingPower)
		p := &governPlay{Council: NewCouncilOf(t, g)}
		model, key := NewGovernModel(g, p.Asset), ConsensusKey("m1")
		var action ledger.Action = &ledger.ScheduleUpgradeAction{Version: 4, Height: pick[uint64](rt, "upgrade", 3, 6), Name: "four"}
		for range 12 {
			block, powered := ledger.Block{Time: p.Time + 1}, p.Member(t, "m1").Power > 0
			if p.Height == 0 || !powered && rapid.Bool().Draw(rt, "restore") {
				p.both(t, model, seen, block, nil, p.withVotes(rt, &ledger.Propose{Actions: ledger.ActionList{action}, VotingPeriod: 60}))
				action = &ledger.SetPowerAction{Member: Address("m1"), Power: ledger.MinFoundingPower}
				continue
			}
			block.Evidence = []ledger.ConsensusAddress{key.Address()}
			block.OffenceHeights = []ledger.Height{p.Height - ledger.Height(oneOf(rt, int(p.Height), "age"))}
			p.both(t, model, seen, block, []ledger.ConsensusKey{key}, nil)
			if p.Member(t, "m1").Power > 0 {
				seen["ignored"]++
			}
		}
		checkSuccessor(rt, t, p.Chain)
	})
}
