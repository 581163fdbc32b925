package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator/fork"
)

// archiveState describes the configured archive.
type archiveState struct {
	dir  string // empty if none is configured
	last ledger.Height
	err  error // why last is unknown
}

// readArchive finds the last block of the configured archive. Call readArchive before reading the node's
// height, because a running node extends the archive.
func (e *evidence) readArchive() {
	if e.configErr != nil || e.settings.Storage.Archive == "" {
		return
	}
	a := &e.archive
	a.dir = config.In(string(e.home), e.settings.Storage.Archive)
	a.last, a.err = archive.LastHeight(a.dir)
	if errors.Is(a.err, archive.ErrNone) && e.archiveIsNew() {
		a.err = nil
	}
}

// archiveIsNew reports whether an archive lacks a manifest only because nothing has been archived yet. That is
// the case if the archive has no blocks, and the node has either initialized the archive or never run.
func (e *evidence) archiveIsNew() bool {
	entries, err := os.ReadDir(e.archive.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	initialized := false
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "blocks-") {
			return false
		}
		initialized = initialized || entry.Name() == "genesis.json"
	}
	_, err = os.Lstat(e.home.StartedFile())
	return initialized || e.empty && errors.Is(err, fs.ErrNotExist)
}

// height returns the node's last block, if that is known.
func (e *evidence) height() (height ledger.Height, known bool) {
	if !e.running {
		return e.stored.height, e.stored.heightKnown
	}
	if e.status == nil {
		return 0, false
	}
	// The status reports the index's height, which lags behind the ledger's while the index is being rebuilt.
	return ledger.Height(max(e.status.Height, uint64(sample(e.metrics, "tallystick_app_height")))), true
}

// archiveAhead reports whether the configured archive has blocks that the node lacks.
func (e *evidence) archiveAhead() bool {
	height, known := e.height()
	return known && e.archive.last > height
}

// configuredArchive finds an archive that is unreadable or has later blocks than the node.
func configuredArchive(e *evidence) []Finding {
	a := e.archive
	if a.err != nil {
		return []Finding{{
			Severity: Failure,
			Problem:  fmt.Sprintf("the archive %s (storage.archive) cannot be read: %v", a.dir, a.err),
			Cost: "blocks are not archived or pruned, and it is unknown whether the archive has later blocks " +
				"than this node",
			Remedy: "mount the archive's volume or correct storage.archive, then run `tally archive verify`; " +
				"if there has never been an archive, run `tally archive create`; " +
				"do not run `tally resume-votes` until the archive is readable",
		}}
	}
	if !e.archiveAhead() {
		return nil
	}
	height, _ := e.height()
	return []Finding{{
		Severity: Failure,
		Problem:  fmt.Sprintf("the archive %s has blocks up to %d, but this node only up to %d", a.dir, a.last, height),
		Cost: "if validators continue from this node's height, the chain forks and the receipts " +
			"for the later blocks become invalid",
		Remedy: fmt.Sprintf("unless the node is fetching these blocks from its peers, "+
			"stop it and run `tally archive restore --home %s %s`; do not run `tally resume-votes`",
			e.home, a.dir),
	}}
}

// lostData reports whether a stopped node has no blocks although it has stored blocks in the past.
func (e *evidence) lostData() bool {
	if height, known := e.height(); e.running || !known || height > 0 {
		return false
	}
	g, err := genesis.Read(e.home.GenesisFile())
	if err != nil {
		return false // reported by genesisDocument
	}
	marker, err := fork.NewMarker(e.home.StartedFile(), g.Doc)
	return err == nil && marker.Started()
}

// lostBlocks describes the committed blocks that the node has lost and still lacks, or returns "".
func (e *evidence) lostBlocks() string {
	height, known := e.height()
	g, err := genesis.Read(e.home.GenesisFile())
	if !known || err != nil {
		return "" // other checks report the cause
	}
	lost, err := datadir.ReadLostBlocks(e.home, g.Network.Hash)
	if err != nil {
		return err.Error()
	}
	return cmp.Or(e.stored.lost.Problem(height), lost.Problem(height))
}

// missingData finds lost blocks, or a data directory that has been lost.
func missingData(e *evidence) []Finding {
	if _, err := datadir.ReadLastCopy(e.home); err != nil && !e.empty {
		return []Finding{{Severity: Failure, Problem: err.Error(), Cost: "the node cannot start, and its backups and archives fail",
			Remedy: "before you move the file, compare the last block of `tally audit` for this home with `tally restore --check` and `tally archive list`"}}
	}
	if problem := e.lostBlocks(); problem != "" && !e.empty {
		return []Finding{{Severity: Failure, Problem: "this node has lost committed blocks: " + problem,
			Cost: "a validator does not vote until it has them again, because it would fork the chain", Remedy: datadir.LostBlocksRemedy}}
	}
	if !e.empty || !e.lostData() { // damagedStores reports a directory that lacks only the blocks
		return nil
	}
	return []Finding{{Severity: Failure, Problem: "the node has stored blocks before, but " + e.home.DataDir() + " contains no blocks",
		Cost:   "a validator cannot vote until its blocks are recovered",
		Remedy: "check that the data volume is mounted; otherwise recover with `tally join`, `tally restore` or `tally archive restore`"}}
}

// conflictingHistories finds stored evidence of a validly signed conflicting history.
func conflictingHistories(e *evidence) (out []Finding) {
	dir := e.home.ConflictsDir()
	conflicts, err := fork.ReadConflicts(dir)
	remedy := "stop accepting payments, keep a copy of " + dir + ", and agree with the other operators which history is valid; see docs/recover/forks.md"
	for _, c := range conflicts {
		out = append(out, Finding{Severity: Failure, Problem: "the network has two histories: " + c.String(),
			Cost: "receipts issued on one history are invalid on the other", Remedy: remedy})
	}
	if err != nil {
		out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("evidence of a conflicting history cannot be read: %v", err),
			Cost: "the network may have two histories", Remedy: remedy})
	}
	return out
}

// divergedPeers finds peers that claim a different history. Their claim needs no valid signatures.
func divergedPeers(e *evidence) []Finding {
	peers := sample(e.metrics, "tallystick_diverged_peers")
	if peers == 0 {
		return nil
	}
	return []Finding{{Severity: Warning,
		Problem: fmt.Sprintf("in the last five minutes, this node has disconnected %.0f of its peers for a different history", peers),
		Cost:    "either those peers or this node cannot follow the network",
		Remedy:  "find the peers in the node's log. Before changing any data, " + compareHistory}}
}
