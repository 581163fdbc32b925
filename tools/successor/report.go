package successor

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/tools/audit"
)

// Report describes a successor's genesis, and what the successor changes or does not carry over. Sources, LaterBlocks
// and LastCommitted depend on the copies that were given; the other fields are the same for every survivor.
type Report struct {
	*genesis.Report
	Sources     []*Source     `json:"sources"`
	LaterBlocks []*LaterBlock `json:"laterBlocks"`
	// LastCommitted is the highest block that is known to be committed. It is the exported block unless blocks were abandoned.
	LastCommitted ledger.Height `json:"lastCommitted"`

	Holds             int `json:"holds"`             // each is extended by the outage
	Allowances        int `json:"allowances"`        // not extended
	ExpiredAllowances int `json:"expiredAllowances"` // the allowances that expired during the outage

	MemberChanges []MemberChange `json:"memberChanges"`
	Gone          []*GoneMember  `json:"goneMembers"`

	DroppedProposals  []DroppedProposal `json:"droppedProposals"`  // open or waiting
	DroppedRecoveries []crypto.Address  `json:"droppedRecoveries"` // members whose admin key recovery was pending
	DroppedUpgrade    *DroppedUpgrade   `json:"droppedUpgrade"`    // null if none was scheduled
}

// MemberChange describes how a member of the successor differs from the predecessor's record, apart from its
// consensus key and node.
type MemberChange struct {
	Name    string         `json:"name"`
	Admin   crypto.Address `json:"admin"`
	New     bool           `json:"new"`
	Changes []string       `json:"changes"`
}

// GoneMember is a member without a card, which the successor removes, or a member that was removed earlier. Its
// accounts keep their balances, but cannot send until another member adopts them.
type GoneMember struct {
	Name           string         `json:"name"`
	Admin          crypto.Address `json:"admin"`
	RemovedEarlier bool           `json:"removedEarlier"`
	// Accounts counts the member's customers. It excludes closed accounts, the admin account and issuers, because
	// adopting one of the last two would restore the power of keys that may be in unknown hands.
	Accounts     int    `json:"accounts"`
	AccountsFile string `json:"accountsFile"` // lists those customers, for `tally account admit --file`; empty if there are none
	// Assets are the symbols of the assets whose issuer the member sponsors. They stay transferable, but nobody can
	// issue, redeem, freeze or unfreeze them unless the issuer is adopted and still has its keys.
	Assets []string `json:"assets"`
	// DepositAssets are the symbols of the member's deposit assets, except retired ones. They never convert again.
	DepositAssets []string `json:"depositAssets,omitempty"`
	// Balances are those of the admin account, including held funds, such as "1,000.00 EUR".
	Balances []string `json:"balances"`
	// Recovering reports whether a recovery of the admin keys was pending or proposed, so that the keys are probably lost.
	Recovering bool `json:"recovering"`

	list []byte // the content of AccountsFile
}

// DroppedProposal is a proposal that had not ended.
type DroppedProposal struct {
	ID      ledger.ProposalID `json:"id"`
	Status  string            `json:"status"`
	Actions []string          `json:"actions"`
}

// DroppedUpgrade is a protocol upgrade whose height was not reached.
type DroppedUpgrade struct {
	Version uint64 `json:"version"`
	Name    string `json:"name"`
}

// newReport compares a successor's genesis with the predecessor's last state.
func newReport(g *genesis.Document, old ledger.Reader) (*Report, error) {
	r := &Report{MemberChanges: []MemberChange{}, Gone: []*GoneMember{}, DroppedProposals: []DroppedProposal{}, DroppedRecoveries: []crypto.Address{}}
	err := r.addMembers(g, old)
	if err == nil {
		err = r.addStranded(old)
	}
	if err == nil {
		err = r.addDropped(old)
	}
	if err == nil {
		err = r.addTimed(g, old)
	}
	if err != nil {
		return nil, fmt.Errorf("read the predecessor's state: %w", err)
	}
	return r, nil
}

func (r *Report) addMembers(g *genesis.Document, old ledger.Reader) error {
	for i, m := range g.Ledger.Members {
		before, existed, err := ledger.ReadMember(old, m.Admin)
		if err != nil {
			return err
		}
		change := MemberChange{Name: m.Name, Admin: m.Admin, New: !existed, Changes: []string{}}
		if existed {
			record, err1 := old.Get(ledger.KeyAccount(m.Admin))
			account, err2 := ledger.DecodeAccount(record)
			if err := cmp.Or(err1, err2); err != nil {
				return err
			}
			change.Changes = memberChanges(&before, &m, account.Authority.Keys, g.Cards[i].Admin)
		}
		r.MemberChanges = append(r.MemberChanges, change)
	}
	admins, err := ledger.ReadMembers(old)
	for _, admin := range admins {
		m, _, err := ledger.ReadMember(old, admin)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(r.MemberChanges, func(c MemberChange) bool { return c.Admin == admin }) {
			r.Gone = append(r.Gone, &GoneMember{
				Name:           m.Name,
				Admin:          admin,
				RemovedEarlier: m.Status == ledger.MemberRemoved,
				Assets:         []string{},
				Balances:       []string{},
			})
		}
	}
	return err
}

// memberChanges lists what the other members should notice about a continuing member. The `keys` argument lists the
// keys of its admin account, and `signer` is the key that signed its card.
func memberChanges(before *ledger.Member, after *ledger.GenesisMember, keys []ledger.Key, signer crypto.Address) []string {
	changes := []string{}
	add := func(changed bool, format string, values ...any) {
		if changed {
			changes = append(changes, fmt.Sprintf(format, values...))
		}
	}
	add(before.Name != after.Name, "it was named %q", before.Name)
	add(before.Status == ledger.MemberSuspended, "it was suspended, and is now active")
	add(!slices.Equal(before.Roles.Names(), after.Roles), "its roles were %v", before.Roles.Names())
	add(before.Target != after.Power, "its voting power was %d", before.Target)
	add(len(before.Nodes) > 1, "it had %d nodes, and now has only the node on its card", len(before.Nodes))
	current := slices.ContainsFunc(keys, func(k ledger.Key) bool { return k.Address == signer })
	add(len(keys) > 0 && !current, "its card is signed by its original key, which no longer controls its admin account")
	add(len(keys) > 1 && current, "its card is signed by only one of the %d keys of its admin account", len(keys))
	return changes
}

// addStranded finds the accounts, balances and assets of the members that are gone.
func (r *Report) addStranded(old ledger.Reader) error {
	gone := map[crypto.Address]*GoneMember{}
	for _, m := range r.Gone {
		gone[m.Admin] = m
	}
	issued := map[crypto.Address][]string{}
	assets := map[string]ledger.Asset{}
	err := audit.Scan(old, ledger.KeyAssets(), ledger.DecodeAsset, func(id []byte, a ledger.Asset) {
		assets[string(id)], issued[a.Issuer] = a, append(issued[a.Issuer], a.Symbol)
	})
	if err != nil {
		return err
	}
	err = audit.Scan(old, ledger.KeyDeposits(), ledger.DecodeDeposit, func(_ []byte, d ledger.Deposit) {
		asset := assets[string(d.Asset[:])]
		if m := gone[d.Member]; m != nil && !asset.Status.Retired() {
			m.DepositAssets = append(m.DepositAssets, asset.Symbol)
		}
	})
	if err != nil {
		return err
	}
	for _, m := range r.Gone {
		err := audit.Scan(old, ledger.KeyBalances(m.Admin), ledger.DecodeBalance, func(id []byte, b ledger.Balance) {
			total, _ := b.Available.Add(b.Held) // at most the asset's supply
			asset := assets[string(id)]
			m.Balances = append(m.Balances, describe.WithSymbol(describe.Decimal(total, asset.Decimals), asset.Symbol))
		})
		if err != nil {
			return err
		}
	}
	return audit.Scan(old, ledger.KeyAccounts(), ledger.DecodeAccount, func(id []byte, a ledger.Account) {
		m, address := gone[a.Member], crypto.Address(id)
		if m == nil {
			return
		}
		m.Assets = append(m.Assets, issued[address]...)
		if a.Status != ledger.StatusClosed && gone[address] == nil && issued[address] == nil {
			m.Accounts = m.Accounts + 1
			m.AccountsFile = fmt.Sprintf("accounts-of-%s.txt", m.Admin)
			m.list = fmt.Appendln(m.list, address)
		}
	})
}

// addDropped lists the unfinished governance.
func (r *Report) addDropped(old ledger.Reader) error {
	last, err := ledger.ReadLastProposal(old)
	for id := ledger.ProposalID(1); id <= last && err == nil; id++ {
		var p ledger.Proposal
		if p, _, err = ledger.ReadProposal(old, id); p.Status == ledger.ProposalOpen || p.Status == ledger.ProposalWaiting {
			dropped := DroppedProposal{ID: id, Status: p.Status.String()}
			for _, action := range p.Actions {
				dropped.Actions = append(dropped.Actions, action.ActionKind().String())
				if recovery, ok := action.(*ledger.RecoverAdminAction); ok {
					r.markRecovering(recovery.Member)
				}
			}
			r.DroppedProposals = append(r.DroppedProposals, dropped)
		}
	}
	if err != nil {
		return err
	}
	upgrade, scheduled, err := ledger.ReadUpgrade(old)
	if err != nil {
		return err
	}
	if scheduled {
		r.DroppedUpgrade = &DroppedUpgrade{upgrade.Version, upgrade.Name}
	}
	return audit.Scan(old, tablePrefix(ledger.KeyRecovery(crypto.Address{})), ledger.DecodeRecovery, func(_ []byte, recovery ledger.Recovery) {
		r.DroppedRecoveries = append(r.DroppedRecoveries, recovery.Member)
		r.markRecovering(recovery.Member)
	})
}

func (r *Report) markRecovering(admin crypto.Address) {
	for _, m := range r.Gone {
		m.Recovering = m.Recovering || m.Admin == admin && !m.RemovedEarlier
	}
}

// checkAbandoned requires consent for each member that is removed during its recovery. The recovery's new keys cannot
// keep the member instead: their card would replace the member's nodes, through which it could cancel a hostile recovery.
func (r *Report) checkAbandoned(consent []crypto.Address) (err error) {
	for _, m := range r.Gone {
		if m.Recovering && !slices.Contains(consent, m.Admin) {
			err = errors.Join(err,
				fmt.Errorf("%q has no card, and its admin keys were being recovered; "+
					"a removed member can never be recovered, which would strand its balances (%s) "+
					"and the issuer's control of its assets (%s): add a card signed by any current key of its admin "+
					"account, or accept the loss with --abandon-member %s",
					m.Name, cmp.Or(strings.Join(m.Balances, "; "), "none"), cmp.Or(strings.Join(m.Assets, ", "), "none"), m.Admin))
		}
	}
	return err
}

// ErrStrandedDeposits means that the successor removes a member that has deposit assets, without Options.StrandDeposits.
var ErrStrandedDeposits = errors.New("the successor would permanently stop deposit assets from converting")

// checkDeposits requires consent if the successor stops deposit assets that the predecessor had not already stopped.
func (r *Report) checkDeposits(consent bool) error {
	var stopped []string
	for _, m := range r.Gone {
		if !m.RemovedEarlier && len(m.DepositAssets) > 0 {
			stopped = append(stopped, fmt.Sprintf("%s of %q, which has no card", strings.Join(m.DepositAssets, ", "), m.Name))
		}
	}
	if consent || len(stopped) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrStrandedDeposits, strings.Join(stopped, "; "))
}

// addTimed counts the records that expire.
func (r *Report) addTimed(g *genesis.Document, old ledger.Reader) error {
	err := audit.Scan(old, tablePrefix(ledger.KeyHold(crypto.Address{})), ledger.DecodeHold, func([]byte, ledger.Hold) { r.Holds++ })
	if err != nil {
		return err
	}
	return audit.Scan(old, tablePrefix(ledger.KeyAllowancesTo(crypto.Address{})), ledger.DecodeAllowance, func(_ []byte, a ledger.Allowance) {
		if r.Allowances++; int64(a.Expiry) <= g.Doc.GenesisTime.Unix() {
			r.ExpiredAllowances++
		}
	})
}

// tablePrefix removes the address from the end of a state key.
func tablePrefix(key []byte) []byte { return key[:len(key)-crypto.AddressSize] }

// write saves the report and the lists of accounts in dir.
func (r *Report) write(dir string) error {
	for _, m := range r.Gone {
		if m.AccountsFile == "" {
			continue
		}
		if err := atomicfile.WriteFile(filepath.Join(dir, m.AccountsFile), 0o644, m.list); err != nil {
			return err
		}
	}
	return nodehome.WriteJSON(filepath.Join(dir, ReportName), 0o644, r)
}
