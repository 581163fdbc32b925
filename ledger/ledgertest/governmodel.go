package ledgertest

import (
	"maps"
	"math/big"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// GovernModel is a reference implementation of governance: members, proposals,
// powers, parameters, upgrades, recoveries, frozen accounts and paused assets.
// It is slow and simple, and shares no logic with the ledger.
type GovernModel struct {
	world    governWorld
	now      uint64
	high     uint64          // the block's height
	without  bool            // run the next block without applying the upgrade scheduled for it
	offences []ledger.Height // the heights of the next block's evidence, if they are known
}

// governWorld is the state that is rolled back if a proposal fails.
type governWorld struct {
	members    map[crypto.Address]*councilMember
	owners     map[ledger.ConsensusKey]crypto.Address // the owner of every key ever used
	accounts   map[crypto.Address]*councilAccount
	assets     map[crypto.Address]*councilAsset
	proposals  []*modelProposal // proposal 1 is at index 0
	params     map[string]uint64
	thresholds map[string]*big.Rat
	version    uint64
	upgrade    *ledger.ScheduleUpgradeAction
	unsettled  bool // the set of voters or a threshold has changed

	keys        map[crypto.Address]ledger.Authority // missing for an account that its own key controls
	recoveries  map[crypto.Address]modelRecovery
	unconfirmed map[crypto.Address]bool
	grants      map[ledger.AllowanceID]uint64 // the expiry of each allowance
	pardoned    map[crypto.Address]uint64     // the last height whose offences a member's punishment covers
}

type councilMember struct {
	name, status string
	roles        ledger.Roles
	key          ledger.ConsensusKey
	power        *big.Int
	target       *big.Int
	nodes        []ledger.NodeID
	rotated      uint64
	admission    *ledger.AdmitMemberAction // nil for a founder
}

type modelProposal struct {
	proposer     crypto.Address
	actions      ledger.ActionList
	status       string
	created, due uint64
	delay        uint64
	order        []ledger.Vote
	ballots      map[crypto.Address]bool // yes or no
	vetoes       map[crypto.Address]bool
	code         ledger.Code
	failed       int
	version      uint64 // the protocol version when it was made
}

// NewGovernModel builds a model from a genesis document. The callback named `at` returns an asset's address by
// symbol.
func NewGovernModel(g *ledger.Genesis, at func(symbol string) crypto.Address) *GovernModel {
	w := governWorld{
		members: map[crypto.Address]*councilMember{}, owners: map[ledger.ConsensusKey]crypto.Address{},
		accounts: map[crypto.Address]*councilAccount{}, assets: map[crypto.Address]*councilAsset{},
		thresholds: map[string]*big.Rat{}, version: max(g.Protocol, 1),
		keys: map[crypto.Address]ledger.Authority{}, recoveries: map[crypto.Address]modelRecovery{},
		unconfirmed: map[crypto.Address]bool{}, grants: map[ledger.AllowanceID]uint64{}, pardoned: map[crypto.Address]uint64{},
		params: map[string]uint64{
			"accountPolicy": 1, "maxNewAccounts": g.Params.MaxNewAccounts, "maxMultiPartyLifetime": g.Params.MaxMultiPartyLifetime,
			"maxBlockSignatures": g.Params.MaxBlockSignatures, "maxBlockLegs": g.Params.MaxBlockLegs, "maxBlockBytes": g.Params.MaxBlockBytes,
			"minProposalDelay": g.Params.MinProposalDelay, "keyRotationCooldown": g.Params.KeyRotationCooldown,
		},
	}
	if w.version >= 4 {
		w.params["maxNewRecords"] = modelMaxNewRecords
	}
	if g.Params.AccountPolicy == "open" {
		w.params["accountPolicy"] = 2
	}
	for _, a := range g.Accounts {
		w.accounts[a.Address] = &councilAccount{member: a.Member}
	}
	for _, a := range g.Assets {
		w.assets[at(a.Symbol)] = &councilAsset{issuer: a.Issuer, settles: a.Symbol == g.Settlement}
	}
	for _, kind := range ledger.ActionKinds() {
		w.thresholds[kind.String()] = big.NewRat(2, 3)
	}
	w.thresholds["resolution"] = big.NewRat(1, 2)
	for _, t := range g.Params.Thresholds {
		w.thresholds[t.Action] = big.NewRat(int64(t.Numerator), int64(t.Denominator))
	}
	w.admitFounders(g)
	return &GovernModel{world: w}
}

func (w *governWorld) admitFounders(g *ledger.Genesis) {
	for _, m := range g.Members {
		roles, err := ledger.ParseRoles(m.Roles)
		if err != nil {
			panic("ledgertest: " + err.Error())
		}
		w.members[m.Admin] = &councilMember{m.Name, "active", roles, m.ConsensusKey, big.NewInt(int64(m.Power)), big.NewInt(int64(m.Power)), m.NodeIDs, 0, nil}
		if !m.ConsensusKey.IsZero() {
			w.owners[m.ConsensusKey] = m.Admin
		}
	}
}

func (w *governWorld) clone() governWorld {
	c := *w
	c.members, c.owners = map[crypto.Address]*councilMember{}, maps.Clone(w.owners)
	for a, m := range w.members {
		copied := *m
		copied.power, copied.target = new(big.Int).Set(m.power), new(big.Int).Set(m.target)
		c.members[a] = &copied
	}
	c.accounts, c.assets = map[crypto.Address]*councilAccount{}, map[crypto.Address]*councilAsset{}
	for address, a := range w.accounts {
		copied := *a
		c.accounts[address] = &copied
	}
	for address, a := range w.assets {
		copied := *a
		c.assets[address] = &copied
	}
	c.params, c.thresholds = maps.Clone(w.params), maps.Clone(w.thresholds)
	c.recoveries, c.unconfirmed = maps.Clone(w.recoveries), maps.Clone(w.unconfirmed) // no action changes keys or grants
	return c
}

// Block runs the next block and returns each operation's result code. It assumes that each operation is
// correctly signed.
func (m *GovernModel) Block(time ledger.UnixTime, evidence []ledger.ConsensusKey, sent []Sent) (codes []ledger.Code) {
	m.now, m.high = uint64(time), m.high+1
	w := &m.world
	if w.upgrade != nil && w.upgrade.Height == m.high {
		if !m.without {
			w.activate(w.upgrade.Version, m.high)
		}
		w.upgrade = nil
	}
	for i, key := range evidence {
		if m.offences == nil || uint64(m.offences[i]) > w.pardoned[w.owners[key]] {
			w.punish(key, m.high)
		}
	}
	maps.DeleteFunc(w.grants, func(_ ledger.AllowanceID, expiry uint64) bool { return expiry <= m.now })
	m.fallDue()
	for _, s := range sent {
		codes = append(codes, m.run(Address(s.By), s.Op))
	}
	w.movePowers()
	return codes
}

func (m *GovernModel) run(sender crypto.Address, op ledger.Operation) ledger.Code {
	w := &m.world
	if w.version < 3 && needsProtocol3(op) {
		return ledger.CodeMalformed
	}
	if w.version < 4 && setsMaxNewRecords(op) {
		return ledger.CodeInvalidField
	}
	if !w.mayAct(sender) {
		return ledger.CodeSenderInactive
	}
	switch op := op.(type) {
	case *ledger.PauseAsset:
		return w.issuer(sender, op.Asset, op)
	case *ledger.ResumeAsset:
		return w.issuer(sender, op.Asset, op)
	case *ledger.RetireAsset:
		return w.issuer(sender, op.Asset, op)
	case *ledger.SetKeys:
		return w.setKeys(sender, op)
	case *ledger.GrantAllowance:
		return w.grant(sender, op)
	}
	if w.members[sender] == nil {
		return ledger.CodeNotMember
	}
	switch op := op.(type) {
	case *ledger.FreezeAccount:
		return w.registrar(sender, op.Account, op)
	case *ledger.UnfreezeAccount:
		return w.registrar(sender, op.Account, op)
	case *ledger.CloseAccount:
		return w.registrar(sender, op.Account, op)
	}
	return m.confirming(sender, op)
}

// govern applies a member's governance operation.
func (m *GovernModel) govern(sender crypto.Address, member *councilMember, op ledger.Operation) ledger.Code {
	switch op := op.(type) {
	case *ledger.Propose:
		return m.propose(sender, op)
	case *ledger.ProposeRecovery:
		action := &ledger.RecoverAdminAction{Member: op.Member, Threshold: op.Threshold, Keys: op.Keys}
		return m.propose(sender, &ledger.Propose{Actions: ledger.ActionList{action}, VotingPeriod: op.VotingPeriod, Delay: op.Delay})
	case *ledger.CancelRecovery:
		return m.world.cancelRecovery(sender)
	case *ledger.CastVote:
		return m.vote(sender, op)
	case *ledger.WithdrawProposal:
		return m.withdraw(sender, op)
	case *ledger.RotateValidatorKey:
		return m.rotate(sender, member, op)
	case *ledger.SetNodes:
		if slices.Equal(member.nodes, op.NodeIDs) {
			return ledger.CodeNoChange
		}
		if len(op.NodeIDs) == 0 && member.power.Sign()+member.target.Sign() > 0 {
			return ledger.CodeNoNodes
		}
		member.nodes = op.NodeIDs
		return ledger.Applied
	}
	panic("ledgertest: unknown operation")
}

func (m *GovernModel) rotate(sender crypto.Address, member *councilMember, op *ledger.RotateValidatorKey) ledger.Code {
	if member.roles&ledger.RoleValidator == 0 {
		return ledger.CodeMissingRole
	}
	if member.rotated > 0 && m.now < member.rotated+m.world.params["keyRotationCooldown"] {
		return ledger.CodeKeyCooldown
	}
	if _, used := m.world.owners[op.ConsensusKey]; used {
		return ledger.CodeKeyUsed
	}
	m.world.owners[op.ConsensusKey] = sender
	member.key, member.rotated = op.ConsensusKey, m.now
	return ledger.Applied
}

// addresses returns the members' addresses in ascending order.
func (w *governWorld) addresses() []crypto.Address {
	return slices.SortedFunc(maps.Keys(w.members), crypto.Address.Compare)
}

func (w *governWorld) active() (n int) {
	for _, m := range w.members {
		if m.status == "active" {
			n++
		}
	}
	return n
}

// goal returns the member's target voting power.
func (m *councilMember) goal() *big.Int {
	if m.status != "active" || m.roles&ledger.RoleValidator == 0 {
		return new(big.Int)
	}
	return new(big.Int).Set(m.target)
}

// punish removes all power from the key's owner, unless the other members would then have a total power of less
// than 4.
func (w *governWorld) punish(key ledger.ConsensusKey, height uint64) {
	owner, known := w.owners[key]
	if !known {
		return
	}
	kept := new(big.Int)
	for a, m := range w.members {
		if a == owner {
			continue
		}
		if goal := m.goal(); goal.Cmp(m.power) < 0 {
			kept.Add(kept, goal)
		} else {
			kept.Add(kept, m.power)
		}
	}
	if kept.Cmp(big.NewInt(4)) < 0 {
		return
	}
	if m := w.members[owner]; w.version >= 4 && m.power.Sign()+m.target.Sign() > 0 {
		w.pardoned[owner] = height + 1
	}
	w.members[owner].power, w.members[owner].target = new(big.Int), new(big.Int)
}

// movePowers moves powers towards their goals, changing less than a third of the total power in one block.
// Increases come first, then decreases, each in order of address. From protocol 3, a block with odd powers only
// rounds them up, and any other block changes an even amount of power, which is at least 2.
func (w *governWorld) movePowers() {
	if w.version >= 3 && w.roundPowers() {
		return
	}
	total := new(big.Int)
	for _, m := range w.members {
		total.Add(total, m.power)
	}
	budget := new(big.Int).Sub(total, big.NewInt(1))
	budget.Div(budget, big.NewInt(3))
	if w.version >= 3 && budget.SetBit(budget, 0, 0).Sign() == 0 {
		budget.SetInt64(2)
	}
	for _, rising := range []int{1, -1} {
		for _, a := range w.addresses() {
			m := w.members[a]
			way := new(big.Int).Sub(m.goal(), m.power)
			if way.Sign() != rising {
				continue
			}
			step := new(big.Int).Abs(way)
			if step.Cmp(budget) > 0 {
				step.Set(budget)
			}
			budget.Sub(budget, step)
			m.power = new(big.Int).Add(m.power, step.Mul(step, big.NewInt(int64(rising))))
		}
	}
}
