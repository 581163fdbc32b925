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
	Restored    *origin     `json:"restored,omitempty"` // set by datadir.MarkRestoredCursors, until the next write
}

// origin identifies a cursor as it was in a backup.
type origin struct {
	NodeID string      `json:"nodeId"`
	Cursor wire.Cursor `json:"cursor"`
}

// isForeign reports whether a cursor comes from the backup of a node other than nodeID, and the operator has not edited
// it since. It then shows the progress of that node's receiver.
func (r cursorRecord) isForeign(nodeID string) bool {
	return r.Restored != nil && r.Restored.NodeID != nodeID && r.Restored.Cursor == r.Cursor
}

// errCursorLost means that a webhook had no cursor after a join or a restore.
var errCursorLost = errors.New("the webhook has no cursor, and the node's data was restored")

// read returns the cursor. ok is false if the file does not exist. The error is errCursorLost after markLost.
func (f cursorFile) read() (c cursorRecord, ok bool, err error) {
	text, err := textfile.Read(f.path, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return c, false, nil
	}
	if err != nil {
		return c, false, fmt.Errorf("webhook cursor: %w", err)
	}
	var r struct {
		cursorRecord
		Cursor *wire.Cursor `json:"cursor"` // nil if lost
	}
	if err := json.Unmarshal(text, &r); err != nil || r.NetworkID == "" || r.Cursor != nil && r.Cursor.Index < wire.IndexBlockBegin {
		return c, false, fmt.Errorf("webhook cursor %s is damaged: set it to the last cursor "+
			"that the receiver processed, {\"networkId\":%q,\"cursor\":{\"height\":…,\"index\":…}}, "+
			"or delete it to reset the webhook", f.path, f.network)
	}
	if r.NetworkID != f.network {
		return c, false, fmt.Errorf("webhook cursor %s belongs to the network %q, not %q: delete it to reset the webhook", f.path, r.NetworkID, f.network)
	}
	if r.Cursor == nil {
		return c, false, errCursorLost
	}
	r.cursorRecord.Cursor = *r.Cursor
	return r.cursorRecord, true, nil
}

// write replaces the cursor atomically and durably.
func (f cursorFile) write(c wire.Cursor, block passedBlock) error {
	return f.replace(cursorRecord{NetworkID: f.network, Cursor: c, Block: block})
}

// markLost stores a null cursor, so that a later start does not take the webhook for a new one.
func (f cursorFile) markLost() error {
	return f.replace(map[string]any{"networkId": f.network, "cursor": nil})
}

func (f cursorFile) replace(content any) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	if err := atomicfile.WriteFile(f.path, 0o600, append(text, '\n')); err != nil {
		return fmt.Errorf("webhook cursor: %w", err)
	}
	return nil
}
