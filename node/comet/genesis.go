package comet

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

const (
	// GenesisDiffers starts every description of a difference between genesis documents.
	GenesisDiffers = "the genesis documents differ"
	// GenesisRemedy is the advice for such a difference.
	GenesisRemedy = "compare the hash that `tally genesis verify genesis.json` prints with the other members', " +
		`and see "Different genesis documents" in docs/recover/troubleshooting.md`
)

var validGenesisHash = regexp.MustCompile(`^[0-9a-f]{64}$`)

// genesisClaim is announced with the release.
type genesisClaim struct {
	Genesis string `json:"genesis,omitempty"` // the document's hash
}

// genesisCheck is a reactor without channels that explains the effects of a different genesis document. It disconnects
// nobody and stops nothing: a peer's hash is unverified, and documents that differ only in their layout work together.
type genesisCheck struct {
	p2p.BaseReactor
	hash string // of this node's document
	file string // stores `proven` for the diagnosis of a stopped node
	log  *slog.Logger

	mu     sync.Mutex
	claims map[p2p.ID]string // by peer: its latest hash if that differs, or "" if only an earlier one did; guarded by mu
	proven string            // describes a block 1 that contradicts this node's document; guarded by mu
}

func newGenesisCheck(o Options) *genesisCheck {
	g := &genesisCheck{hash: o.GenesisHash, file: o.GenesisMismatchFile, log: o.Log.Log, claims: map[p2p.ID]string{}}
	g.BaseReactor = *p2p.NewBaseReactor("Genesis", g)
	return g
}

// InitPeer implements p2p.Reactor. Only authorised peers get this far. `tally join` announces no hash.
func (g *genesisCheck) InitPeer(p p2p.Peer) p2p.Peer {
	info, _ := p.NodeInfo().(p2p.DefaultNodeInfo)
	g.hear(p.ID(), info.Other.RPCAddress)
	return p
}

func (g *genesisCheck) hear(id p2p.ID, announcement string) {
	var claim genesisClaim
	if json.Unmarshal([]byte(announcement), &claim) != nil || !validGenesisHash.MatchString(claim.Genesis) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	_, logged := g.claims[id]
	if claim.Genesis == g.hash {
		if logged {
			g.claims[id] = ""
		}
		return
	}
	if g.claims[id] = claim.Genesis; !logged {
		g.log.Warn(GenesisDiffers+", according to a peer; "+GenesisRemedy, "nodeId", id, "localHash", g.hash, "peerHash", claim.Genesis)
	}
}

// contradictsGenesis reports whether a block is invalid because of a field that follows from the genesis document alone.
func contradictsGenesis(height int64, reason string) bool {
	return height == 1 && (strings.Contains(reason, textWrongHeader) || strings.Contains(reason, textNotGenesisTime))
}

// explain takes the reason why a block with more than two thirds of the votes is invalid. If the genesis document is the cause,
// explain records that and returns it as an error. Otherwise it returns nil.
func (g *genesisCheck) explain(height int64, reason string) error {
	if !contradictsGenesis(height, reason) {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.proven == "" {
		g.proven = GenesisDiffers + ": the validators' block 1 does not follow from this node's document, which has the hash " + g.hash
		if err := atomicfile.WriteFile(g.file, 0o644, []byte(g.proven+"\n")); err != nil {
			g.log.Warn("cannot record that "+GenesisDiffers, "err", err)
		}
	}
	return fmt.Errorf("%s; %s", g.proven, GenesisRemedy)
}

func (g *genesisCheck) problem() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var peers []string
	for _, id := range slices.Sorted(maps.Keys(g.claims)) {
		if hash := g.claims[id]; hash != "" {
			peers = append(peers, fmt.Sprintf("the peer %s reports %s", id, hash))
		}
	}
	if g.proven != "" || len(peers) == 0 {
		return g.proven
	}
	return fmt.Sprintf("%s: this node's has the hash %s, but %s", GenesisDiffers, g.hash, strings.Join(peers, ", and "))
}

// GenesisProblem describes a difference between genesis documents that may keep this node from its first block, or returns "".
func (e *Engine) GenesisProblem() string {
	if problem := e.genesis.problem(); problem != "" && e.Chain.Height() == 0 {
		return problem
	}
	return ""
}
