package signer

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtcrypto "github.com/cometbft/cometbft/proto/tendermint/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/wal"
)

func (v *validator) encoded(m consensus.WALMessage) []byte {
	v.t.Helper()
	var record bytes.Buffer
	if err := consensus.NewWALEncoder(&record).Encode(&consensus.TimedWALMessage{Msg: m}); err != nil {
		v.t.Fatal(err)
	}
	return record.Bytes()
}

// walRecord returns an encoded WAL record by name. For example, "prevote1" is the validator's signed prevote in round 1 of
// height 20, and "end19" marks the end of height 19. "part" is a peer's block part that contains `embedded`.
func (v *validator) walRecord(word string, embedded []byte) []byte {
	v.t.Helper()
	switch word {
	case "end0", "end18", "end19":
		return v.encoded(consensus.EndHeightMessage{Height: map[string]int64{"end18": 18, "end19": 19}[word]})
	case "prevote0", "prevote1":
		return v.encoded(v.logged(v.must(prevote, 20, int32(word[7]-'0'), 1), ""))
	case "precommit0", "precommit1":
		return v.encoded(v.logged(v.must(precommit, 20, int32(word[9]-'0'), 1), ""))
	case "proposal1":
		p := types.NewProposal(20, 1, -1, block(1)).ToProto()
		if err := v.SignProposal(chainID, p); err != nil {
			v.t.Fatal(err)
		}
		return v.encoded(message(v.t, cmtcons.Message{Sum: &cmtcons.Message_Proposal{Proposal: &cmtcons.Proposal{Proposal: *p}}}, ""))
	case "round1":
		return v.encoded(types.EventDataRoundState{Height: 20, Round: 1})
	case "timeout0":
		info := &cmtcons.TimeoutInfo{Height: 20, Step: uint32(cstypes.RoundStepPrecommitWait)}
		record, err := wal.Encode(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_TimeoutInfo{TimeoutInfo: info}})
		v.check(err)
		return record
	case "peer":
		return v.encoded(v.logged(newValidator(v.t).must(prevote, 20, 0, 1), "peer"))
	case "part":
		forged := newValidator(v.t).must(precommit, 20, 1, 1)
		forged.ValidatorAddress = v.address
		payload := slices.Concat(embedded, v.encoded(v.logged(forged, "")), v.walRecord("peer", nil), make([]byte, 500))
		part := cmtproto.Part{Bytes: payload, Proof: cmtcrypto.Proof{Total: 1, LeafHash: make([]byte, 32)}}
		return v.encoded(message(v.t, cmtcons.Message{Sum: &cmtcons.Message_BlockPart{BlockPart: &cmtcons.BlockPart{Height: 20, Part: part}}}, "peer"))
	}
	v.t.Fatalf("unknown record %q", word)
	return nil
}

// Each case lists the WAL's records by their walRecord names. A suffix such as ":torn" damages the record, and "|" starts
// a new file. A "part" embeds a copy of the earlier records. The consensus lock is not saved separately, so only the WAL
// can restore it.
func TestWALDamagePausesVotingOnlyIfTheLockedBlockMayBeLost(t *testing.T) {
	for records, paused := range map[string]bool{
		"end19 prevote0 precommit0:flipped peer prevote1":           true,
		"end19 prevote0 precommit0:zeroed proposal1":                true,
		"end19 prevote0 precommit0:flipped peer":                    true,
		"end19 prevote0 precommit0:zeroed peer":                     true,
		"end19 prevote0 precommit0:length peer":                     true,
		"end19 prevote0:zeroed precommit0:zeroed peer":              true,
		"end19 prevote0 precommit0:flipped peer peer:torn":          true,
		"end19 prevote0 precommit0:flipped peer part:torn":          true,
		"end19 prevote0 precommit0 prevote1 precommit1:zeroed peer": true,
		"end19 prevote0 precommit0:flipped | end0 peer":             true,
		"end19 prevote0 precommit0:flipped | end0 prevote1":         true,
		"end19 prevote0 part:flipped precommit0":                    true,

		"end19 prevote0 precommit0:absent prevote1:absent":             true,
		"end19 prevote0 precommit0:zeroed prevote1:zeroed peer":        true,
		"end19 prevote0 precommit0:zeroed proposal1:zeroed peer":       true,
		"end19 prevote0 precommit0:zeroed peer prevote1:absent":        true,
		"end19 prevote0:zeroed precommit0:zeroed peer prevote1:absent": true,

		"end19 prevote0 precommit0 prevote1:zeroed peer":                  false,
		"end19 prevote0 precommit0 peer:zeroed peer prevote1:absent":      false,
		"end19 round1 prevote1:absent":                                    false,
		"end19 prevote0 peer round1 prevote1:absent":                      false,
		"end19 prevote0 peer round1 prevote1:torn":                        false,
		"end19 prevote0 peer timeout0 precommit0:absent proposal1:absent": false,

		"end19 prevote0 precommit0 peer prevote1":              false,
		"end19 prevote0 peer precommit0:absent":                false,
		"end19 prevote0 precommit0:torn":                       false,
		"end19 prevote0 precommit0:zeroed":                     false,
		"end19 prevote0 precommit0:zeroed peer:torn":           false,
		"end19 prevote0 precommit0:absent part:torn":           false,
		"end19 prevote0 precommit0:absent part:flipped":        false,
		"end19 prevote0 precommit0 prevote1 part:torn":         false,
		"end19 prevote0 precommit0 peer:zeroed peer":           false,
		"end19 prevote0:zeroed peer":                           false,
		"end19 peer:flipped peer prevote0 precommit0:absent":   false,
		"end18 peer:flipped peer end19 peer precommit0:absent": false,
		"end18 peer:flipped end19 | end0 precommit0 prevote1":  false,
	} {
		t.Run(records, func(t *testing.T) {
			v := newValidator(t)
			v.bare, v.LockFile = true, v.path("unused")
			files := map[string][]byte{}
			for word := range strings.FieldsSeq(records) {
				if word == "|" {
					files["wal.000"], files["wal"] = files["wal"], nil
					continue
				}
				name, damage, _ := strings.Cut(word, ":")
				record := v.walRecord(name, files["wal"])
				switch damage {
				case "flipped":
					record[len(record)-1] ^= 1
				case "length":
					record[5] ^= 1
				case "zeroed":
					clear(record)
				case "torn":
					record = record[:len(record)-20]
				case "absent":
					record = nil
				}
				files["wal"] = append(files["wal"], record...)
			}
			for name, data := range files {
				if err := errors.Join(os.MkdirAll(v.path("cs.wal"), 0o700), os.WriteFile(v.path("cs.wal/"+name), data, 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			v.start()
			if _, err := v.vote(prevote, 20, 2, 1); errors.Is(err, ErrPaused) != paused || !paused && err != nil {
				t.Errorf("vote: %v; want paused: %t", err, paused)
			}
		})
	}
}
