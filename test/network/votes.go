package network

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// ballot identifies a voting step, in which a validator may vote for only one block.
type ballot struct {
	validator string // its address
	height    int64
	round     int32
	kind      cmtproto.SignedMsgType
}

// ReadVotes records all votes in the consensus WAL of validator i, and fails the test if any validator has
// double signed.
func (n *Network) ReadVotes(i int) {
	n.t.Helper()
	votes, err := signer.VotesInWAL(n.validators[i].home.ConsensusLogFile())
	if errors.Is(err, fs.ErrNotExist) { // the running node has just rotated or trimmed a file
		votes, err = signer.VotesInWAL(n.validators[i].home.ConsensusLogFile())
	}
	if err != nil {
		n.t.Fatal(err)
	}
	for _, v := range votes {
		at := ballot{fmt.Sprintf("%X", v.ValidatorAddress), v.Height, v.Round, v.Type}
		if before, voted := n.votes[at]; voted && !bytes.Equal(before, v.BlockID.Hash) {
			n.t.Fatalf("conflicting votes at %+v: for blocks %X and %X", at, before, v.BlockID.Hash)
		}
		n.votes[at] = v.BlockID.Hash
	}
}

// VotedOnce checks that no validator's WAL shows double signing.
func (n *Network) VotedOnce() {
	n.t.Helper()
	for i := range n.validators {
		n.ReadVotes(i)
	}
	if len(n.votes) == 0 {
		n.t.Error("found no votes")
	}
}

// CopyData copies the data directory of the stopped validator i.
func (n *Network) CopyData(i int) (dir string) {
	n.t.Helper()
	dir = filepath.Join(n.t.TempDir(), "data")
	copyDir(n, n.validators[i].home.DataDir(), dir)
	return dir
}

// PutData replaces the data directory of the stopped validator i with a copy.
func (n *Network) PutData(i int, dir string) {
	n.t.Helper()
	data := n.validators[i].home.DataDir()
	if err := os.RemoveAll(data); err != nil {
		n.t.Fatal(err)
	}
	copyDir(n, dir, data)
}

func copyDir(n *Network, from, to string) {
	n.t.Helper()
	if err := os.CopyFS(to, withoutSockets{os.DirFS(from)}); err != nil {
		n.t.Fatal(err)
	}
}

// Connect sets the peers that validator i dials after its next start.
func (n *Network) Connect(i int, others ...int) {
	n.t.Helper()
	v := n.validators[i]
	c, err := config.Load(v.home.ConfigFile())
	if err != nil {
		n.t.Fatal(err)
	}
	c.P2P.Listen = v.listen
	c.RPC.Listen = v.rpc
	c.Metrics.Listen = v.metrics
	c.P2P.Peers = nil
	for _, other := range others {
		c.P2P.Peers = append(c.P2P.Peers, n.validators[other].identity.NodeID+"@"+n.validators[other].p2p)
	}
	if err := config.Write(v.home.ConfigFile(), c); err != nil {
		n.t.Fatal(err)
	}
}

// Twin copies the home of the stopped validator i, including its keys, and returns the copy's index. Call
// Connect before starting the copy.
func (n *Network) Twin(i int) (twin int) {
	n.t.Helper()
	of, twin := n.validators[i], len(n.validators)
	v := &validator{index: twin, home: nodehome.Dir(string(of.home) + "-twin"), program: of.program, log: of.log + "-twin", identity: of.identity}
	v.shareHost(n.t)
	copyDir(n, string(of.home), string(v.home))
	n.validators = append(n.validators, v)
	return twin
}

// withoutSockets hides the control socket of a running or killed node, which os.CopyFS rejects.
type withoutSockets struct{ fs.FS }

// ReadDir implements fs.ReadDirFS.
func (f withoutSockets) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(f.FS, name)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Type() == fs.ModeSocket }), err
}
