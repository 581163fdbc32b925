//go:build long

package signer

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
)

// This file checks that the signer's rules in docs/internals/consensus.md are enough for agreement, by searching every history of
// three rounds. There are four validators of equal power. One is faulty and signs everything, so two honest votes make a
// majority. Consensus may ask any honest validator for any message at any time, and may hide any prevotes from it.
// Rule 1 is assumed. Rules 2 and 3 are the real code in lockrule.go.

const modelHonest, modelRounds = 3, 3

// modelValues are what a vote can be for: nil, block 1 and block 2.
var modelValues = [...]types.BlockID{block(0), block(1), block(2)}

// modelMessage is a Request or a Lock in a comparable form. The value is an index of modelValues. The zero message is none.
type modelMessage struct{ round, step, value int8 }

func (m modelMessage) hrs() HRS { return HRS{1, int32(m.round), m.step} }

// voteCounts counts honest votes by round and value. Who cast them does not matter, because the powers are equal.
type voteCounts [modelRounds][len(modelValues)]int8

// modelSigner is all that an honest validator remembers. Rule 1 does not need the value of the last signature, so that is 0.
type modelSigner struct{ last, lock modelMessage }

// modelState is the result of a history. The rules cannot read the order in which the validators acted.
type modelState struct {
	signers              [modelHonest]modelSigner
	prevotes, precommits voteCounts
}

func (s modelState) committed(value int) bool {
	return slices.ContainsFunc(s.precommits[:], func(round [len(modelValues)]int8) bool { return round[value] >= 2 })
}

// sorted orders the honest validators. They are interchangeable, so states that differ only in that order have the same futures.
func (s modelState) sorted() modelState {
	slices.SortFunc(s.signers[:], func(a, b modelSigner) int {
		return cmp.Or(a.last.hrs().Compare(b.last.hrs()), a.lock.hrs().Compare(b.lock.hrs()), cmp.Compare(a.lock.value, b.lock.value))
	})
	return s
}

// modelQuery is all that needsMajority, lockAfter and lockRule.check can read, except for what is constant: the height, time,
// network and validators. It has the prevotes of every round, including those that the rule should ignore.
type modelQuery struct {
	request, lock modelMessage
	prevotes      voteCounts
}

type modelAnswer struct {
	signs bool
	lock  modelMessage // after the signature
}

// anySignature is a key that accepts every signature, because verification is slow and the model forges no votes.
type anySignature struct{ ed25519.PubKey }

func (anySignature) VerifySignature(_, _ []byte) bool { return true }

// lockModel applies the real locking rule to every request that is not exempt.
type lockModel struct {
	exempt     func(modelMessage) bool
	validators *types.ValidatorSet // the last one is faulty
	memo       map[modelQuery]modelAnswer
}

func newLockModel(exempt func(modelMessage) bool) lockModel {
	var validators []*types.Validator
	for range modelHonest + 1 {
		validators = append(validators, types.NewValidator(anySignature{ed25519.GenPrivKey().PubKey().Bytes()}, 1))
	}
	return lockModel{exempt, types.NewValidatorSet(validators), map[modelQuery]modelAnswer{}}
}

// votes returns a round's honest prevotes, and one of the faulty validator. A vote set counts each validator once, and only
// the most frequent value can reach a majority, so the faulty validator votes for that value.
func (m lockModel) votes(prevotes voteCounts, round int32) (votes []*types.Vote) {
	if round < 0 || round >= modelRounds {
		return nil
	}
	add := func(who, value int) {
		votes = append(votes, &types.Vote{Type: prevote, Height: 1, Round: round, BlockID: modelValues[value],
			ValidatorIndex: int32(who), ValidatorAddress: m.validators.Validators[who].Address})
	}
	counts := prevotes[round][:]
	for value, count := range counts {
		for range count {
			add(len(votes), value)
		}
	}
	add(modelHonest, slices.Index(counts, slices.Max(counts)))
	return votes
}

// ask reports whether consensus can obtain a signature by showing all or some of the prevotes.
func (m lockModel) ask(q modelQuery) modelAnswer {
	a, known := m.memo[q]
	if known {
		return a
	}
	var lock *Lock
	if q.lock.step != 0 {
		lock = &Lock{int32(q.lock.round), modelValues[q.lock.value]}
	}
	r := Request{HRS: q.request.hrs(), BlockID: modelValues[q.request.value]}
	rule := lockRule{chainID, m.validators, func(round int32) []*types.Vote { return m.votes(q.prevotes, round) }}
	a.signs = m.exempt(q.request) || !r.needsMajority(lock) || rule.check(r, lock) == nil
	for round, counts := range q.prevotes {
		for value, count := range counts {
			if fewer := q; !a.signs && count > 0 {
				fewer.prevotes[round][value]--
				a.signs = m.ask(fewer).signs
			}
		}
	}
	if lock = r.lockAfter(lock); lock != nil {
		a.lock = modelMessage{int8(lock.Round), StepPrecommit, int8(slices.IndexFunc(modelValues[:], lock.ID.Equals))}
	}
	m.memo[q] = a
	return a
}

// sign returns the state after an honest validator has signed r, or false if it refuses or the signature has no effect.
func (m lockModel) sign(before modelState, who int, r modelMessage) (modelState, bool) {
	if r.hrs().Compare(before.signers[who].last.hrs()) <= 0 { // rule 1
		return before, false
	}
	s, a := before, m.ask(modelQuery{r, before.signers[who].lock, before.prevotes})
	s.signers[who].lock = a.lock
	if r.step == StepPrevote {
		s.prevotes[r.round][r.value]++
	} else if r.step == StepPrecommit && r.value != 0 { // nothing reads proposals or nil precommits
		s.precommits[r.round][r.value]++
	}
	hasEffect := s != before // otherwise the signature only uses up steps, which a validator may skip anyway
	s.signers[who].last = modelMessage{r.round, r.step, 0}
	return s, a.signs && hasEffect
}

// modelHistory is the signature of a request by validator `who`, after an earlier history.
type modelHistory struct {
	earlier *modelHistory // nil in the empty history
	who     int
	request modelMessage
	state   modelState
}

func (h *modelHistory) forks() bool { return h.state.committed(1) && h.state.committed(2) }

func (h *modelHistory) String() string {
	if h.earlier == nil {
		return ""
	}
	return fmt.Sprintf("%s\nvalidator %d signs a %s, for %s", h.earlier, h.who, h.request.hrs(), []string{"nil", "block 1", "block 2"}[h.request.value])
}

// search visits each state once, breadth first. It returns a shortest history that satisfies `wanted`, or nil.
func (m lockModel) search(wanted func(*modelHistory) bool) (found *modelHistory, states int) {
	var requests []modelMessage
	for round := range int8(modelRounds) {
		requests = append(requests, modelMessage{round, StepProposal, 0}) // a proposal's Request has no block
		for value := range int8(len(modelValues)) {
			requests = append(requests, modelMessage{round, StepPrevote, value}, modelMessage{round, StepPrecommit, value})
		}
	}
	seen := map[modelState]bool{{}: true}
	for queue := []*modelHistory{{}}; len(queue) > 0; queue = queue[1:] {
		h := queue[0]
		if wanted(h) {
			return h, len(seen)
		}
		for who := range modelHonest {
			for _, r := range requests {
				if next, signed := m.sign(h.state, who, r); signed && !seen[next.sorted()] {
					seen[next.sorted()] = true
					queue = append(queue, &modelHistory{h, who, r, next})
				}
			}
		}
	}
	return nil, len(seen)
}

func TestNoHistoryCommitsTwoBlocks(t *testing.T) {
	m := newLockModel(func(modelMessage) bool { return false })
	fork, states := m.search((*modelHistory).forks)
	if fork != nil {
		t.Fatalf("with the faulty validator's votes, this history commits both blocks:%s", fork)
	}
	t.Logf("%d states, %d distinct queries", states, len(m.memo))

	// A rule that refuses too much would also prevent forks.
	if h, _ := m.search(func(h *modelHistory) bool { return h.state.committed(1) }); h == nil {
		t.Error("no history commits a block")
	}
	for value, name := range map[int8]string{0: "nil", 2: "block 2"} {
		released := func(h *modelHistory) bool {
			return h.state.signers[h.who].lock.value == 1 && h.request.step == StepPrevote && h.request.value == value
		}
		if h, _ := m.search(released); h == nil {
			t.Errorf("no history releases a lock on block 1 for a prevote for %s", name)
		}
	}
}

func TestEveryPartOfTheLockingRuleIsNeededForAgreement(t *testing.T) {
	for part, exempt := range map[string]func(modelMessage) bool{
		"rule 2":              func(r modelMessage) bool { return r.step == StepPrecommit },
		"rule 3":              func(r modelMessage) bool { return r.step == StepPrevote },
		"rule 3's ban on nil": func(r modelMessage) bool { return r.step == StepPrevote && r.value == 0 },
	} {
		if fork, states := newLockModel(exempt).search((*modelHistory).forks); fork == nil {
			t.Errorf("without %s, none of %d states has a fork", part, states)
		} else {
			t.Logf("without %s, this history forks:%s", part, fork)
		}
	}
}

// A lock that kept its first round would be released by an outdated majority. That fork needs four rounds, so the search misses it.
func TestLockMovesToTheRoundOfTheLatestPrecommit(t *testing.T) {
	for n := byte(1); n <= 2; n++ {
		r := Request{HRS: HRS{1, 2, StepPrecommit}, BlockID: block(n)}
		if lock := r.lockAfter(&Lock{0, block(1)}); lock.Round != 2 || !lock.ID.Equals(block(n)) {
			t.Errorf("after a precommit for block %d in round 2, the lock is %+v", n, lock)
		}
	}
}
