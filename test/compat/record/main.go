// Command record writes the test data of the newest release in released.All. Run it from
// the repository root:
//
//	go run ./test/compat/record
//
// It builds the release from Git history and records its interfaces. It then runs a
// network with that binary, using only commands and JSON-RPC, performs every kind of
// operation, and saves the responses and the stored data. Finally, it does the same for a
// successor of that network. The network runs for about three minutes, because a proposal
// and some payments have to expire. The TypeScript package needs Node.js 26 and npm.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

func main() {
	flag.Parse()
	if err := run(released.Latest()); err != nil {
		fmt.Fprintln(os.Stderr, "record:", err)
		os.Exit(1)
	}
}

func run(r released.Release) error {
	if _, err := os.Stat(r.Testdata(homes.File)); err == nil { // written last
		return fmt.Errorf("%s is already recorded; add the new release to released.All first", r.Name)
	}
	work, err := os.MkdirTemp("", "tallystick-record-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	source, err := r.CachedSource()
	if err := errors.Join(err, os.MkdirAll(r.Testdata(""), 0o755)); err != nil {
		return err
	}
	program, err := r.Build(source, work)
	if err != nil {
		return err
	}
	if out, err := exec.Command("test/compat/record/interfaces.sh", r.Commit, source, r.Testdata("")).CombinedOutput(); err != nil {
		return fmt.Errorf("record the interfaces: %w\n%s", err, out)
	}
	return newMaker(r, program, work).recordData()
}

// recordData runs the network and packs its data. The steps panic on failure, since none
// can be retried.
func (m *maker) recordData() (err error) {
	defer m.stop(os.Kill)
	go m.receive()
	defer func() {
		if problem := recover(); problem != nil {
			log, _ := os.ReadFile(filepath.Join(m.dir, "node.log"))
			err = fmt.Errorf("%v\n%s", problem, log[max(0, len(log)-2000):])
		}
	}()
	must(os.Mkdir(m.output(""), 0o700))

	m.found()
	m.start()
	m.exercise()
	m.recordPayments()
	m.recordKeys()
	m.recordApprovals()
	m.recordDeposits()
	m.waitIdle()
	m.backUp()
	m.exportSnapshot()
	m.waitIdle()
	m.writeFiles(m.release.Testdata("homes"))
	m.record()
	m.backUp()
	m.tally("archive", "create", "--home", m.home(), m.output(homes.Archive))
	m.stop(os.Interrupt)
	m.saveHome(homes.Stopped)

	m.start()
	m.pay("before the kill")
	m.waitIdle()
	m.stop(os.Kill)
	m.saveHome(homes.Killed)

	m.useRemoteSigner()
	m.saveHome(homes.SignerNode)

	m.recordLostBlocks()
	m.recordMempool()
	m.recordCursors()
	m.recordSuccessor()
	return homes.Pack(m.release.Testdata(homes.File), m.output(""), m.recording)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
