//go:build long

package network

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The indexes of the two nodes in this test's network.
const (
	soleValidator = iota
	readReplica
)

// The test damages two or three of a validator's data, keys, backup and archive. Automatic restarts and nightly jobs
// continue for a while, and then the operator follows docs/RECOVERY.md. No command may destroy the last copy of a block,
// and no verification may accept a damaged backup or archive.
func TestRecoveryFromOperatorMistakesNeverDestroysBlocks(t *testing.T) {
	t.Parallel()
	random := Random(t)
	var ran, recovered, commands atomic.Int64
	t.Cleanup(func() {
		t.Logf("%d runs with accidents, %d recovered, %d commands", ran.Load(), recovered.Load(), commands.Load())
	})
	for run := range Rounds(t, 1, 3, 200) {
		seed := random.Uint64()
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			t.Parallel()
			s := newInstallation(t, rand.New(rand.NewPCG(seed, 0)))
			s.operateNormally()
			s.sufferAccidents()
			s.runUnattended()
			if s.recover() {
				recovered.Add(1)
			}
			ran.Add(1)
			commands.Add(int64(s.commands))
		})
	}
}

// installation is a sole validator with an archive, a backup and a read replica. It is the worst
// case, because no other validator has the chain.
type installation struct {
	*Network
	random          *rand.Rand
	volumes         string // contains every backup, archive and unmounted volume
	safe            string // a directory with spare keys, and with old copies of the data, backup and archive
	backup, archive string // the directories that the nightly jobs write to
	commands        int
	nonce           ledger.Nonce // the next payment's nonce

	blocks  blockSet // all blocks of which an intact copy exists
	mayFork bool     // a fork is tolerated, because blocks were lost undetectably or discarded on purpose
}

func newInstallation(t *testing.T, random *rand.Rand) *installation {
	s := &installation{random: random, volumes: t.TempDir(), safe: t.TempDir()}
	s.backup, s.archive = filepath.Join(s.volumes, "backup"), filepath.Join(s.volumes, "archive")
	prunes, dialsReplica := random.IntN(2) == 0, random.IntN(2) == 0
	t.Logf("pruning: %t; the validator dials the replica: %t", prunes, dialsReplica)
	s.Network = New(t, 1, Options{Config: func(_ int, c *config.Config) {
		c.Storage.Archive = s.archive
		if prunes {
			c.Snapshot.Interval, c.Storage.Keep = time.Second, "5 blocks"
		}
	}})
	genesis := s.Home(soleValidator).GenesisFile()
	document, err := os.ReadFile(genesis)
	s.check(err)
	write(t, genesis, evidenceAge.ReplaceAllString(string(document), `$1"2"`))
	s.addReplica()
	s.Connect(readReplica, soleValidator)
	if dialsReplica {
		s.Connect(soleValidator, readReplica)
	}
	copyDir(s.Network, s.Home(soleValidator).KeysDir(), filepath.Join(s.safe, "keys"))
	return s
}

func (s *installation) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *installation) addReplica() {
	dir := s.t.TempDir()
	v := &validator{index: readReplica, home: nodehome.Dir(filepath.Join(dir, "replica")), log: filepath.Join(dir, "replica.log"),
		program: s.validators[soleValidator].program}
	v.shareHost(s.t)
	var err error
	v.identity, err = nodehome.Init(v.home, v.config())
	s.check(errors.Join(err, os.Link(s.Home(soleValidator).GenesisFile(), v.home.GenesisFile())))
	s.validators = append(s.validators, v)
}

// admitReplica lists the replica as one of the member's nodes.
func (s *installation) admitReplica() {
	ids := []string{s.Identity(soleValidator).NodeID, s.Identity(readReplica).NodeID}
	slices.Sort(ids)
	nodes := make(ledger.NodeIDs, len(ids))
	for i, id := range ids {
		s.check(nodes[i].UnmarshalText([]byte(id)))
	}
	admin := ledgertest.Key(s.validators[soleValidator].name())
	body := &ledger.Body{Sender: admin.Address(), Op: &ledger.SetNodes{NodeIDs: nodes}}
	signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: admin.Sign(s.Ledger.BodyHash(body))}
	s.commit(ledger.EncodeNative(s.Ledger, body, []ledger.Signature{signature}))
}

// commit sends a transaction until it is applied.
func (s *installation) commit(raw []byte) {
	s.t.Helper()
	var receipt wire.Receipt
	s.Until("a transaction is committed", func() error {
		s.mustRun(soleValidator, "a transaction is committed")
		return s.RPC(soleValidator).Read(s.t.Context(), &receipt, Ask("ledger_sendRawTransactionSync", wire.Bytes(raw)))
	})
	if receipt.Status != "applied" {
		s.t.Fatalf("the transaction was refused: %s", receipt.Message)
	}
}

// pay makes some payments, each in its own block.
func (s *installation) pay(count int) {
	s.t.Helper()
	for range count {
		s.commit(s.Transfer(0, s.nonce, 1+s.random.Uint64N(1000), 0))
		s.nonce++
	}
}

// operateNormally simulates three days of payments with nightly backup and archive jobs. It saves copies of the first
// day's data, backup and archive, for later use as stale versions. The replica goes offline on a random day.
func (s *installation) operateNormally() {
	s.Start(soleValidator)
	s.WaitHeight(soleValidator, 1)
	s.admitReplica()
	s.Start(readReplica)
	s.WaitHeight(readReplica, 1) // the replica must sync block 1 before the validator prunes it
	for day, replicaStops := 0, s.random.IntN(3); day < 3; day++ {
		s.pay(3 + s.random.IntN(5))
		if day == replicaStops {
			s.Kill(readReplica)
		}
		s.mustTry("archive", "create", "--home", s.home(), s.archive)
		s.pay(s.random.IntN(3))
		// Updating the backup fails if the node has pruned past the backup's last block. In that
		// case, start a new backup.
		if _, ok := s.try("backup", "--home", s.home(), s.backup); !ok {
			s.backup += "+"
			s.mustTry("backup", "--home", s.home(), s.backup)
		}
		if day == 0 {
			s.Stop(soleValidator)
			for name, dir := range s.places() {
				copyDir(s.Network, dir, filepath.Join(s.safe, name))
			}
			s.Start(soleValidator)
		}
	}
	s.pay(1 + s.random.IntN(3))
	if s.random.IntN(2) == 0 {
		s.mustTry("archive", "create", "--home", s.home(), s.archive)
	}
	s.Kill(soleValidator)
	s.blocks = s.survey()
	if top := s.blocks.top(); int64(len(s.blocks)) != top {
		s.t.Fatalf("before any accident, only %d of %d blocks exist", len(s.blocks), top)
	}
}

func (s *installation) home() string { return string(s.Home(soleValidator)) }

func (s *installation) places() map[string]string {
	return map[string]string{"data": s.Home(soleValidator).DataDir(), "backup": s.backup, "archive": s.archive}
}

// accidents lists the possible kinds of damage for each directory. "lost" appears twice for the data directory, because
// that is the most common reason for a recovery.
var accidents = map[string][]string{
	"data":    {"lost", "lost", "stale", "corrupt", "corrupt blocks", "lacks a file"},
	"backup":  {"lost", "stale", "corrupt", "lacks a file", "unmounted"},
	"archive": {"lost", "stale", "corrupt", "lacks a file", "unmounted", "has a stale manifest"},
	"keys":    {"lost", "stale", "truncated"},
}

// sufferAccidents damages two or three of the data, backup, archive and keys directories.
func (s *installation) sufferAccidents() {
	places := []string{"backup", "archive", "keys"}
	s.random.Shuffle(len(places), func(i, j int) { places[i], places[j] = places[j], places[i] })
	if s.random.IntN(5) > 0 {
		places[0] = "data"
	}
	for _, place := range places[:2+s.random.IntN(2)] {
		accident := accidents[place][s.random.IntN(len(accidents[place]))]
		s.t.Logf("accident: %s %s", place, accident)
		s.damage(place, accident)
	}
	s.blocks = s.survey()
}

func (s *installation) damage(place, accident string) {
	dir, stale := s.places()[place], filepath.Join(s.safe, place)
	if place == "keys" {
		dir, stale = s.Home(soleValidator).KeysDir(), s.Home(readReplica).KeysDir()
	}
	key := s.Home(soleValidator).ValidatorKeyFile()
	switch {
	case accident == "lost":
		s.check(os.RemoveAll(dir))
	case accident == "stale" && place == "keys": // install a consensus key that is not in the validator set
		s.replaceFile(key, filepath.Join(stale, filepath.Base(key)))
	case accident == "stale":
		s.check(os.RemoveAll(dir))
		copyDir(s.Network, stale, dir)
		s.mayFork = s.mayFork || place == "data"
	case accident == "truncated":
		s.check(os.Truncate(key, 100))
	case accident == "corrupt":
		s.t.Log(flipBit(s.t.(*testing.T), dir, s.random))
	case accident == "corrupt blocks":
		s.t.Log(flipBit(s.t.(*testing.T), filepath.Join(dir, "blockstore.db"), s.random))
	case accident == "lacks a file":
		files := s.filesUnder(dir)
		file := files[s.random.IntN(len(files))]
		s.t.Log(file)
		s.check(os.Remove(file))
	case accident == "unmounted":
		s.check(errors.Join(os.Rename(dir, dir+unmounted), os.Mkdir(dir, 0o700)))
	case accident == "has a stale manifest":
		s.replaceFile(filepath.Join(dir, "manifest.json"), filepath.Join(stale, "manifest.json"))
	}
}

// unmounted is the suffix with which a directory is renamed to simulate an unmounted volume.
const unmounted = ".unmounted"

func (s *installation) replaceFile(path, from string) {
	data, err := os.ReadFile(from)
	s.check(err)
	write(s.t, path, string(data))
}

// runUnattended simulates the period before an operator notices the damage. The validator restarts, and the replica may
// come back online. The nightly jobs run twice: once with the validator started, and once after it is killed.
func (s *installation) runUnattended() {
	s.Start(soleValidator)
	if s.random.IntN(2) == 0 {
		s.t.Log("the replica returns")
		s.Start(readReplica)
	}
	s.Until("the validator answers or exits", func() error {
		if _, err := s.RPC(soleValidator).Status(s.t.Context()); s.Running(soleValidator) {
			return err
		}
		return nil
	})
	time.Sleep(time.Duration(s.random.IntN(2500)) * time.Millisecond) // picks a random point in the node's work
	s.runJobs()
	s.Kill(s.All()...)
	for i := range s.All() {
		if log := s.FullLog(i); strings.Contains(log, "\ngoroutine ") {
			s.t.Errorf("%s crashed", s.validators[i].name())
		}
	}
	s.audit("running unattended")
	s.runJobs()
}

// runJobs runs the nightly jobs in a random order. They may fail.
func (s *installation) runJobs() {
	jobs := [][]string{{"archive", "create", "--home", s.home(), s.archive}, {"backup", "--home", s.home(), s.backup}}
	for _, i := range s.random.Perm(len(jobs)) {
		s.try(jobs[i]...)
	}
}
