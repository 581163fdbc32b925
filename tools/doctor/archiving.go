package doctor

import (
	"fmt"
	"time"
)

// archiveBacklog allows two of the ranges in which an archive is written.
func (e *evidence) archiveBacklog() backlog {
	if e.archive.dir == "" || e.archive.err != nil {
		return backlog{}
	}
	processed := uint64(e.archive.last)
	if processed == 0 { // a new archive starts at the node's first block
		processed = uint64(e.base())
	}
	return backlog{processed: processed, maxBlocks: 2000, maxTime: 30 * time.Minute}
}

// stalledArchive finds a readable archive that the node does not extend.
func stalledArchive(e *evidence) []Finding {
	a, failing := e.archive, sample(e.metrics, "tallystick_archive_failing") > 0
	// A running node reports the first block of its index, and may still have earlier blocks to archive.
	gap := a.last > 0 && e.base() > a.last+1 && (failing || e.metrics == nil)
	f := Finding{Severity: Warning, Cost: "blocks that are not archived are not pruned, so the disk keeps filling"}
	switch {
	case a.err != nil: // reported by configuredArchive
		return nil
	case gap:
		f.Problem = fmt.Sprintf("archiving has stopped: the archive %s ends at block %d, but this node's history starts at block %d",
			a.dir, a.last, e.base())
		f.Remedy = "extend a copy of the archive with `tally archive create` on a node that has the missing blocks, " +
			"or start another archive in a new directory; see \"Closing a gap\" in docs/operate/archives.md"
	case failing:
		f.Problem = "the node cannot extend or verify its archive (storage.archive)"
		f.Remedy = "find the cause in the node's log, and check that the archive's volume is mounted, is writable and has free space"
	case e.overdue(e.archiveBacklog()):
		f.Problem = fmt.Sprintf("the archive %s ends at block %d, but this node is at block %d", a.dir, a.last, e.status.Height)
		f.Remedy = "wait if the archive is catching up; otherwise check the node's log, and whether the archive's disk responds"
	default:
		return nil
	}
	return []Finding{f}
}
