package archive

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// silenceTimeout limits the wait for an unresponsive volume. It does not limit the total time, which grows with the archive.
const silenceTimeout = 10 * time.Second

// Extent is the first and the last block that an archive is known to have held. Both are 0 if it has no blocks.
type Extent struct{ First, Last ledger.Height }

// LastHeight returns the highest block that the archive in dir is known to have held: the end of
// its manifest, or of a later block file that an outdated manifest does not list. It reads no
// block file, so it does not prove that the blocks are intact.
//
// An error means that the height is unknown. The error wraps ErrNone if dir is missing or has no manifest, as
// with an unmounted volume. The height is 0 only for an archive without blocks.
func LastHeight(dir string) (ledger.Height, error) {
	a, err := OpenManifest(dir)
	if err != nil {
		return 0, err
	}
	e, err := a.extent(func() {})
	return e.Last, err
}

// ReadExtent is like LastHeight, but also fails if the archive does not belong to the network g, or if its volume stops
// responding.
func ReadExtent(dir string, g *genesis.Document) (Extent, error) {
	return whileResponding(dir, func(progress func()) (Extent, error) {
		a, err := readManifest(dir, progress)
		if err != nil {
			return Extent{}, err
		}
		if err := a.Of(g); err != nil {
			return Extent{}, err
		}
		return a.extent(progress)
	})
}

func (a *Archive) extent(progress func()) (Extent, error) {
	files, err := blockFiles(a.Dir, a.Last(), progress)
	if err != nil {
		return Extent{}, err
	}
	e := Extent{a.First(), a.Last()}
	for _, r := range files {
		if e.First == 0 {
			e.First = r.First
		}
		e.Last = max(e.Last, r.Last)
	}
	return e, nil
}

// whileResponding returns the result of `read`, or abandons it after a silenceTimeout without progress.
func whileResponding(dir string, read func(progress func()) (Extent, error)) (Extent, error) {
	var extent Extent
	var responded atomic.Bool
	done := make(chan error, 1)
	go func() {
		var err error
		extent, err = read(func() { responded.Store(true) })
		done <- err
	}()
	for {
		select {
		case err := <-done:
			return extent, err
		case <-time.After(silenceTimeout):
			if !responded.Swap(false) {
				return Extent{}, fmt.Errorf("%s did not respond within %s", dir, silenceTimeout)
			}
		}
	}
}
