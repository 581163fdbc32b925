package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// genesisText formats the report that the founders review before they start their nodes.
func genesisText(r *genesis.Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "hash        %s\nnetwork     %s (chain %d)\nprotocol    %d\nstarts      %s\n",
		r.Hash, r.NetworkID, r.ChainID, r.Protocol, describe.UTC(r.Time))
	if r.Predecessor != nil {
		writePredecessor(&b, r.Predecessor)
	}
	signed := "each with a card that has three valid signatures"
	if !r.Signed {
		signed = "without cards"
	}
	if len(r.Members) > 0 {
		fmt.Fprintf(&b, "\nMembers: %d, %s\n", len(r.Members), signed)
	}
	for _, m := range r.Members {
		fmt.Fprintf(&b, "  %s\n    admin     %s\n    roles     %s\n", m.Name, m.Admin, strings.Join(m.Roles, ", "))
		if m.Power > 0 {
			fmt.Fprintf(&b, "    power     %d, %s%% of the total\n", m.Power, m.PowerPercent)
		}
		if m.Customers > 0 {
			fmt.Fprintf(&b, "    sponsors  %s\n", english.Plural(m.Customers, "customer account", ""))
		}
		fmt.Fprintf(&b, "    key       %s\n", m.ConsensusKey)
		for _, id := range m.NodeIDs {
			fmt.Fprintf(&b, "    node      %s", id)
			if m.Address != "" {
				fmt.Fprintf(&b, "@%s", m.Address)
			}
			b.WriteByte('\n')
		}
	}
	are := english.PluralWord(r.StoppedBy, "is", "are")
	fmt.Fprintf(&b, "\nThe network halts if %d of its %d validators %s offline (counting from the highest power).\n", r.StoppedBy, r.Validators, are)
	writeThresholds(&b, r.Thresholds)
	if len(r.Parameters) > 0 {
		b.WriteString("\nParameters that differ from the defaults:\n")
	}
	for _, p := range r.Parameters {
		fmt.Fprintf(&b, "  %s: %s instead of %s\n", p.Name, p.Value, p.Default)
	}
	writeInitialState(&b, r)
	if left := time.Until(time.Unix(int64(r.Time), 0)); left > 0 {
		fmt.Fprintf(&b, "\nThe network starts in %s. Nodes that are started earlier wait until then.\n", left.Round(time.Second))
	}
	for _, w := range r.Warnings {
		fmt.Fprintf(&b, "\nWarning: %s.\n", w)
	}
	return b.String()
}

// writeInitialState shows the opening balances, and who controls them.
func writeInitialState(b *strings.Builder, r *genesis.Report) {
	policy := "Only accounts that a member has admitted can send or receive."
	if r.AccountPolicy == "open" {
		policy = "Any address can receive funds, which creates its account."
	}
	fmt.Fprintf(b, "\nInitial state: %s, %s. %s\n", english.Plural(r.Accounts, "account", ""), english.Plural(r.Balances, "balance", ""), policy)
	for _, a := range r.Assets {
		settlement := ""
		if a.Settlement {
			settlement = "; the settlement asset"
		}
		fmt.Fprintf(b, "  %s, %q, %d decimals, issued by %s%s\n", a.Symbol, a.Name, a.Decimals, cmp.Or(a.IssuerName, a.Issuer.String()), settlement)
		writeIssuerPowers(b, a.Flags)
		writeOpeningBalances(b, r, a)
	}
	if len(r.AccountKeys) > 0 {
		b.WriteString("\nAccounts with other keys than their own:\n")
	}
	for _, a := range r.AccountKeys {
		fmt.Fprintf(b, "  %s, threshold %d\n", a.Address, a.Threshold)
		for _, key := range a.Keys {
			fmt.Fprintf(b, "    weight %d  %s\n", key.Weight, withMemberName(r, key.Address))
		}
	}
}

// writeOpeningBalances shows an asset's cap, its total and its largest balances.
func writeOpeningBalances(b *strings.Builder, r *genesis.Report, a genesis.AssetReport) {
	money := func(amount ledger.Amount) string { return describe.Decimal(amount, a.Decimals) + " " + a.Symbol }
	if !a.Cap.IsZero() {
		fmt.Fprintf(b, "    cap: %s\n", money(a.Cap))
	}
	total := money(a.Supply)
	fmt.Fprintf(b, "    opening total: %s in %s\n", total, english.Plural(a.Holders, "account", ""))
	rest := a.Supply
	for _, balance := range a.Largest {
		fmt.Fprintf(b, "      %*s  %s\n", len(total), money(balance.Amount), withMemberName(r, balance.Account))
		rest, _ = rest.Sub(balance.Amount)
	}
	if others := a.Holders - len(a.Largest); others > 0 {
		fmt.Fprintf(b, "      %*s  in %s\n", len(total), money(rest), english.Plural(others, "other account", ""))
	}
}

// withMemberName formats an address, and names the member if it is an admin account.
func withMemberName(r *genesis.Report, address crypto.Address) string {
	if name := r.MemberName(address); name != "" {
		return fmt.Sprintf("%s (%s)", address, name)
	}
	return address.String()
}

// writeIssuerPowers says what an asset's flags allow, and which remedies the asset permanently lacks.
func writeIssuerPowers(b *strings.Builder, flags ledger.AssetFlags) {
	for _, power := range []struct {
		flag          ledger.AssetFlags
		with, without string
	}{
		{ledger.FlagClawback, "clawback: the issuer can take any holder's balance", "no clawback: the issuer can never recover funds after a key is lost or stolen"},
		{ledger.FlagFreezable, "freezable: the issuer can freeze any holder or amount", "not freezable: the issuer can pause the asset, but never freeze one holder"},
		{ledger.FlagRestricted, "restricted: the issuer must approve each holder", "not restricted: holders need no approval from the issuer"},
	} {
		text := power.without
		if flags&power.flag != 0 {
			text = power.with
		}
		fmt.Fprintf(b, "    %s\n", text)
	}
}

// writeThresholds lists the kinds of action, grouped by the number of votes that they need.
func writeThresholds(b *strings.Builder, thresholds []genesis.ThresholdReport) {
	if len(thresholds) > 0 {
		b.WriteString("Votes that a proposal needs:\n")
	}
	actions := map[int][]string{}
	for _, t := range thresholds {
		actions[t.Needs] = append(actions[t.Needs], t.Action)
	}
	for _, t := range thresholds {
		if names := actions[t.Needs]; names[0] == t.Action {
			fmt.Fprintln(b, helptext.Wrap(fmt.Sprintf("  %d of %d  ", t.Needs, t.Of), strings.Join(names, ", ")))
		}
	}
}
