//go:build long

package network

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The test destroys the data of all validators, and follows docs/RECOVERY.md. No block may be committed until the
// operators resume voting. A validator must report if it has signed a block that is now lost. The chain must work at the
// end. Long runs cover all nine combinations of the backup's age and the last-sign state's condition.
func TestNetworkRecoversAfterAllValidatorsLoseTheirData(t *testing.T) {
	t.Parallel()
	random := Random(t)
	for run := range Rounds(t, 1, 4, 90) {
		short, states := []string{"one", "zero", "many"}[run%3], []string{"current", "stale", "lost"}[run/3%3]
		seed := random.Uint64()
		t.Run(fmt.Sprintf("%s short, %s states", short, states), func(t *testing.T) {
			t.Parallel()
			s := totalLoss{installation: &installation{Network: New(t, 4, Options{}), random: rand.New(rand.NewPCG(seed, 0))}}
			s.operate(short == "zero")
			best := s.copies[short]
			for _, i := range s.All() {
				s.setSignState(i, states, min(best.height, s.copies["one"].height))
			}
			s.restoreAll(best)
			resumed := s.resumeAll(best.height + 1)
			if resumed && short != "zero" && states == "current" && !slices.ContainsFunc(s.All(), s.hasLockedBlock) {
				t.Fatal("no validator reported the lost blocks")
			}
			if !resumed && short != "zero" && run/9%2 == 1 {
				t.Log("the operators find the missing blocks")
				best = s.copies["zero"]
				s.restoreAll(best)
				resumed = s.resumeAll(best.height + 1)
			}
			if !resumed || !s.restart(best.height+1) {
				s.continueWithoutLostBlocks(best.height + 1)
			}
			s.commit(s.Transfer(1, 0, 1, 0))
			s.WaitCaughtUp(s.All()...)
			s.SameChain(s.All()...)
			s.Kill(s.All()...)
			s.VotedOnce()
			kept := s.blocksOf(0)
			for hash, height := range s.blocks {
				if height <= best.height && kept[hash] != height {
					t.Errorf("block %d was replaced", height)
				}
			}
		})
	}
}

// totalLoss is a network whose validators all lose their data.
type totalLoss struct {
	*installation
	copies map[string]chainCopy // backups and archives, keyed by how many blocks they lack
}

// chainCopy is a backup or an archive.
type chainCopy struct {
	restore []string // the tally arguments that restore this copy
	height  int64
}

func (s *totalLoss) blocksOf(i int) blockSet {
	blocks := blockSet{}
	s.check(blocks.addDatabase(s.Home(i).DataDir()))
	return blocks
}

// backUp makes a backup, and moves it off site.
func (s *totalLoss) backUp(i int) chainCopy {
	made, dir := filepath.Join(s.t.TempDir(), "backup"), filepath.Join(s.t.TempDir(), "offsite")
	s.tally(0, "backup", "--new", "--home", string(s.Home(i)), made)
	s.check(os.Rename(made, dir))
	return chainCopy{[]string{"restore", dir}, readGeneration(dir).Height}
}

func (s *totalLoss) key(i int) *privval.FilePV {
	key, _, err := lastsign.LoadValidator(s.Home(i))
	s.check(err)
	return key
}

// operate makes payments, backups and an archive, and leaves all validators killed. If midRound is set, two validators
// have voted on a block that was not committed.
func (s *totalLoss) operate(midRound bool) {
	s.StartAll()
	s.pay(3)
	old := s.backUp(0)
	s.pay(3 + s.random.IntN(3))
	s.WaitCaughtUp(s.All()...)
	if midRound {
		s.Kill(2, 3)
		s.Until("two validators wait for the others' votes", func() error {
			if min(s.key(0).LastSignState.Height, s.key(1).LastSignState.Height) <= int64(s.Height()) {
				return errors.New("they have not voted")
			}
			return nil
		})
	}
	s.Kill(s.All()...)
	furthest := 0
	for _, i := range s.All() {
		if blocks := s.blocksOf(i); blocks.top() > s.blocks.top() {
			furthest, s.blocks = i, blocks
		}
	}
	complete, archive := s.backUp(furthest), s.t.TempDir()
	s.tally(0, "archive", "create", "--home", string(s.Home(furthest)), archive)
	for _, i := range s.All() { // as on a new machine, so that only the last-sign states show lost blocks
		s.check(os.RemoveAll(filepath.Join(string(s.Home(i)), "last-copy.json")))
	}
	archived := blockSet{}
	s.check(archived.addArchive(archive))
	s.copies = map[string]chainCopy{"zero": complete, "one": {[]string{"archive", "restore", archive}, archived.top()}, "many": old}
	s.t.Logf("the chain ends at block %d, and its copies at %d, %d and %d", s.blocks.top(), complete.height, archived.top(), old.height)
}

// lastVote returns validator i's latest vote in its WAL up to a height.
func (s *totalLoss) lastVote(i int, height int64) *cmtproto.Vote {
	votes, err := signer.VotesInWAL(s.Home(i).ConsensusLogFile())
	s.check(err)
	last, own := &cmtproto.Vote{}, s.key(i).Key.Address
	for _, v := range votes {
		if bytes.Equal(v.ValidatorAddress, own) && v.Height <= height && signer.VoteHRS(v).Compare(signer.VoteHRS(last)) > 0 {
			last = v
		}
	}
	return last
}

// setSignState deletes validator i's last-sign state if state is "lost", or rewinds it to
// staleHeight if state is "stale".
func (s *totalLoss) setSignState(i int, state string, staleHeight int64) {
	if state != "current" {
		s.check(os.RemoveAll(s.Home(i).ValidatorLockFile()))
	}
	switch state {
	case "lost":
		s.check(os.Remove(s.Home(i).ValidatorStateFile()))
	case "stale":
		g, err := genesis.Read(s.Home(i).GenesisFile())
		s.check(err)
		vote, last := s.lastVote(i, staleHeight), &s.key(i).LastSignState
		last.Height = vote.Height
		last.Round = vote.Round
		last.Step = signer.VoteHRS(vote).Step
		last.Signature, last.SignBytes = vote.Signature, types.VoteSignBytes(g.Doc.ChainID, vote)
		last.Save()
	}
}

// hasLockedBlock reports whether validator i's consensus lock record contains the block at its last signed height. If
// so, the validator can recover that block.
func (s *totalLoss) hasLockedBlock(i int) bool {
	var record struct {
		Request signer.HRS
		Block   []byte
	}
	data, err := os.ReadFile(s.Home(i).ValidatorLockFile())
	return err == nil && json.Unmarshal(data, &record) == nil && record.Request.Height == s.key(i).LastSignState.Height && record.Block != nil
}

// removeData removes either priv_validator_*.json or everything else from validator i's data directory.
func (s *totalLoss) removeData(i int, signStates bool) {
	entries, err := os.ReadDir(s.Home(i).DataDir())
	s.check(err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "priv_validator_") == signStates {
			s.check(os.RemoveAll(filepath.Join(s.Home(i).DataDir(), e.Name())))
		}
	}
}

// restoreAll restores and starts every validator, as in step 3 of docs/RECOVERY.md. Each must report
// that voting is paused.
func (s *totalLoss) restoreAll(c chainCopy) {
	for _, i := range s.All() {
		s.removeData(i, false)
		s.tally(0, append(c.restore, "--home", string(s.Home(i)))...)
	}
	s.StartAll()
	for _, i := range s.All() {
		s.waitStatus(i, 0, "voting is paused", func(status wire.Status) error {
			if int64(status.Height) > c.height {
				s.t.Fatalf("block %d was committed before the operators resumed voting", status.Height)
			}
			if !strings.Contains(status.Reason, "voting is paused") {
				return fmt.Errorf("it reports %q", status.Reason)
			}
			return nil
		})
	}
}

// resumeAll stops each validator and runs `tally resume-votes`, as in step 4 of docs/RECOVERY.md. It returns false if
// the command refuses for any validator.
func (s *totalLoss) resumeAll(next int64) (resumed bool) {
	resumed = true
	for _, i := range s.All() {
		home := string(s.Home(i))
		last := s.key(i).LastSignState
		code := 0
		says := "votes on height"
		var vote cmtproto.CanonicalVote
		if last.Height > next {
			code, says = 1, "the network has reached height"
		} else if last.Height == next && last.Step == signer.StepPrecommit &&
			protoio.UnmarshalDelimited(last.SignBytes, &vote) == nil && vote.BlockID != nil && !s.hasLockedBlock(i) {
			code, says = 1, fmt.Sprint("already precommitted block ", next)
		}
		if code != 0 {
			s.tallyWith(nil, 0, says, "status", "--home", home, "--json")
		}
		s.Stop(i)
		s.tallyWith(nil, code, says, "resume-votes", "--home", home, "--height", fmt.Sprint(next))
		s.t.Logf("validator %d: %s", i, says)
		resumed = resumed && code == 0
	}
	return resumed
}

// restart starts the validators, and waits for block `next`. If two or more report that they cannot vote because their
// earlier votes were lost, it kills all validators and returns false.
func (s *totalLoss) restart(next int64) (committed bool) {
	s.StartAll()
	s.Until("the chain resumes, or the validators say why it cannot", func() error {
		blocked := 0
		for _, i := range s.All() {
			if s.WaitHeight(i, 1).Causes.Has(wire.CauseLostVotes) {
				blocked++
			}
		}
		if committed = int64(s.Height()) >= next; !committed && blocked < 2 {
			return fmt.Errorf("%d validators report lost votes", blocked)
		}
		return nil
	})
	if !committed {
		s.Kill(s.All()...)
	}
	return committed
}

// continueWithoutLostBlocks follows "Continuing without lost blocks" in docs/RECOVERY.md. The
// validators must be stopped.
func (s *totalLoss) continueWithoutLostBlocks(next int64) {
	s.t.Log("continuing without lost blocks")
	for _, i := range s.All() {
		s.removeData(i, true)
		s.check(os.RemoveAll(filepath.Dir(s.Home(i).ConsensusLogFile())))
	}
	s.StartAll()
	var paused []int
	for _, i := range s.All() {
		s.waitStatus(i, 0, "the validator votes or pauses", func(status wire.Status) error {
			if strings.Contains(status.Reason, "voting is paused") {
				paused = append(paused, i)
			} else if s.key(i).LastSignState.Height < next {
				return errors.New("it does neither")
			}
			return nil
		})
	}
	if len(paused) < 2 {
		return // the other validators formed a quorum, so a paused validator resumes voting automatically
	}
	for _, i := range paused {
		s.Stop(i)
		s.tally(0, "resume-votes", "--home", string(s.Home(i)), "--height", fmt.Sprint(next))
	}
	for _, i := range paused {
		s.Start(i)
	}
}
