package webhook

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// cursorExtension follows the webhook's name in the name of its cursor file.
const cursorExtension = ".json"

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

	Rejected *rejectedFrom `json:"rejected,omitempty"` // only with a null cursor
}

// rejectedFrom records that a webhook's `from` was beyond the next block. It must stay rejected after the chain has passed it.
type rejectedFrom struct {
	From      ledger.Height `json:"from"`
	NextBlock ledger.Height `json:"nextBlock"`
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

// read returns the file's content. ok is false if the file does not exist, or its cursor is null.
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
		Cursor *wire.Cursor `json:"cursor"`
	}
	if err := json.Unmarshal(text, &r); err != nil || r.NetworkID == "" || r.Cursor != nil && r.Cursor.Index < wire.IndexBlockBegin {
		return c, false, fmt.Errorf("webhook cursor %s is damaged: set it to the last cursor "+
			"that the receiver processed, {\"networkId\":%q,\"cursor\":{\"height\":…,\"index\":…}}, "+
			"or delete it and set the webhook's `from`", f.path, f.network)
	}
	if r.NetworkID != f.network {
		return c, false, fmt.Errorf("webhook cursor %s belongs to the network %q, not %q: delete it and set the webhook's `from`", f.path, r.NetworkID, f.network)
	}
	if r.Cursor == nil {
		return r.cursorRecord, false, nil
	}
	r.cursorRecord.Cursor = *r.Cursor
	return r.cursorRecord, true, nil
}

// write replaces the cursor atomically and durably.
func (f cursorFile) write(c wire.Cursor, block passedBlock) error {
	return f.replace(cursorRecord{NetworkID: f.network, Cursor: c, Block: block})
}

// reject stores a null cursor, and the reason for it.
func (f cursorFile) reject(r *rejectedFrom) error {
	return f.replace(map[string]any{"networkId": f.network, "cursor": nil, "rejected": r})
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
