package signer

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config/atomicfile"
)

// sectorBytes is the largest write that disks perform atomically.
const sectorBytes = 512

// saveLastSignState durably writes a last-sign state in CometBFT's JSON format.
//
// The state is saved for every vote, and replacing a file costs several times as much as overwriting it. The JSON
// is therefore padded with spaces to one sector, and a writable file of that size is overwritten in place. A power
// failure leaves the old or the new sector. Any other file is replaced atomically.
func saveLastSignState(path string, state *privval.FilePVLastSignState) error {
	data, err := cometjson.Marshal(state)
	if err != nil {
		return fmt.Errorf("encode the last-sign state: %w", err)
	}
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
