//go:build long

package network

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/monitor"
)

// Whatever happens to its directory, a validator never votes for two blocks at one height, round and step. The
// network recovers automatically.
func TestValidatorWithStaleOrClonedDataNeverDoubleSigns(t *testing.T) {
	t.Parallel()
	const copied = 3
	n := New(t, 4, Options{Config: slowBlocks, Power: func(i int) uint64 {
		// With these voting powers, validators 0 to 2 just form a quorum. CometBFT nevertheless assumes that the chain
		// cannot advance without validator 3, so that validator skips block sync and votes as soon as it starts.
		if i == copied {
			return 1_500_001
		}
		return 1_000_001
	}})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(50)

	// Simulate a power cut in which every validator's last-sign state loses its latest updates.
	records := map[int][]byte{}
	for i := range n.All() {
		records[i] = n.record(i)
	}
	load.WaitReceipts(50)
	n.Kill(n.All()...)
	for i, record := range records {
		write(t, n.Home(i).ValidatorStateFile(), string(record))
	}
	n.StartAll()
	n.WaitCaughtUp(n.All()...)
	n.forgotNothing()

	// Restore one validator from an old copy, while the others have advanced.
	n.Kill(copied)
	old := n.CopyData(copied)
	n.Start(copied)
	n.WaitCaughtUp(copied)
	load.WaitReceipts(200)
	n.Kill(copied)
	n.ReadVotes(copied)
	n.PutData(copied, old)
	n.Start(copied)
	n.WaitCaughtUp(copied)
	n.saysInLog(copied, "voting has resumed")
	load.Stop()
	load.Verify(n.All()...)
	n.VotedOnce()

	// Restore all validators from copies of the same moment, so that none has the later blocks.
	n.Kill(n.All()...)
	copies := map[int]string{}
	for i := range n.All() {
		copies[i] = n.CopyData(i)
	}
	n.StartAll()
	n.WaitCaughtUp(n.All()...)
	n.Kill(n.All()...)
	for i, dir := range copies {
		n.PutData(i, dir)
	}
	n.StartAll()
	n.WaitCaughtUp(n.All()...)
	n.VotedOnce()

	// Run two nodes from copies of one validator's home directory. The second must detect that its key
	// is in use, and exit.
	n.Kill(n.All()...)
	twin := n.Twin(copied)
	n.Connect(0, 1, 2, copied)
	n.Connect(1, 0, 2, twin)
	n.Connect(2, 0, 1, twin)
	n.Connect(copied, 0)
	n.Connect(twin, 1, 2)
	// The duplicate node reliably detects the original only if the original's votes keep appearing in commits. Leave
	// validator 2 stopped, so that every commit needs the original's vote.
	for _, i := range []int{0, 1, copied} {
		n.Start(i)
	}
	n.WaitCaughtUp(0, 1, copied)
	n.WaitHeight(1, n.Height()+2) // wait for a block that was certainly signed after the restart
	n.Start(twin)
	if code, log := n.WaitExit(twin); code <= 0 || !strings.Contains(log, "another machine is signing with this validator's key") {
		t.Errorf("the second of two machines ends with exit code %d:\n%s", code, lastLines(log, shownLines))
	}
	n.Start(2)
	n.WaitCaughtUp(0, 1, 2, copied)
	n.VotedOnce()
}

// forgotNothing checks that no validator has double signed or paused voting. A validator with intact data has no
// reason to pause.
func (n *Network) forgotNothing() {
	n.t.Helper()
	n.VotedOnce()
	for i := range n.All() {
		if strings.Contains(n.FullLog(i), "voting is paused until more blocks") {
			n.t.Errorf("%s has held its votes back", n.validators[i].name())
		}
	}
}

// record returns the last-sign state of validator i, which may be running.
func (n *Network) record(i int) (data []byte) {
	n.t.Helper()
	n.Until("the record can be read", func() (err error) {
		data, err = os.ReadFile(n.Home(i).ValidatorStateFile())
		return err
	})
	return data
}

func (n *Network) saysInLog(i int, what string) {
	n.t.Helper()
	n.Until("the log says: "+what, func() error {
		n.t.Helper()
		n.mustRun(i, what)
		if !strings.Contains(n.Log(i), what) {
			return errors.New("it does not")
		}
		return nil
	})
}

// unready returns the reason why validator i is not ready.
func (n *Network) unready(i int) []string {
	n.t.Helper()
	var h monitor.Health
	n.Until("it says whether it is ready", func() error {
		response, err := http.Get("http://" + n.validators[i].metrics + "/readyz")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return json.NewDecoder(response.Body).Decode(&h)
	})
	return h.Reasons
}

// If the quorum needs validators that have lost their last-sign state, the chain halts and they report why. It
// continues once their operators resume voting.
func TestResumeVotesCommandRestartsAHaltedChain(t *testing.T) {
	t.Parallel()
	n := New(t, 3, Options{Config: slowBlocks})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	copied, copies := []int{1, 2}, map[int]string{}
	for _, i := range copied { // copy each validator's data at a different height
		load.WaitReceipts(20)
		n.Kill(i)
		copies[i] = n.CopyData(i)
		n.Start(i)
		n.WaitCaughtUp(i)
	}
	load.WaitReceipts(50)
	n.Kill(copied...)
	for _, i := range copied {
		n.ReadVotes(i)
		n.PutData(i, copies[i])
	}
	resume := func(i, code int, height uint64, says string) {
		t.Helper()
		n.tallyWith(nil, code, says, "resume-votes", "--home", string(n.Home(i)), "--height", fmt.Sprint(height))
	}
	resume(1, 1, 1, "nothing to resume")
	for _, i := range copied {
		n.Start(i)
	}
	for _, i := range copied {
		n.saysInLog(i, "the chain is halted")
		if why := strings.Join(n.unready(i), "; "); !strings.Contains(why, "voting is paused") {
			t.Errorf("%s is not ready because of %s", n.validators[i].name(), why)
		}
	}
	resume(1, 1, 1, "stop the node first")
	height := n.WaitHeight(0, 1).Height
	// A resumed validator cannot know a lost vote that reached no peer. VotedOnce finds all others in the WAL of validator 0.
	maps.DeleteFunc(n.votes, func(at ballot, _ []byte) bool { return uint64(at.height) > height })
	for _, i := range copied {
		n.Stop(i)
		resume(i, 1, height, fmt.Sprintf("paused at height %d", height+1))
		resume(i, 0, height+1, fmt.Sprintf("votes on height %d", height+1))
		n.Start(i)
	}
	n.WaitCaughtUp(n.All()...)
	load.Stop()
	load.Verify(n.All()...)
	n.VotedOnce()
}
