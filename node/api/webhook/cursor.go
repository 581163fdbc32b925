package webhook

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/rpc/wire"
)

// cursorFile stores a webhook's cursor.
type cursorFile struct {
	path    string
	network string // the network ID; a cursor is meaningless on another network
}

// cursorRecord is the file's content, in JSON.
type cursorRecord struct {
	NetworkID   string `json:"networkId"`
	wire.Cursor `json:"cursor"`
	Block       passedBlock `json:"block,omitzero"`
}

// read returns the cursor. ok is false if the file does not exist.
func (f cursorFile) read() (c cursorRecord, ok bool, err error) {
	text, err := textfile.Read(f.path, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return c, false, nil
	}
	if err != nil {
		return c, false, fmt.Errorf("webhook cursor: %w", err)
	}
	var r cursorRecord
	if err := json.Unmarshal(text, &r); err != nil || r.NetworkID == "" || r.Cursor.Index < wire.IndexBlockBegin {
		return c, false, fmt.Errorf("webhook cursor %s is damaged: set it to the last cursor "+
			"that the receiver processed, {\"networkId\":%q,\"cursor\":{\"height\":…,\"index\":…}}, "+
			"or delete it to reset the webhook", f.path, f.network)
	}
	if r.NetworkID != f.network {
		return c, false, fmt.Errorf("webhook cursor %s belongs to the network %q, not %q: delete it to reset the webhook", f.path, r.NetworkID, f.network)
	}
	return r, true, nil
}

// write replaces the cursor atomically and durably.
func (f cursorFile) write(c wire.Cursor, block passedBlock) error {
	text, err := json.Marshal(cursorRecord{f.network, c, block})
	if err != nil {
		return err
	}
	if err := atomicfile.WriteFile(f.path, 0o600, append(text, '\n')); err != nil {
		return fmt.Errorf("webhook cursor: %w", err)
	}
	return nil
}
