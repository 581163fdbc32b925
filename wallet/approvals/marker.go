package approvals

import (
	"errors"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// A backup that was taken during a send has the same bytes as the directory of an interrupted send, but its draft may
// have been withdrawn since. A marker file tells the two apart. The request stores the time at which the marker's inode
// changed, which no copy preserves, and the marker is removed when the request must no longer be resumed.

// hasMarker reports whether a loaded request still has its original marker.
func (s *store) hasMarker(d draft) bool {
	changed, err := changeTime(s.path(d, markerSuffix))
	return err == nil && changed.Equal(d.Request.Marker)
}

// writeMarker creates the marker of a new request, or removes one that is no longer valid. Writing the state afterwards
// makes a removal durable.
func (s *store) writeMarker(d *draft) (err error) {
	path := s.path(*d, markerSuffix)
	switch {
	case d.Request.At.IsZero() || d.Rejection != "":
		if err = os.Remove(path); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	case d.Request.Marker.IsZero():
		if err = atomicfile.WriteFile(path, 0o600, nil); err == nil {
			d.Request.Marker, err = changeTime(path)
		}
	}
	return err
}
