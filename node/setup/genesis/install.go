package genesis

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// ReadCard reads a card from a file, and checks its signatures.
func ReadCard(path string) (*card.Card, error) {
	data, err := textfile.Read(path, 2*card.MaxBytes+2) // UTF-16 doubles the size, and adds a byte-order mark
	if err != nil {
		return nil, fmt.Errorf("read card: %w", err)
	}
	if data, err = textfile.Decode(data); err != nil {
		return nil, fmt.Errorf("read card %s: %w", path, err)
	}
	c, err := card.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("card %s: %w", path, err)
	}
	return c, nil
}

// Installed is the result of Install.
type Installed struct {
	Home   nodehome.Dir `json:"home"`
	Hash   string       `json:"hash"`   // of the genesis document, as in Report
	Member string       `json:"member"` // the node's member; empty if it joins later
	Peers  []string     `json:"peers"`  // the configured peers that come from the cards
	Report Report       `json:"-"`
}

// Install copies the genesis document at path into home and adds the other founders' nodes to p2p.peers,
// leaving all other settings unchanged. It fails if home has a different genesis document. It also fails if the
// node does not belong to a founder, unless `joins` is true (the node's organisation will join the network
// later).
func Install(home nodehome.Dir, path string, joins bool) (*Installed, error) {
	g, err := Read(path)
	if err != nil {
		return nil, err
	}
	identity, err := nodehome.ReadIdentity(home)
	if err != nil {
		return nil, err
	}
	mine, err := g.cardOf(identity)
	if joins && errors.Is(err, ErrNotFounder) {
		mine, err = &card.Card{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s in %s: %w", path, home, err)
	}
	if err := checkSameOrAbsent(home.GenesisFile(), g.text); err != nil {
		return nil, err
	}
	report, err := g.report()
	if err != nil {
		return nil, err
	}
	done := &Installed{Home: home, Member: mine.Name, Report: *report, Peers: []string{}}
	done.Hash = done.Report.Hash
	for _, c := range g.Cards {
		if c != mine {
			done.Peers = append(done.Peers, c.Peer())
		}
	}
	if _, missing := os.Stat(home.GenesisFile()); missing != nil && !joins {
		err = config.AddPeers(home.ConfigFile(), done.Peers) // the cards correct any earlier attempt at founding
	} else {
		done.Peers, err = config.AddNewPeers(home.ConfigFile(), done.Peers) // founders may have moved since
	}
	if err != nil {
		return nil, err
	}
	return done, g.writeInto(home)
}

// writeInto copies the document into home. A successor's state file is copied first, so that the document is never
// there without it.
func (g *Document) writeInto(home nodehome.Dir) error {
	if err := g.CopyStateFile(string(home)); err != nil {
		return err
	}
	return atomicfile.WriteFile(home.GenesisFile(), 0o644, g.text)
}

// ReadForJoin reads the genesis document at path, and fails if home has a different genesis document.
func ReadForJoin(home nodehome.Dir, path string) (*Document, error) {
	g, err := Read(path)
	if err != nil {
		return nil, err
	}
	if err := g.CheckStateFile(); err != nil {
		return g, err
	}
	return g, checkSameOrAbsent(home.GenesisFile(), g.text)
}

// Join copies the genesis document at path into a joining node's home, and adds the founders' nodes to
// p2p.peers. A node that is already listed keeps its address, because it may have moved since the founding.
func Join(home nodehome.Dir, path string) error {
	g, err := ReadForJoin(home, path)
	if err != nil {
		return err
	}
	if len(g.Cards) > 0 {
		peers, err := peersIn(home, []string{path})
		if err != nil {
			return err
		}
		if _, err := config.AddNewPeers(home.ConfigFile(), peers); err != nil {
			return err
		}
	}
	return g.writeInto(home)
}

// AddPeers adds the nodes in the given cards or genesis documents to p2p.peers, and returns those peers.
func AddPeers(home nodehome.Dir, files []string) ([]string, error) {
	peers, err := peersIn(home, files)
	if err != nil {
		return nil, err
	}
	return peers, config.AddPeers(home.ConfigFile(), peers)
}

// peersIn returns the nodes in the given cards or genesis documents, except the node in home.
func peersIn(home nodehome.Dir, files []string) ([]string, error) {
	identity, err := nodehome.ReadIdentity(home)
	if err != nil {
		return nil, err
	}
	var peers []string
	for _, path := range files {
		cards, err := cardsIn(path)
		if err != nil {
			return nil, err
		}
		for _, c := range cards {
			if c.NodeID.String() != identity.NodeID {
				peers = append(peers, c.Peer())
			}
		}
	}
	return peers, nil
}

// cardsIn returns the cards in a card file or a genesis document.
func cardsIn(path string) ([]*card.Card, error) {
	c, notCard := ReadCard(path)
	if notCard == nil {
		return []*card.Card{c}, nil
	}
	g, notGenesis := Read(path)
	if notGenesis != nil {
		return nil, fmt.Errorf("%s is neither a member's card nor a genesis document: %w; %w", path, notCard, notGenesis)
	}
	return g.Cards, nil
}

// ErrNotFounder means that the document has no card for this node.
var ErrNotFounder = errors.New("this node does not belong to a founder: no card in the document has its keys")

// ErrSecondNode means that a founder's card names another node for this node's consensus key.
var ErrSecondNode = errors.New("this node's consensus key but a different node key")

// cardOf returns the card that has the node's keys.
func (g *Document) cardOf(id nodehome.Identity) (*card.Card, error) {
	if len(g.Cards) == 0 {
		return nil, errors.New("the document has no cards, so the other nodes' addresses are unknown: " +
			"copy it into the home directory and set p2p.peers manually")
	}
	for _, c := range g.Cards {
		key := string(c.ConsensusKey[:]) == string(id.ConsensusKey)
		node := c.NodeID.String() == id.NodeID
		switch {
		case key && node:
			return c, nil
		case key:
			return nil, fmt.Errorf("the card of %s has %w: it was created from another home directory", c, ErrSecondNode)
		case node:
			return nil, fmt.Errorf("the card of %s has this node's node key but a different consensus key: it was created from another home directory", c)
		}
	}
	return nil, ErrNotFounder
}

// checkSameOrAbsent returns an error if the file exists with different content.
func checkSameOrAbsent(path string, want []byte) error {
	have, err := textfile.Read(path, MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && string(textfile.Lines(have)) != string(want) {
		err = fmt.Errorf("%s belongs to another network or an earlier attempt, so nothing was changed; "+
			"remove it if that network has not started, or choose another home directory", path)
	}
	return err
}
