package genesis

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/node/nodehome"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/node/card"
)

// ReadCard reads a card from a file, and checks its signatures.
func ReadCard(path string) (*card.Card, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read card: %w", err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, 2*card.MaxBytes+1)) // in UTF-16 it has twice its bytes
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return nil, fmt.Errorf("read card %s: %w", path, err)
	}
	c, err := card.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("card %s: %w", path, err)
	}
	return c, nil
}

// Installed is what Install has done.
type Installed struct {
	Home   nodehome.Dir `json:"home"`
	Hash   string       `json:"hash"`   // of the genesis document, as in Report
	Member string       `json:"member"` // whose node this is; empty for who joins later
	Peers  []string     `json:"peers"`  // that the configuration now has from the cards
	Report Report       `json:"-"`
}

// Install puts the genesis document at path into home, and the nodes of the other
// founders among the peers of its configuration. It refuses a network of which
// the home's node is no member's, and a home that is of another network. What
// else stands in the configuration is left as it is. With joins the node is that of an
// organisation that joins the network later.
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
	if joins && errors.Is(err, ErrNoFounder) {
		mine, err = &card.Card{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s in %s: %w", path, home, err)
	}
	if err := isOrAbsent(home.GenesisFile(), g.text); err != nil {
		return nil, err
	}
	done := &Installed{Home: home, Member: mine.Name, Report: *g.report(), Peers: []string{}}
	done.Hash = done.Report.Hash
	for _, c := range g.Cards {
		if c != mine {
			done.Peers = append(done.Peers, c.Peer())
		}
	}
	if err := config.AddPeers(home.ConfigFile(), done.Peers); err != nil {
		return nil, err
	}
	return done, atomicfile.WriteFile(home.GenesisFile(), 0o644, g.text)
}

// Joinable reads the genesis document at path, and refuses it where home has another.
func Joinable(home nodehome.Dir, path string) (*Document, error) {
	g, err := Read(path)
	if err != nil {
		return nil, err
	}
	return g, isOrAbsent(home.GenesisFile(), g.text)
}

// Join puts the genesis document at path into the home of a node that joins the network, and
// the members' nodes that it names among its peers.
func Join(home nodehome.Dir, path string) error {
	g, err := Joinable(home, path)
	if err != nil {
		return err
	}
	if len(g.Cards) > 0 {
		if _, err := AddPeers(home, []string{path}); err != nil {
			return err
		}
	}
	return atomicfile.WriteFile(home.GenesisFile(), 0o644, g.text)
}

// AddPeers puts the nodes of those whose cards the files have, each a card or a genesis
// document, among the peers of a home's configuration, and returns them.
func AddPeers(home nodehome.Dir, files []string) ([]string, error) {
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
	return peers, config.AddPeers(home.ConfigFile(), peers)
}

// cardsIn are the cards in a file that is one, or a genesis document.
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

// ErrNoFounder: the document is for founders, and this node is none's.
var ErrNoFounder = errors.New("this node is no founder's: no card in the document has its keys")

// cardOf finds the card of an identity.
func (g *Document) cardOf(id nodehome.Identity) (*card.Card, error) {
	if len(g.Cards) == 0 {
		return nil, errors.New("the document has no cards, so it does not say where the other nodes are: copy it and write p2p.peers yourself")
	}
	for _, c := range g.Cards {
		key := string(c.ConsensusKey[:]) == string(id.ConsensusKey)
		node := c.NodeID.String() == id.NodeID
		switch {
		case key && node:
			return c, nil
		case key:
			return nil, fmt.Errorf("the card of %s has this validator's key but another node key: the card was made in another home", c)
		case node:
			return nil, fmt.Errorf("the card of %s has this node's key but another consensus key: the card was made in another home", c)
		}
	}
	return nil, ErrNoFounder
}

// isOrAbsent refuses to replace a file by another content.
func isOrAbsent(path string, want []byte) error {
	have, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && string(textfile.Lines(have)) != string(want) {
		err = fmt.Errorf("%s is that of another network, or of an earlier attempt: nothing was changed; "+
			"remove it if that network has not begun, or choose another home", path)
	}
	return err
}
