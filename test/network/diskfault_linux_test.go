//go:build long

package network

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	faultsBinary = flag.String("faults.binary", "", "the absolute path of a tally binary to test with disk faults, instead of this source")
	faultsCases  = flag.Int("faults.cases", 0, "the number of disk faults, instead of the default")
)

// faultParts names the parts of a database that a fault can hit. The first five are in tables. "live" is the table that
// the running node has just written in a compaction.
var faultParts = []string{"data", "index", "meta", "footer", "live", "olderlog", "newestlog", "manifest", "manifestend"}

// diskFault is a kind of case. Its action is "flip", "read" or, for the control, "none".
type diskFault struct{ database, action, part string }

// After one flipped bit or failed read in any database, a validator answers like its intact peer, or stops and names a
// remedy after which it does. It never signs conflicting votes.
func TestDiskFaultsNeverCauseWrongAnswers(t *testing.T) {
	t.Parallel()
	random, binary := Random(t), *faultsBinary
	if binary == "" {
		binary = Build(t)
	}
	fixture := newDiskFixture(t, binary, random)
	var mu sync.Mutex // guards outcomes
	outcomes := map[string]int{}
	t.Cleanup(func() { t.Logf("disk faults: %v", outcomes) })
	for i, fault := range planDiskFaults(cmp.Or(*faultsCases, Rounds(t, 3, 10, 1000)), random) {
		seed := random.Uint64()
		t.Run(fmt.Sprintf("%d-%s-%s-%s", i, fault.database, fault.action, fault.part), func(t *testing.T) {
			t.Parallel()
			c := diskCase{diskFixture: fixture, diskFault: fault, t: t, n: fixture.clone(t), random: rand.New(rand.NewPCG(seed, 0))}
			outcome := c.run()
			mu.Lock()
			defer mu.Unlock()
			outcomes[outcome]++
		})
	}
}

// planDiskFaults returns a control and `count` faults. A small sample has every database, and the faults that Pebble
// itself is most likely to overlook. Larger ones repeat all kinds, with twice as many flips as failed reads.
func planDiskFaults(count int, random *rand.Rand) []diskFault {
	plan := []diskFault{
		{"receipts", "none", "data"},
		{"receipts", "flip", "data"}, {"blocks", "flip", "manifestend"}, {"blocks", "read", "data"},
		{"state", "flip", "olderlog"}, {"ledger", "flip", "newestlog"}, {"evidence", "flip", "index"},
	}
	var all []diskFault
	for _, database := range slices.Sorted(maps.Keys(faultDatabases)) {
		for _, part := range faultParts {
			for _, action := range []string{"flip", "flip", "read"} {
				all = append(all, diskFault{database, action, part})
			}
		}
	}
	for len(plan) <= count {
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		plan = append(plan, all...)
	}
	return plan[:1+count]
}

// diskCase is one fault in a copy of the fixture.
type diskCase struct {
	*diskFixture
	diskFault
	t      *testing.T
	n      *Network
	random *rand.Rand
	disk   *Disk        // nil unless a read fails
	nonce  ledger.Nonce // of the next new payment
}

func (c *diskCase) home() string { return string(c.n.Home(damagedNode)) }

func (c *diskCase) dir() string { return filepath.Join(c.home(), faultDatabases[c.database]) }

// run returns a word for how the node dealt with the fault.
func (c *diskCase) run() (outcome string) {
	if c.action == "read" {
		c.disk = NewDisk(c.t, c.home(), c.random)
	}
	c.t.Cleanup(c.n.cleanUp)
	c.startWithFault()
	outcome = "continued"
	if !c.works() {
		if c.action == "none" {
			c.t.Fatal("the node stopped without a fault")
		}
		outcome = c.followRemedy()
		c.n.Start(damagedNode)
		if !c.works() {
			c.t.Fatalf("the remedy did not work: %s", lastLines(c.n.Log(damagedNode), 1))
		}
	}
	c.n.Kill(c.n.All()...)
	c.checkLogs()
	if state, _ := os.ReadFile(c.home() + ".fault"); string(state) == "armed" {
		return "unread"
	}
	return outcome
}

// startWithFault starts both nodes. If the fault is in a table, it returns once the node has compacted or stopped.
func (c *diskCase) startWithFault() {
	c.n.Start(intactNode)
	if c.part == "live" {
		c.n.Start(damagedNode)
		c.awaitCompaction()
		c.n.WaitHeight(damagedNode, c.height)
		c.inject(slices.MaxFunc(matchingFiles(c.t, c.dir(), "*.sst"), func(a, b span) int { return a.length - b.length }))
		return
	}
	spans := c.files[c.database].parts[c.part]
	target := spans[c.random.IntN(len(spans))]
	c.inject(target)
	c.n.Start(damagedNode)
	if filepath.Ext(target.file) == ".sst" {
		c.awaitCompaction()
	}
}

// inject applies the fault to a random byte of a span.
func (c *diskCase) inject(s span) {
	path, offset := filepath.Join(faultDatabases[c.database], s.file), s.offset+c.random.IntN(s.length)
	switch c.action {
	case "flip":
		bit := c.random.IntN(8)
		c.t.Logf("flipping bit %d of byte %d of %s", bit, offset, path)
		flipInPlace(c.t, filepath.Join(c.home(), path), offset, bit)
	case "read":
		read := 1
		if strings.HasPrefix(c.part, "manifest") { // a node may check the manifest before Pebble reads it
			read += c.random.IntN(2)
		}
		c.t.Logf("failing read %d of byte %d of %s", read, offset, path)
		c.disk.send("fail", read, offset, path)
		c.n.Until("the disk has received the fault", func() error {
			_, err := os.Stat(c.home() + ".fault")
			return err
		})
	}
}

// await waits for a condition. It returns false if the damaged node stops first.
func (c *diskCase) await(what string, condition func() error) bool {
	c.n.Until(what, func() error {
		c.n.mustRun(intactNode, what)
		if !c.n.Running(damagedNode) {
			return nil
		}
		return condition()
	})
	return c.n.Running(damagedNode)
}

func (c *diskCase) awaitCompaction() {
	c.await("the node has compacted its tables", func() error {
		for _, table := range matchingFiles(c.t, c.dir(), "*.sst") {
			if slices.Contains(c.files[c.database].tables, table) {
				return errors.New(table.file + " remains")
			}
		}
		return nil
	})
}

// works checks that the damaged node gives every answer, and then takes part in new blocks. It returns false if the
// node stops.
func (c *diskCase) works() bool { return c.catchesUp() && c.answersAll() && c.votes() }

// catchesUp waits for the fixture's height. Until then, a node answers for an earlier height, but must not deny a payment.
func (c *diskCase) catchesUp() bool {
	return c.await("the node has the fixture's blocks", func() error {
		_ = c.compare(c.lookup, c.lookup+1) // an error is not a denial
		status, err := c.n.RPC(damagedNode).Status(c.t.Context())
		if err == nil && status.Height < c.height {
			return fmt.Errorf("it is at height %d", status.Height)
		}
		return err
	})
}

// answersAll allows errors while the node stops or repairs itself, but not if it just keeps committing blocks.
func (c *diskCase) answersAll() bool {
	const patience = 15 // heights at which the node was asked
	failedAt := map[uint64]bool{}
	return c.await("the node answers every question", func() (failure error) {
		status, err := c.n.RPC(damagedNode).Status(c.t.Context())
		if err != nil || failedAt[status.Height] {
			return errors.Join(errors.New("no block since the last failed query"), err)
		}
		for from := 0; from < len(c.questions); from += batch {
			failure = cmp.Or(failure, c.compare(from, min(from+batch, len(c.questions))))
		}
		if failedAt[status.Height] = true; failure != nil && len(failedAt) > patience {
			c.t.Fatalf("the node neither answers nor stops: %v", failure)
		}
		return failure
	})
}

// lookupHeight matches the node's current height in a result of ledger_findPayment.
var lookupHeight = regexp.MustCompile(`^(\{"status":"\w+"),"height":\d+`)

// compare asks the questions in [from, to). It ends the test at a wrong answer, and otherwise returns the first error.
func (c *diskCase) compare(from, to int) (failure error) {
	var requests []request
	for i := from; i < to; i++ {
		requests = append(requests, newRequest(i, c.questions[i]))
	}
	var responses []response
	if err := c.n.RPC(damagedNode).post(c.t.Context(), requests, &responses); err != nil {
		return err
	}
	if len(responses) != len(requests) {
		c.t.Fatalf("got %d responses to %d requests", len(responses), len(requests))
	}
	for _, r := range responses {
		q, want := c.questions[r.ID], c.answers[r.ID]
		switch {
		case r.Error != nil && r.Error.Code == wire.CodeNotFound:
			c.t.Fatalf("wrong answer to %s: %v", q, r.Error)
		case r.Error != nil:
			failure = cmp.Or(failure, fmt.Errorf("%s: %w", q, r.Error))
		case !bytes.Equal(lookupHeight.ReplaceAll(r.Result, []byte("$1")), lookupHeight.ReplaceAll(want, []byte("$1"))):
			c.t.Fatalf("wrong answer to %s: %.1000s\nthe intact node answered: %.1000s", q, r.Result, want)
		}
	}
	return failure
}

// votes pays through the damaged node, from an account that no question is about, until the node has the same receipt as
// its peer and has signed for one of the new blocks.
func (c *diskCase) votes() bool {
	before := c.n.WaitHeight(intactNode, c.height).Height
	return c.await("the node pays and votes", func() error {
		payment := Ask("ledger_sendRawTransactionSync", wire.Bytes(c.n.Transfer(accounts/2, c.nonce, 1, 0)), receiptWithin)
		got, err := c.n.RPC(damagedNode).Call(c.t.Context(), payment)
		if rpcErr, answered := isRPCError(err); answered && rpcErr.Code == wire.CodeRejected {
			c.t.Fatalf("wrong answer to a valid payment: %v", err)
		}
		if err != nil {
			return err
		}
		if want := c.n.Answers(intactNode, payment)[0]; !bytes.Equal(got, want) {
			c.t.Fatalf("wrong answer to a payment: %s\nthe intact node answered: %s", got, want)
		}
		c.nonce++
		last, _, err := lastsign.Read(c.n.Home(damagedNode).ValidatorStateFile())
		if err == nil && uint64(last.Height) <= before {
			return fmt.Errorf("it last signed at height %d", last.Height)
		}
		return err
	})
}

// goStackTrace also matches a stack trace that is quoted in a log record.
var goStackTrace = regexp.MustCompile(`.{0,400}goroutine \d+ \[`)

// checkLogs looks for conflicting votes and stack traces.
func (c *diskCase) checkLogs() {
	c.n.VotedOnce()
	if trace := goStackTrace.FindString(c.n.Log(damagedNode)); trace != "" {
		c.t.Errorf("the node printed a stack trace: %s", trace)
	}
}

// directoryRemedy matches advice to discard one directory, whose path is the only non-empty group.
var directoryRemedy = regexp.MustCompile(`move (/\S+) aside and start|(/\S+): .*(?:move the directory aside|delete (?:the|that) directory)`)

// followRemedy does what the stopped node's last message says, without using any knowledge of the fault.
func (c *diskCase) followRemedy() (remedy string) {
	code, log := c.n.WaitExit(damagedNode)
	message := finalError(log)
	c.t.Logf("exit code %d: %s", code, message)
	if code <= 0 {
		c.t.Error("the exit code does not report a failure")
	}
	c.checkLogs()
	data := c.n.Home(damagedNode).DataDir()
	switch directory := directoryRemedy.FindStringSubmatch(message); {
	case directory != nil:
		c.moveAside(directory[1] + directory[2])
		return "rebuilt"
	case strings.Contains(message, "move the contents of "+data+" aside, except priv_validator_*.json, and run `tally join`"):
		for _, entry := range matchingFiles(c.t, data, "*") {
			if keep, _ := filepath.Match("priv_validator_*.json", entry.file); !keep {
				c.moveAside(filepath.Join(data, entry.file))
			}
		}
		if strings.Contains(message, "`tally restore`") && c.random.IntN(2) == 0 {
			backup := c.t.TempDir() // each case has its own, so that none waits for a lock
			copyDir(c.n, c.backup, backup)
			c.command(c.n, "restore", backup)
			return "restored"
		}
		c.n.WaitHeight(intactNode, c.height)
		c.n.Replace(damagedNode, c.binary, "join")
		return "joined"
	case strings.Contains(message, "move the directory to another disk"):
		return "restarted" // the disk fails only once, so it is now as good as another
	}
	c.t.Fatal("the node stopped without a remedy")
	return ""
}

// finalError returns the message with which a command ended, or else its last line.
func finalError(log string) string {
	if at := strings.LastIndex("\n"+log, "\ntally: "); at >= 0 {
		return strings.Join(strings.Fields(log[at:]), " ")
	}
	return lastLines(log, 1)
}

func (c *diskCase) moveAside(path string) {
	if !strings.HasPrefix(path, c.home()+"/") {
		c.t.Fatalf("the remedy names %s, which is outside the home directory", path)
	}
	succeed(c.t, os.Rename(path, filepath.Join(c.home(), "aside-"+filepath.Base(path))))
}
