package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// maxCursorBytes bounds a webhook's cursor file, which has about 300 bytes.
const maxCursorBytes = 1 << 20

// MarkRestoredCursors records in each webhook cursor of a staged backup which node it belongs to, and its value. A
// webhook can then tell another node's cursor from one that the operator has set, however much later it is enabled.
func MarkRestoredCursors(staged nodehome.Dir, nodeID string) error {
	entries, err := os.ReadDir(staged.WebhooksDir())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		err = errors.Join(err, markCursor(filepath.Join(staged.WebhooksDir(), e.Name()), nodeID))
	}
	return err
}

// markCursor skips a damaged file, which must not prevent a restore. Its webhook reports it.
func markCursor(path, nodeID string) error {
	var record map[string]any
	text, err := textfile.Read(path, maxCursorBytes)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return err
	}
	if err != nil || json.Unmarshal(text, &record) != nil || record["cursor"] == nil {
		return nil
	}
	if earlier, _ := record["restored"].(map[string]any); reflect.DeepEqual(earlier["cursor"], record["cursor"]) {
		return nil // the node had restored this cursor itself, and had not used it
	}
	record["restored"] = map[string]any{"nodeId": nodeID, "cursor": record["cursor"]}
	if text, err = json.Marshal(record); err != nil {
		return err
	}
	return atomicfile.WriteFile(path, 0o600, append(text, '\n'))
}
