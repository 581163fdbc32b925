package genesis

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// maxReportedBalances is the number of an asset's balances that a report lists.
const maxReportedBalances = 10

// AssetReport is an asset that exists from the start. Amounts are in its smallest unit.
type AssetReport struct {
	Symbol     string            `json:"symbol"`
	Name       string            `json:"name"`
	Decimals   uint8             `json:"decimals"`
	Issuer     crypto.Address    `json:"issuer"`
	IssuerName string            `json:"issuerName"` // empty unless the issuer is a member's admin account
	Settlement bool              `json:"settlement"`
	Flags      ledger.AssetFlags `json:"flags"`
	Cap        ledger.Amount     `json:"cap"`     // 0 for no limit
	Supply     ledger.Amount     `json:"supply"`  // the total of all opening balances
	Holders    int               `json:"holders"` // the number of balances above 0
	Largest    []BalanceReport   `json:"largest"` // at most maxReportedBalances, in descending order
}

// BalanceReport is an opening balance, including any part that holds reserve.
type BalanceReport struct {
	Account crypto.Address `json:"account"`
	Amount  ledger.Amount  `json:"amount"`
}

// ParameterReport is a parameter or voting threshold that differs from its default.
type ParameterReport struct {
	Name    string `json:"name"`
	Value   string `json:"value"` // a number, or a fraction such as "2/3"
	Default string `json:"default"`
}

// addInitialState adds the accounts, assets and balances at height 0. A successor can have millions.
func (r *Report) addInitialState(g *Document) error {
	events, err := g.OpeningEvents()
	if err != nil {
		return err
	}
	assets, customers := map[crypto.Address]int{}, map[crypto.Address]int{} // indexes into r.Assets; counts by sponsor
	for i := range events.Len() {
		switch e := events.At(i); e.Type {
		case ledger.EventAccountCreated:
			r.Accounts++
		case ledger.EventAccountAdmitted:
			if e.Account != e.Other {
				customers[e.Other]++
			}
		case ledger.EventAssetCreated:
			assets[e.Asset] = len(r.Assets)
			r.Assets = append(r.Assets, AssetReport{
				Symbol: e.Symbol, Name: e.Name, Decimals: e.Decimals, Issuer: e.Account, IssuerName: r.MemberName(e.Account),
				Settlement: e.Asset == g.Network.Settlement, Flags: e.Flags, Cap: e.Amount, Largest: []BalanceReport{},
			})
		case ledger.EventIssue:
			at, known := assets[e.Asset]
			if !known {
				return fmt.Errorf("the initial state has a balance of the unknown asset %s", e.Asset)
			}
			r.Balances++
			r.Assets[at].add(BalanceReport{e.To, e.Amount})
		}
	}
	for i, m := range r.Members {
		r.Members[i].Customers = customers[m.Admin]
	}
	for _, a := range g.Ledger.Accounts {
		if len(a.Keys) > 0 {
			r.AccountKeys = append(r.AccountKeys, a)
		}
	}
	return nil
}

// add counts a balance, and lists it if it is among the largest so far.
func (a *AssetReport) add(b BalanceReport) {
	if b.Amount.IsZero() {
		return
	}
	a.Holders++
	a.Supply, _ = a.Supply.Add(b.Amount) // the ledger limits an asset's supply
	a.Largest = append(a.Largest, b)
	slices.SortStableFunc(a.Largest, func(x, y BalanceReport) int { return y.Amount.Cmp(x.Amount) })
	a.Largest = a.Largest[:min(len(a.Largest), maxReportedBalances)]
}

// changedParameters returns the numeric parameters and voting thresholds that differ from the defaults.
func changedParameters(p ledger.Params) []ParameterReport {
	changed, defaults := []ParameterReport{}, ledger.DefaultParams()
	for i, standard := range defaults.List() {
		// The report describes the account policy in words.
		if value := p.List()[i].Value; value != standard.Value && standard.Name != "accountPolicy" {
			changed = append(changed, ParameterReport{standard.Name, strconv.FormatUint(value, 10), strconv.FormatUint(standard.Value, 10)})
		}
	}
	fraction := func(t ledger.Threshold) string { return fmt.Sprintf("%d/%d", t.Numerator, t.Denominator) }
	for i, standard := range defaults.Thresholds {
		if t := p.Thresholds[i]; t != standard {
			changed = append(changed, ParameterReport{"threshold of " + ledger.ActionKind(i+1).String(), fraction(t), fraction(standard)})
		}
	}
	return changed
}
