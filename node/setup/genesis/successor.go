package genesis

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

// Succession is what the members of a successor network agree on. Like Founding, it determines the document's bytes.
type Succession struct {
	NetworkID string
	ChainID   uint64       // derived from NetworkID and Cards if 0
	Time      time.Time    // genesis time; defaults to the time of the latest card
	Cards     []*card.Card // in any order; a card with the name of an existing member continues that member
}

// LastBlock is the predecessor's block after which the state is taken.
type LastBlock struct {
	Height ledger.Height
	Hash   crypto.Hash
	Time   ledger.UnixTime
	Root   crypto.Hash // of the state after the block
}

// ids returns the successor's network ID and chain ID.
func (s Succession) ids(old *Document) ledger.NetworkIDs {
	return ledger.NetworkIDs{NetworkID: s.NetworkID, ChainID: cmp.Or(s.ChainID, deriveChainID(s.NetworkID, s.Cards, old.lineage()))}
}

// Check performs the checks that do not need the predecessor's state.
func (s Succession) Check(old *Document) error {
	ids := s.ids(old)
	if len(s.Cards) == 0 {
		return errors.New("no cards were given: each member of the successor must create one with `tally member card`")
	}
	return cmp.Or(ledger.CheckNetworkID(ids.NetworkID), ledger.CheckChainID(ids.ChainID), ids.CheckUnused(old.lineage()), checkDistinct(sortedCards(s.Cards)))
}

// lineage returns the IDs of this network and of its predecessors, oldest first.
func (g *Document) lineage() (ids []ledger.NetworkIDs) {
	if p := g.Ledger.Predecessor; p != nil {
		ids = p.Lineage()
	}
	return append(ids, ledger.NetworkIDs{NetworkID: g.Network.ID, ChainID: g.Network.ChainID})
}

// Document builds the successor's genesis document from the state after the predecessor's last block. The
// `stateFile` argument is the SHA-256 hash of what WriteState writes for that state. The result is fully validated
// only by reading it together with its state file, and calling InitialState.
func (s Succession) Document(old *Document, last LastBlock, state ledger.Reader, stateFile crypto.Hash) ([]byte, error) {
	protocol, err1 := ledger.ReadProtocol(state)
	params, err2 := ledger.ReadParams(state)
	record, err3 := state.Get(ledger.KeyAsset(old.Network.Settlement))
	settlement, err4 := ledger.DecodeAsset(record)
	if err := cmp.Or(s.Check(old), err1, err2, err3, err4); err != nil {
		return nil, err
	}
	spec, err := Founding{
		NetworkID: s.NetworkID, ChainID: s.ids(old).ChainID, Protocol: protocol, Time: s.Time, Cards: s.Cards,
		Params: ledger.NewGenesisParams(params), Settlement: settlement.Symbol,
	}.spec()
	if err != nil {
		return nil, err
	}
	if spec.Time = spec.Time.Truncate(time.Second); spec.Time.Unix() < int64(last.Time) {
		return nil, fmt.Errorf("the genesis time %s is before the last block's time %s: choose a later time",
			spec.Time.UTC().Format(time.RFC3339), time.Unix(int64(last.Time), 0).UTC().Format(time.RFC3339))
	}
	for i, c := range spec.Cards {
		if spec.Ledger.Members[i].Admin, err = adminOf(c, state); err != nil {
			return nil, err
		}
	}
	lineage := old.lineage()
	spec.Ledger.Accounts, spec.Ledger.Predecessor = nil, &ledger.Predecessor{
		Format: ledger.SuccessorFormat, NetworkIDs: lineage[len(lineage)-1], Earlier: lineage[:len(lineage)-1], GenesisHash: old.Hash,
		Height: uint64(last.Height), BlockHash: last.Hash, BlockTime: last.Time, StateRoot: last.Root, StateFile: stateFile,
		Outage: uint64(spec.Time.Unix()) - uint64(last.Time), Settlement: old.Network.Settlement, SettlementDecimals: old.Network.SettlementDecimals,
	}
	return spec.Document()
}

// adminOf returns the admin account of the member that a card describes. A card with the name of an existing member
// continues that member. The member may have replaced its original key, so any current key of its admin account can
// sign the card too.
func adminOf(c *card.Card, state ledger.Reader) (crypto.Address, error) {
	admins, err := ledger.ReadMembers(state)
	if err != nil {
		return crypto.Address{}, err
	}
	for _, admin := range admins {
		m, _, err := ledger.ReadMember(state, admin)
		if err != nil {
			return admin, err
		}
		if m.Name != c.Name || m.Status == ledger.MemberRemoved {
			continue
		}
		record, err1 := state.Get(ledger.KeyAccount(admin))
		account, err2 := ledger.DecodeAccount(record)
		if err := cmp.Or(err1, err2); err != nil {
			return admin, err
		}
		if c.Admin != admin && !slices.ContainsFunc(account.Authority.Keys, func(k ledger.Key) bool { return k.Address == c.Admin }) {
			return admin, fmt.Errorf("the card of %s has the name of an existing member, but is not signed by a key of that member's admin account %s: "+
				"sign it with such a key (the keys of an unfinished recovery do not count), "+
				"or choose another name for a new member, which gets none of that account's funds", c, admin)
		}
		return admin, nil
	}
	return c.Admin, nil
}
