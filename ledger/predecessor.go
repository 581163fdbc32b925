package ledger

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// SuccessorFormat names the format of a successor's genesis, and the rules of Genesis.BuildFrom.
const SuccessorFormat = "tallystick-successor-1"

// NetworkIDs are the two identifiers to which a signature is bound.
type NetworkIDs struct {
	NetworkID string `json:"networkId"`
	ChainID   uint64 `json:"chainId"`
}

// Predecessor identifies the network and the block whose state a successor network continues.
type Predecessor struct {
	Format string `json:"format"` // SuccessorFormat
	NetworkIDs
	GenesisHash crypto.Hash `json:"genesisHash"` // SHA-256 of the predecessor's genesis document
	Height      uint64      `json:"height"`      // of the last block
	BlockHash   crypto.Hash `json:"blockHash"`
	BlockTime   UnixTime    `json:"blockTime"`
	StateRoot   crypto.Hash `json:"stateRoot"`     // after the last block
	StateFile   crypto.Hash `json:"stateFileHash"` // SHA-256 of the file that contains that state
	Outage      uint64      `json:"outage"`        // seconds from BlockTime to the successor's genesis time
	// The settlement asset is repeated here, so that a transaction can be decoded without the state.
	Settlement         crypto.Address `json:"settlement"`
	SettlementDecimals uint8          `json:"settlementDecimals"`
	// Earlier lists the predecessor's own predecessors, oldest first.
	Earlier []NetworkIDs `json:"earlier,omitempty"`
}

var predecessorSchema = jsonfile.Required("format", "networkId", "chainId", "genesisHash", "height", "blockHash", "blockTime",
	"stateRoot", "stateFileHash", "outage", "settlement", "settlementDecimals").
	OptionalObject("earlier", jsonfile.Required("networkId", "chainId"))

// Lineage returns the IDs of every network before the successor, oldest first.
func (p *Predecessor) Lineage() []NetworkIDs {
	return slices.Concat(p.Earlier, []NetworkIDs{p.NetworkIDs})
}

// CheckUnused returns an error if a network of the lineage has one of the two IDs. The transactions of that network
// could then be replayed.
func (ids NetworkIDs) CheckUnused(lineage []NetworkIDs) error {
	for _, used := range lineage {
		switch {
		case used.NetworkID == ids.NetworkID:
			return fmt.Errorf("networkId: %q belongs to an earlier network, whose transactions could be paid again: choose a new ID", ids.NetworkID)
		case used.ChainID == ids.ChainID:
			return fmt.Errorf("chainId: %d belongs to the earlier network %q, whose transactions could be paid again: "+
				"choose a new ID", ids.ChainID, used.NetworkID)
		}
	}
	return nil
}

// Validate checks the genesis, and returns the network's identity and parameters. For a successor, it performs only
// the checks that do not need the predecessor's state.
func (g *Genesis) Validate() (*Network, Params, error) {
	if g.Predecessor == nil {
		built, err := g.Build()
		if err != nil {
			return nil, Params{}, err
		}
		return built.Network, built.Params, nil
	}
	b := newGenesisBuilder(g, empty{})
	if err := runSteps(b.protocol, b.params, b.predecessor, b.successorMembers, b.failure); err != nil {
		return nil, Params{}, err
	}
	return b.net, b.s.params, nil
}

// predecessor validates the reference to the predecessor, and derives the successor's identity.
func (b *genesisBuilder) predecessor() (err error) {
	g, p := b.g, b.g.Predecessor
	switch {
	case p.Format != SuccessorFormat:
		return fmt.Errorf("predecessor.format: is %q, but this release supports only %q: install a newer release", p.Format, SuccessorFormat)
	case p.Height == 0 || max(p.Height, uint64(p.BlockTime), p.Outage) > MaxJSONInteger:
		return errors.New("predecessor: height, blockTime or outage is out of range")
	case len(g.Assets)+len(g.Accounts)+len(g.Holders)+len(g.Balances) > 0:
		return errors.New("predecessor: a successor takes its assets, accounts, holders and balances from its predecessor, so those lists must be empty")
	case !slices.ContainsFunc(g.Members, func(m GenesisMember) bool { return m.Power > 0 }):
		return errors.New("members: none has voting power")
	}
	if err := (NetworkIDs{g.NetworkID, g.ChainID}).CheckUnused(p.Lineage()); err != nil {
		return err
	}
	b.net, err = NewNetwork(g.NetworkID, g.ChainID, p.Settlement, p.SettlementDecimals)
	return err
}
