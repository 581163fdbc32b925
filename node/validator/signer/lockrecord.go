package signer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

const (
	lockRecordVersion = 1
	// maxLockRecordBytes allows for CometBFT's largest block in Base64, and for the votes.
	maxLockRecordBytes = 2 * types.MaxBlockSizeBytes
)

// LockRecord is what a validator must remember about the latest height at which it was asked to sign. Peers cannot make
// it grow beyond one block, and five votes of each validator.
type LockRecord struct {
	// Request is the latest message that passed the locking rule. The record is saved before that message is signed.
	Request Request `json:"request"`
	// Previous is the latest signature before that request.
	Previous HRS `json:"previous"`
	// Lock includes the effect of Request. It is nil if the validator has precommitted no block at this height. A
	// released lock stays in the record, with the prevotes that release it.
	Lock *Lock `json:"lock"`

	// Safety does not depend on the remaining fields, with which consensus resumes.
	Votes []*types.Vote  `json:"-"` // in order of their rounds
	Parts *types.PartSet `json:"-"` // of the locked block; nil if the lock is released or the block is lost
}

// covers reports whether the record accounts for every signature up to the given one. It does not if a release that
// keeps no record has signed since.
func (r LockRecord) covers(last HRS) bool {
	return r.Request.Height > 0 && (last == r.Request.HRS || last.Compare(r.Previous) <= 0)
}

// lockFile is the stored form of a LockRecord; see docs/internals/consensus.md.
type lockFile struct {
	Version int           `json:"version"`
	CRC     string        `json:"crc"`
	Network string        `json:"networkId"`
	Address types.Address `json:"address"`
	LockRecord
	EncodedVotes [][]byte `json:"votes"`
	Block        []byte   `json:"block"`
}

// checksum covers the values, not their formatting. It omits the block, which the lock's block ID covers.
func (f lockFile) checksum() string {
	f.CRC, f.Block = "", nil
	data, _ := json.Marshal(f) // if this fails, so does encoding or decoding the file
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(data))
}

// write replaces the file atomically and durably.
func (r LockRecord) write(path, chainID string, address types.Address) error {
	f := lockFile{Version: lockRecordVersion, Network: chainID, Address: address, LockRecord: r}
	for _, vote := range r.Votes {
		encoded, err := vote.ToProto().Marshal()
		if err != nil {
			return fmt.Errorf("encode the lock record: %w", err)
		}
		f.EncodedVotes = append(f.EncodedVotes, encoded)
	}
	if r.Parts != nil {
		for i := range int(r.Parts.Total()) {
			f.Block = append(f.Block, r.Parts.GetPart(i).Bytes...)
		}
	}
	f.CRC = f.checksum()
	if err := atomicfile.Write(path, 0o600, func(w io.Writer) error { return json.NewEncoder(w).Encode(f) }); err != nil {
		return fmt.Errorf("write the lock record %s: %w", path, err)
	}
	return nil
}

// readLockRecord returns the zero record if the file is missing, belongs to another key or network, or is damaged. In
// the last case, `damage` gives the reason.
func readLockRecord(path, chainID string, address types.Address) (r LockRecord, damage, err error) {
	data, err := textfile.Read(path, maxLockRecordBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil, nil
	}
	if err != nil {
		return r, nil, fmt.Errorf("read the lock record: %w", err)
	}
	f, damage := decodeLockFile(textfile.Plain(data))
	if damage != nil || f.Network != chainID || !bytes.Equal(f.Address, address) {
		return r, damage, nil
	}
	return f.LockRecord, nil, nil
}

// DiscardRecordedVotes removes the votes for a block of another history from a lock record, so that consensus does not
// wait for that block. It keeps the lock, and ignores a missing or damaged file. Call it before Signer.Open.
func DiscardRecordedVotes(path string, blockHash []byte) error {
	data, err := textfile.Read(path, maxLockRecordBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the lock record: %w", err)
	}
	f, damage := decodeLockFile(textfile.Plain(data))
	if damage != nil {
		return nil
	}
	f.Votes = slices.DeleteFunc(f.Votes, func(v *types.Vote) bool { return bytes.Equal(v.BlockID.Hash, blockHash) })
	return f.write(path, f.Network, f.Address)
}

func decodeLockFile(data []byte) (f lockFile, err error) {
	if err := json.Unmarshal(data, &f); err != nil {
		return f, err
	}
	if f.Version != lockRecordVersion {
		return f, fmt.Errorf("it has version %d, and this release reads version %d", f.Version, lockRecordVersion)
	}
	if f.CRC != f.checksum() {
		return f, errors.New("its checksum does not match")
	}
	for _, encoded := range f.EncodedVotes {
		var message cmtproto.Vote
		if err := message.Unmarshal(encoded); err != nil {
			return f, err
		}
		vote, err := types.VoteFromProto(&message)
		if err != nil {
			return f, err
		}
		f.Votes = append(f.Votes, vote)
	}
	if f.Lock != nil && len(f.Block) > 0 {
		if parts := types.NewPartSetFromData(f.Block, types.BlockPartSizeBytes); parts.HasHeader(f.Lock.ID.PartSetHeader) {
			f.Parts = parts
		}
	}
	return f, nil
}
