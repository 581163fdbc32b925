package wal

import (
	"cmp"
	"io"
	"slices"

	"github.com/cometbft/cometbft/consensus"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

// markers is what a WAL's end-of-height markers show about a committed height.
type markers struct {
	found      bool // the WAL has the marker of that height; always true for height 0, which needs none
	nextFound  bool // the WAL has the marker of the next height
	overflowed bool
	file       int   // the index of the newest file with the marker, or 0
	offset     int64 // the end of the marker's first occurrence in that file, or 0
}

// findMarkers reads each file at most once, newest first. Like CometBFT, it gives up if the latest marker is of an
// earlier height.
func (s snapshot) findMarkers(head string, committed int64) (m markers, err error) {
	var latest int64
	for i, f := range slices.Backward(s) {
		r, lastInFile := reader{file: f}, int64(0)
		for rec := range r.all {
			height := rec.marker().GetHeight()
			if height <= 0 { // each new head may begin with height 0
				continue
			}
			if height == committed && !m.found {
				m.found = true
				m.file = i
				m.offset = r.offset
			}
			lastInFile, m.nextFound = height, m.nextFound || height == committed+1
		}
		if latest = cmp.Or(latest, lastInFile); r.err != nil || m.found || 0 < latest && latest < committed {
			return m, r.err
		}
	}
	m.found = committed == 0
	if latest == 0 {
		m.overflowed, err = s.trimmed(head)
	}
	return m, err
}

// replayRange returns an unused reader for each file with records that Replay selects, oldest first.
func (s snapshot) replayRange(head string, committed int64) (readers []reader, err error) {
	m, err := s.findMarkers(head, committed)
	if err != nil || len(s) == 0 || m.nextFound || !m.found && !m.overflowed {
		return nil, err
	}
	for _, f := range s[m.file:] {
		readers = append(readers, reader{file: f})
	}
	readers[0].offset = m.offset
	return readers, nil
}

// Replay returns the records that consensus should replay for the height after `committed`, in the WAL's encoding:
//
//   - none if the WAL has the marker of that next height;
//   - all if `committed` is 0 or the WAL has overflowed;
//   - otherwise those after the marker of `committed`, or none if it is missing.
//
// It omits damaged and nested records, and those that CometBFT cannot decode. Consensus may have the WAL open: its
// later changes do not affect the stream. The caller must close the stream.
//
// The stream also omits the records that `admit` rejects. It calls that function when a record's first byte is requested.
func Replay(head string, committed int64, admit func(*cmtcons.WALMessage) bool) (io.ReadCloser, error) {
	s, err := openSnapshot(head)
	if err != nil {
		return nil, err
	}
	readers, err := s.replayRange(head, committed)
	if err != nil {
		s.close()
		return nil, err
	}
	return &replay{files: s, readers: readers, admit: admit}, nil
}

type replay struct {
	files   snapshot
	readers []reader // of the remaining files
	admit   func(*cmtcons.WALMessage) bool
	unread  []byte // the rest of the current record
}

func (p *replay) Read(to []byte) (int, error) {
	for len(p.unread) == 0 {
		if len(p.readers) == 0 {
			return 0, io.EOF
		}
		r := &p.readers[0]
		switch rec, ok := r.next(); {
		case r.err != nil:
			return 0, r.err
		case !ok:
			r.window, p.readers = nil, p.readers[1:]
		case rec.intact:
			message := decode(rec.raw)
			if _, err := consensus.WALFromProto(message); err == nil && p.admit(message) {
				p.unread = rec.raw
			}
		}
	}
	n := copy(to, p.unread)
	p.unread = p.unread[n:]
	return n, nil
}

func (p *replay) Close() error {
	p.files.close()
	*p = replay{}
	return nil
}
