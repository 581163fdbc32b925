//go:build long

package network

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/tools/audit"
)

// cutAudit cuts the power of an audit's work directory. An audit saves a checkpoint when it reaches a damaged file, so damaging
// each file of the archive in turn gives checkpoints at fixed heights. Verified files are damaged too, so the audit can finish
// only if it never loses a checkpoint.
func cutAudit(n *Network, archived string, random *rand.Rand, counts *cutCounts) (cuts int) {
	t, source, work := n.t, n.t.TempDir(), n.t.TempDir()
	copyDir(n, archived, source)
	arguments := []string{"audit", "--json", "--work", work, source}
	want := readAuditReport(n, n.tally(0, arguments...))

	d := NewDisk(t, work, random)
	files, _ := filepath.Glob(filepath.Join(source, "blocks-*"))
	if len(files) < 2 {
		t.Fatalf("the archive has the files %v", files)
	}
	var saved ledger.Height
	run := func(limit int, loss Loss) *process {
		p, operations := d.run(limit, loss, nil, append([]string{Build(t)}, arguments...))
		if p.code >= 0 && (p.code != 1 || !strings.Contains(p.output(), "blocks-")) {
			t.Fatalf("the audit exited with code %d: %s", p.code, p.output())
		}
		before := saved
		if saved = auditCheckpoint(n, work); saved < before {
			t.Fatalf("the checkpoint went back from block %d to %d", before, saved)
		}
		t.Logf("%s after %d operations: checkpoint at block %d", loss, operations, saved)
		return p
	}
	for i, next := range files[1:] {
		toggleDamage(n, next)
		before := saved
		for range perLap(1, 5) {
			if run(random.IntN(auditOperations), Losses[random.IntN(len(Losses))]).code < 0 {
				cuts++
				counts.add("audit")
			}
		}
		if run(atExit, Discarded); saved <= before {
			t.Fatalf("the audit stopped at %s, but its checkpoint is still at block %d", next, saved)
		}
		toggleDamage(n, next)
		toggleDamage(n, files[i])
	}
	if got := readAuditReport(n, n.tally(0, arguments...)); !reflect.DeepEqual(got, want) {
		t.Fatalf("the resumed audit reports\n%v\nbut an uninterrupted one\n%v", got, want)
	}
	return cuts
}

// auditOperations is the approximate number of disk operations with which an audit resumes, verifies a file, and saves a checkpoint.
const auditOperations = 260

// toggleDamage flips a bit in a file's first block, or restores that bit.
func toggleDamage(n *Network, file string) {
	data, err := os.ReadFile(file)
	if err != nil {
		n.t.Fatal(err)
	}
	data[100] ^= 1
	write(n.t, file, string(data))
}

// auditCheckpoint returns the height from which the audit in a work directory would resume.
func auditCheckpoint(n *Network, work string) ledger.Height {
	var progress struct{ Report audit.Report }
	files, _ := filepath.Glob(filepath.Join(work, "*", "progress.json"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err := errors.Join(err, json.Unmarshal(data, &progress)); err != nil {
			n.t.Fatalf("%s: %v", file, err)
		}
	}
	return progress.Report.Last
}

// readAuditReport decodes a report without its duration.
func readAuditReport(n *Network, text string) (report map[string]any) {
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		n.t.Fatalf("%v in %s", err, text)
	}
	delete(report, "seconds")
	return report
}
