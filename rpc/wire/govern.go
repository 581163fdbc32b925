package wire

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Member is a member organisation of the network.
type Member struct {
	Member           crypto.Address       `json:"member"` // address of its admin account
	Name             string               `json:"name"`
	Status           string               `json:"status"` // "active", "suspended" or "removed"
	Roles            []string             `json:"roles"`
	ConsensusKey     *ledger.ConsensusKey `json:"consensusKey"`     // null for none
	ConsensusAddress Bytes                `json:"consensusAddress"` // 20 bytes, derived from that key; 0x if none
	Power            uint64               `json:"power"`            // its validator's current voting power
	Target           uint64               `json:"target"`           // the value that Power moves towards, over several blocks
	NodeIDs          ledger.NodeIDs       `json:"nodeIds"`          // the nodes that may connect
	RotatedAt        uint64               `json:"rotatedAt"`        // when it last rotated its consensus key; 0 if never
	OpenProposals    uint64               `json:"openProposals"`
	// Unconfirmed is true if the member was admitted by vote and has not yet signed a governance operation, so that
	// its admin keys cannot be recovered. It is omitted before protocol 3.
	Unconfirmed bool      `json:"unconfirmed,omitempty"`
	Recovery    *Recovery `json:"recovery,omitempty"` // omitted unless a recovery is pending
}

// Recovery is a pending replacement of the keys of a member's admin account.
type Recovery struct {
	Threshold uint64       `json:"threshold"` // the new threshold
	Keys      []ledger.Key `json:"keys"`      // the new keys, ascending by address
	Started   uint64       `json:"started"`   // block time
	Effect    uint64       `json:"effect"`    // block time at which the keys are replaced; a halt postpones it
}

// RecoveryOf returns the JSON form of a pending recovery.
func RecoveryOf(r *ledger.Recovery) *Recovery {
	return &Recovery{Threshold: r.Threshold, Keys: r.Keys, Started: uint64(r.Started), Effect: uint64(r.Effect)}
}

// Sponsored is one part of the result of ledger_getSponsored: what depends on a member. Each part covers a range of
// the ledger's accounts, so add up the parts until Next is null.
type Sponsored struct {
	Accounts uint64           `json:"accounts"` // accounts that the member sponsors, except closed ones and its admin account
	Assets   []crypto.Address `json:"assets"`   // assets, except retired ones, whose issuer the member sponsors
	Next     *string          `json:"next"`

	DepositAssets []crypto.Address `json:"depositAssets,omitempty"` // those, except retired ones, that convert only while the member is active
}

// MemberPage is the result of ledger_listMembers, sorted by member address.
type MemberPage struct {
	Items []Member `json:"items"`
	Next  *string  `json:"next"`
}

// Validator is an entry in the next block's validator set.
type Validator struct {
	ConsensusAddress Bytes           `json:"consensusAddress"` // 20 bytes
	ConsensusKey     Bytes           `json:"consensusKey"`     // Ed25519, 32 bytes
	Power            uint64          `json:"power"`            // voting power
	Member           *crypto.Address `json:"member"`           // null on a network without members
	Name             string          `json:"name"`             // the member's name; empty if there is no member
	Target           uint64          `json:"target"`           // the value that Power moves towards
	Signed           uint64          `json:"signed"`           // number of commits in the window that it signed
	LastSigned       *uint64         `json:"lastSigned"`       // height of the latest such commit; null if none
}

// Validators is the result of ledger_listValidators. A commit needs only more than two
// thirds of the voting power, so a healthy validator whose votes arrive slightly late
// may be missing from many commits.
type Validators struct {
	Height     uint64      `json:"height"`
	TotalPower uint64      `json:"totalPower"`
	Window     uint64      `json:"window"` // number of recent blocks over which signed is counted
	Items      []Validator `json:"items"`  // in descending order of power
}

// Proposal is a governance proposal.
type Proposal struct {
	Proposal  uint64            `json:"proposal"` // its number, from 1
	Proposer  crypto.Address    `json:"proposer"`
	Status    string            `json:"status"`
	Actions   ledger.ActionList `json:"actions"`
	Created   uint64            `json:"created"` // block time
	Due       uint64            `json:"due"`     // expiry time if open; time it takes effect if waiting; otherwise time it ended
	Delay     uint64            `json:"delay"`   // minimum seconds between passing and taking effect
	Votes     []ProposalVote    `json:"votes"`   // in the order in which they were cast
	Tally     Tally             `json:"tally"`   // counts only currently active members
	Threshold ProposalThreshold `json:"threshold"`
	Code      uint32            `json:"code"`         // if failed: the reason; otherwise 0
	Message   string            `json:"message"`      // the code's meaning; empty for 0
	Failed    uint64            `json:"failedAction"` // if failed: the zero-based index of the action

	// DryRun is set only by ledger_getProposal, for an open or waiting proposal.
	DryRun *ProposalDryRun `json:"dryRun,omitempty"`
}

// ProposalDryRun is the result that a proposal's actions would have in the next block.
type ProposalDryRun struct {
	Code    uint32 `json:"code"`         // 0 if they would be applied
	Message string `json:"message"`      // the code's meaning; empty for 0
	Failed  uint64 `json:"failedAction"` // the zero-based index of the action that would fail
}

// ProposalVote is one member's vote.
type ProposalVote struct {
	Member crypto.Address `json:"member"`
	Choice string         `json:"choice"` // "yes", "no" or "veto"
}

// Tally counts the votes of the currently active members.
type Tally struct {
	Active uint64 `json:"active"` // number of active members
	Yes    uint64 `json:"yes"`
	No     uint64 `json:"no"`
	Veto   uint64 `json:"veto"`
	Needed uint64 `json:"needed"` // yes votes needed to pass it, or vetoes needed to stop it
}

// ProposalThreshold is a voting threshold: more than this fraction of the active members must vote in favour.
type ProposalThreshold struct {
	Numerator   uint64 `json:"numerator"`
	Denominator uint64 `json:"denominator"`
}

// ProposalPage is the result of ledger_listProposals, the newest first.
type ProposalPage struct {
	Items []Proposal `json:"items"`
	Next  *string    `json:"next"`
}

// Params is the result of ledger_getParams: the settings that members can change by
// vote.
type Params struct {
	Protocol   uint64               `json:"protocol"` // the active protocol version
	Upgrade    *Upgrade             `json:"upgrade"`  // the scheduled upgrade; null if none
	Parameters []Parameter          `json:"parameters"`
	Thresholds []ParameterThreshold `json:"thresholds"` // one for every kind of action
}

// Parameter is a numeric ledger parameter with its allowed range.
type Parameter struct {
	Name  string `json:"name"`
	Value uint64 `json:"value"`
	Least uint64 `json:"least"`
	Most  uint64 `json:"most"`
}

// ParameterThreshold is the voting threshold for a kind of action: more than
// numerator/denominator of the active members.
type ParameterThreshold struct {
	Action      string `json:"action"`
	Numerator   uint64 `json:"numerator"`
	Denominator uint64 `json:"denominator"`
}

// Upgrade is a scheduled protocol upgrade.
type Upgrade struct {
	Version uint64 `json:"version"`
	Height  uint64 `json:"height"` // the first block under the new version
	Name    string `json:"name"`   // the release that implements the version
}
