package webhook

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/rpc/wire"
)

// cursorFile is where a hook's cursor stands.
type cursorFile struct {
	path    string
	network string // the network's ID: a cursor of another says nothing
}

// cursorRecord is the file's content, in JSON.
type cursorRecord struct {
	NetworkID string      `json:"networkId"`
	Cursor    wire.Cursor `json:"cursor"`
}

// read returns the cursor; ok is false where there is none yet.
func (f cursorFile) read() (c wire.Cursor, ok bool, err error) {
	text, err := readFile(f.path, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return c, false, nil
	}
	if err != nil {
		return c, false, fmt.Errorf("webhook cursor: %w", err)
	}
	var r cursorRecord
	if err := json.Unmarshal(text, &r); err != nil || r.NetworkID == "" || r.Cursor.Index < wire.IndexBlockBegin {
		return c, false, fmt.Errorf("webhook cursor %s is damaged: write into it where to go on, {\"networkId\":%q,\"cursor\":{\"height\":…,\"index\":…}}, "+
			"as the receiver knows it; or delete it, and the webhook begins anew", f.path, f.network)
	}
	if r.NetworkID != f.network {
		return c, false, fmt.Errorf("webhook cursor %s is of the network %q, and this is %q: delete it, and the webhook begins anew", f.path, r.NetworkID, f.network)
	}
	return r.Cursor, true, nil
}

// write puts the cursor on the disk. When it returns, the cursor is there, and not
// before: a file that is half written has another name.
func (f cursorFile) write(c wire.Cursor) error {
	text, err := json.Marshal(cursorRecord{f.network, c})
	if err != nil {
		return err
	}
	if err := atomicfile.WriteFile(f.path, 0o600, append(text, '\n')); err != nil {
		return fmt.Errorf("webhook cursor: %w", err)
	}
	return nil
}
