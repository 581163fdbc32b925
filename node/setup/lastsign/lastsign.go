// Package lastsign reads and writes a validator's last-sign state, the record of its latest vote or proposal. Package
// node/validator/signer uses the state to prevent double signing.
//
// It is separate from nodehome because CometBFT's type for the state is in a package that imports libp2p.
package lastsign

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// sectorBytes is the largest write that most disks perform atomically.
const sectorBytes = 512

// checksum returns the value of a last-sign state's "crc" field. It covers the values, not their formatting.
func checksum(s *privval.FilePVLastSignState) string {
	values := fmt.Appendf(nil, "%d/%d/%d/%x/%x", s.Height, s.Round, s.Step, s.Signature, []byte(s.SignBytes))
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(values))
}

// Read reads a last-sign state, whose checksum is optional. If the file is missing or damaged, the
// returned state is empty and the error `lost` gives the reason.
func Read(path string) (state privval.FilePVLastSignState, lost, err error) {
	data, err := textfile.Read(path, textfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return state, err, nil
	}
	if err != nil {
		return state, nil, fmt.Errorf("read validator state: %w", err)
	}
	data = textfile.Plain(data)
	var fields struct{ Height, CRC *string }
	err = jsonfile.UnmarshalWith(cometjson.Unmarshal, data, &state)
	if err == nil {
		err = jsonfile.Unmarshal(data, &fields)
	}
	switch {
	case err != nil:
		lost = fmt.Errorf("%s is damaged: %w", path, err)
	case fields.Height == nil || state.Height < 0:
		lost = fmt.Errorf("%s has no valid height", path)
	case fields.CRC != nil && *fields.CRC != checksum(&state):
		lost = fmt.Errorf("%s is damaged: its checksum does not match", path)
	default:
		return state, nil, nil
	}
	return privval.FilePVLastSignState{}, lost, nil
}

// Save durably writes a last-sign state in CometBFT's JSON format, with a checksum that CometBFT ignores.
//
// The state is saved for every vote, and replacing a file costs several times as much as overwriting it. The JSON
// is therefore padded with spaces to one sector, and a writable file of that size is overwritten in place. The
// checksum detects a sector that a power failure has torn. Any other file is replaced atomically.
func Save(path string, state *privval.FilePVLastSignState) error {
	data, err := cometjson.Marshal(state)
	if err != nil {
		return fmt.Errorf("encode the last-sign state: %w", err)
	}
	data = fmt.Appendf(nil, `{"crc":%q,%s`, checksum(state), data[1:])
	data = append(append(data, bytes.Repeat([]byte{' '}, max(0, sectorBytes-len(data)-1))...), '\n')
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && info.Size() == sectorBytes && len(data) == sectorBytes {
		if file, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			return describeWrite(overwrite(file, data))
		}
	}
	return describeWrite(atomicfile.Write(path, 0o600, atomicfile.Bytes(data)))
}

// overwrite writes and syncs data, and closes the file.
func overwrite(file *os.File, data []byte) error {
	_, err := file.Write(data)
	if err == nil {
		err = syncData(file)
	}
	return errors.Join(err, file.Close())
}

func describeWrite(err error) error {
	if err != nil {
		return fmt.Errorf("write the last-sign state: %w", err)
	}
	return nil
}
