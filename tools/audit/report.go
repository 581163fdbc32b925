package audit

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Report describes an audit's scope and result.
type Report struct {
	Source  string      `json:"source"`
	Network string      `json:"network"`
	Genesis crypto.Hash `json:"genesis"` // the SHA-256 of its document

	First ledger.Height `json:"first"` // the first verified block; above Last if there is none
	Top

	Transactions uint64  `json:"transactions"`
	Signatures   uint64  `json:"signatures"` // transaction signatures
	Votes        uint64  `json:"votes"`      // validators' commit signatures
	Evidence     uint64  `json:"evidence"`
	Seconds      float64 `json:"seconds"`

	Opening *Opening `json:"opening,omitempty"` // set if a successor network is audited from its genesis

	FaultyBlocks []FaultyBlock `json:"faultyBlocks,omitempty"` // in chain order
	// UnverifiedEvidence counts the committed evidence of offences that are older than the source's blocks and headers.
	// Evidence does not include it.
	UnverifiedEvidence uint64 `json:"unverifiedEvidence,omitempty"`

	Assets     []Asset        `json:"assets"`
	Periods    []*Period      `json:"periods"`    // one per month, in ascending order
	Recoveries []RecoveryStep `json:"recoveries"` // in chain order
	Difference *Difference    `json:"difference"` // the first failed check; null if the chain is valid
}

// Top is the last verified block.
type Top struct {
	Last ledger.Height   `json:"last"`
	Hash crypto.Hash     `json:"hash"`
	Time ledger.UnixTime `json:"time"`
	Root crypto.Hash     `json:"root"` // the state root after the block
}

// Asset compares an asset's supply with the sum of its balances.
type Asset struct {
	Address  crypto.Address `json:"address"`
	Symbol   string         `json:"symbol"`
	Decimals uint8          `json:"decimals"`
	Supply   ledger.Amount  `json:"supply"`
	Balances ledger.Amount  `json:"balances"`          // their sum
	Deposit  *Deposit       `json:"deposit,omitempty"` // set for a deposit asset
}

// Deposit describes what backs a deposit asset's supply after the last block. The amounts have the asset's decimals.
type Deposit struct {
	Issuer       crypto.Address `json:"issuer"`
	Member       crypto.Address `json:"member"`
	ReserveAsset crypto.Address `json:"reserveAsset"`
	Reserve      ledger.Amount  `json:"reserve"`   // the issuer's balance of the reserve asset, including held and frozen amounts
	Committed    ledger.Amount  `json:"committed"` // the sum of the committed holds
}

// Period summarises one month.
type Period struct {
	Month        string `json:"month"` // in UTC, such as 2026-12
	Blocks       uint64 `json:"blocks"`
	Transactions uint64 `json:"transactions"`
	Issues       uint64 `json:"issues"`
	Redemptions  uint64 `json:"redemptions"`
	Conversions  uint64 `json:"conversions"` // payments between deposit assets, which are neither issues nor redemptions
	Clawbacks    uint64 `json:"clawbacks"`
	Freezes      uint64 `json:"freezes"`      // of accounts, holders and balances
	Votes        uint64 `json:"votes"`        // of members on proposals
	PowerChanges uint64 `json:"powerChanges"` // of validators

	AllowanceGrants uint64 `json:"allowanceGrants"` // including changes to existing allowances
	AllowanceUses   uint64 `json:"allowanceUses"`   // for any purpose

	Amounts map[crypto.Address]*Amounts `json:"amounts"` // by asset; omits assets with no such activity
}

// Amounts holds an asset's totals for a period. Each total is capped at 2^128 - 1.
type Amounts struct {
	Issued     ledger.Amount `json:"issued"`
	Redeemed   ledger.Amount `json:"redeemed"`
	ClawedBack ledger.Amount `json:"clawedBack"`

	// Conversions change a deposit asset's supply and its reserve by the same amounts.
	PaidOut ledger.Amount `json:"paidOut"`
	PaidIn  ledger.Amount `json:"paidIn"`

	PaidUnderAllowance     ledger.Amount `json:"paidUnderAllowance"`
	IssuedUnderAllowance   ledger.Amount `json:"issuedUnderAllowance"`   // part of Issued
	RedeemedUnderAllowance ledger.Amount `json:"redeemedUnderAllowance"` // part of Redeemed
}

// newReport starts a report. When auditing from the genesis, it counts the genesis events. A successor has
// none; see Opening.
func newReport(o *Options) *Report {
	r := &Report{
		Source:     o.Name,
		Network:    o.Genesis.Doc.ChainID,
		Genesis:    o.Genesis.Hash,
		First:      1,
		Assets:     []Asset{},
		Periods:    []*Period{},
		Recoveries: []RecoveryStep{},
	}
	if o.Start != nil {
		r.Last = ledger.Height(o.Start.State.LastBlockHeight)
		r.First = r.Last + 1
		return r
	}
	r.period(ledger.UnixTime(o.Genesis.Doc.GenesisTime.Unix())).count(o.Genesis.Events)
	return r
}

// add counts a verified block.
func (r *Report) add(b *readBlock, done *ledger.ExecutedBlock) {
	r.Top = Top{done.Height, done.Hash, done.Time, done.Root}
	p := r.period(done.Time)
	p.Blocks++
	p.Transactions += uint64(len(done.Txs))
	r.Transactions += uint64(len(done.Txs))
	r.Evidence += uint64(len(b.Evidence.Evidence)) - b.unverifiedEvidence
	r.UnverifiedEvidence += b.unverifiedEvidence
	for _, s := range b.Commit.Signatures {
		if s.BlockIDFlag != types.BlockIDFlagAbsent {
			r.Votes++
		}
	}
	p.count(done.Events)
	r.listRecoveries(done.Events)
	for i := range done.Results {
		if done.Txs[i].Recovered() {
			r.Signatures += uint64(done.Txs[i].SignatureCount())
		}
		p.count(done.Results[i].Events)
		r.listRecoveries(done.Results[i].Events)
	}
}

// period returns the month that contains a time. Times must not decrease between calls.
func (r *Report) period(at ledger.UnixTime) *Period {
	month := time.Unix(int64(at), 0).UTC().Format("2006-01")
	if n := len(r.Periods); n > 0 && r.Periods[n-1].Month == month {
		return r.Periods[n-1]
	}
	p := &Period{Month: month, Amounts: map[crypto.Address]*Amounts{}}
	r.Periods = append(r.Periods, p)
	return p
}

func (p *Period) count(events []ledger.Event) {
	for i := range events {
		e := &events[i]
		switch e.Type {
		case ledger.EventIssue:
			p.Issues++
			add(&p.of(e.Asset).Issued, e.Amount)
		case ledger.EventRedeem:
			p.Redemptions++
			add(&p.of(e.Asset).Redeemed, e.Amount)
		case ledger.EventPaidOut, ledger.EventHoldPaidOut:
			add(&p.of(e.Asset).PaidOut, e.Amount)
		case ledger.EventPaidIn:
			p.Conversions++
			add(&p.of(e.Asset).PaidIn, e.Amount)
		case ledger.EventClawback:
			p.Clawbacks++
			add(&p.of(e.Asset).ClawedBack, e.Amount)
		case ledger.EventAccountFrozen, ledger.EventHolderFrozen:
			p.Freezes++
		case ledger.EventBalanceFrozen:
			if !e.Amount.IsZero() { // zero lifts the freeze
				p.Freezes++
			}
		case ledger.EventVoteCast:
			p.Votes++
		case ledger.EventPowerMoved, ledger.EventValidatorPunished:
			p.PowerChanges++
		case ledger.EventAllowanceGranted:
			p.AllowanceGrants++
		case ledger.EventAllowanceUsed:
			p.countUse(e)
		}
	}
}

// countUse counts an allowanceUsed event. If its purpose counts operations, it has no amount to add up.
func (p *Period) countUse(e *ledger.Event) {
	p.AllowanceUses++
	switch e.AllowanceID().Purpose {
	case ledger.PurposePay:
		add(&p.of(e.Asset).PaidUnderAllowance, e.Amount)
	case ledger.PurposeIssue:
		add(&p.of(e.Asset).IssuedUnderAllowance, e.Amount)
	case ledger.PurposeRedeem:
		add(&p.of(e.Asset).RedeemedUnderAllowance, e.Amount)
	}
}

func (p *Period) of(asset crypto.Address) *Amounts {
	if p.Amounts[asset] == nil {
		p.Amounts[asset] = &Amounts{}
	}
	return p.Amounts[asset]
}

func add(to *ledger.Amount, more ledger.Amount) {
	sum, ok := to.Add(more)
	if !ok {
		sum = ledger.MaxAmount
	}
	*to = sum
}

// checkSupplies checks that each asset's balances add up to its supply, and lists the assets.
func (r *Report) checkSupplies(state ledger.Reader) error {
	sums, bad := map[crypto.Address]ledger.Amount{}, error(nil)
	prefix := bytes.TrimSuffix(ledger.KeyBalances(crypto.Address{}), make([]byte, crypto.AddressSize))
	err := Scan(state, prefix, ledger.DecodeBalance, func(id []byte, b ledger.Balance) {
		asset := crypto.Address(id[len(id)-crypto.AddressSize:])
		sum, ok1 := sums[asset].Add(b.Available)
		sum, ok2 := sum.Add(b.Held)
		if sums[asset] = sum; !(ok1 && ok2) && bad == nil {
			bad = differs(int64(r.Last), Supply, "the sum of the balances of %s overflows", asset)
		}
	})
	if err := cmp.Or(bad, err); err != nil {
		return err
	}
	r.Assets = []Asset{}
	err = Scan(state, ledger.KeyAssets(), ledger.DecodeAsset, func(id []byte, a ledger.Asset) {
		address := crypto.Address(id)
		r.Assets = append(r.Assets, Asset{address, a.Symbol, a.Decimals, a.Supply, sums[address], nil})
		if sums[address] != a.Supply && bad == nil {
			bad = differs(int64(r.Last), Supply, "the balances of %s add up to %s, but its supply is %s", a.Symbol, sums[address], a.Supply)
		}
		delete(sums, address)
	})
	slices.SortFunc(r.Assets, func(a, b Asset) int { return cmp.Compare(a.Symbol, b.Symbol) })
	for _, address := range slices.SortedFunc(maps.Keys(sums), crypto.Address.Compare) {
		bad = cmp.Or(bad, differs(int64(r.Last), Supply, "there are balances of %s, which is not an asset", address))
	}
	if err := cmp.Or(err, bad); err != nil {
		return fmt.Errorf("add up the balances: %w", err)
	}
	return r.addDeposits(state)
}

// addDeposits adds the reserve and the commitment to each listed deposit asset.
func (r *Report) addDeposits(state ledger.Reader) error {
	deposits := map[crypto.Address]*Deposit{}
	err := Scan(state, ledger.KeyDeposits(), ledger.DecodeDeposit, func(issuer []byte, d ledger.Deposit) {
		deposits[d.Asset] = &Deposit{Issuer: crypto.Address(issuer), Member: d.Member, ReserveAsset: d.ReserveAsset, Committed: d.Committed}
	})
	if err != nil {
		return fmt.Errorf("read the deposit assets: %w", err)
	}
	for i, a := range r.Assets {
		d := deposits[a.Address]
		if d == nil {
			continue
		}
		record, err1 := state.Get(ledger.KeyBalance(d.Issuer, d.ReserveAsset))
		balance, err2 := ledger.DecodeBalance(record)
		if err := cmp.Or(err1, err2); err != nil {
			return fmt.Errorf("read the reserve of %s: %w", a.Symbol, err)
		}
		d.Reserve, _ = balance.Available.Add(balance.Held) // the sum is at most the reserve asset's supply
		r.Assets[i].Deposit = d
	}
	return nil
}

// Scan calls `visit` with each record under a prefix, and with the rest of its key.
func Scan[V any](state ledger.Reader, prefix []byte, decode func([]byte) (V, error), visit func(id []byte, v V)) error {
	var bad error
	err := state.Scan(prefix, nil, func(key, value []byte) bool {
		var v V
		if v, bad = decode(value); bad == nil {
			visit(key[len(prefix):], v)
		}
		return bad == nil
	})
	return cmp.Or(err, bad)
}
