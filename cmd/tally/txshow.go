package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func newTxShow() *cobra.Command {
	c := &cobra.Command{
		Use:   "show FILE",
		Short: "Show what a transaction file does and who has signed it",
		Long: "Show what the transaction in FILE does, who has signed it, and the hashes that a hardware wallet shows. " +
			"Several payments are summarised first. With --rpc, also show the assets, the balances, " +
			"the signature weights, and the outcome: paid, failed or unknown. The transaction is not submitted.",
		Example: "  tally tx show swap.json\n  tally tx show payroll.json --rpc http://127.0.0.1:8545 --address-book book.csv",
	}
	f := addOptionalNodeFlags(c)
	book := addBookFlag(c)
	c.Flags().Lookup("address-book").Usage = "name the accounts in this CSV `FILE` (address, name), and point out other payees"
	withData := c.Flags().Bool("typed-data", false, "also print the EIP-712 typed data that a wallet signs; --json always includes it")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		t, err := readFinal(c, arguments[0])
		if err != nil {
			return err
		}
		if err := book.load(); err != nil {
			return err
		}
		bodyHash, digest := t.Network.BodyHash(&t.Body), t.Network.TypedDataDigest(&t.Body)
		domain, message := t.Network.TypedDataHashes(&t.Body)
		hashes := fmt.Sprintf("body hash   %s\ndigest      %s (typed data)\ndomain      %s (EIP-712 domain separator)\nmessage     %s (EIP-712 struct hash)\n",
			bodyHash, digest, domain, message)
		typedData := t.Network.TypedData(&t.Body)
		if *withData {
			indented, err := json.MarshalIndent(typedData, "", "  ")
			if err != nil {
				return err
			}
			hashes += "typed data\n" + string(indented) + "\n"
		}
		v := map[string]any{
			"networkId": t.Network.ID, "chainId": t.Network.ChainID, "tx": t.Body, "signatures": t.Signatures,
			"bodyHash": bodyHash, "digest": digest, "needed": t.Body.Authorisers(),
			"domainSeparator": domain, "structHash": message, "typedData": typedData,
		}
		statement := func(d clearsign.Describer) string {
			d = d.WithBook(book.book)
			overview := d.Overview(t.Body.Op)
			if overview != "" {
				v["summary"] = overview
			}
			return overview + d.Statement(t.Network, &t.Body, time.Now())
		}
		return f.withOptional(c.Context(), func(ctx context.Context, node *client.Client) error {
			if node == nil {
				findings := consequence.Transaction{Body: &t.Body}.Assess(ctx, nil)
				return show(c, v, statement(clearsign.Offline)+findings.Text()+hashes+signersText(t))
			}
			status, err := readTxStatus(ctx, node, t, arguments[0])
			if err != nil {
				return err
			}
			v["progress"], v["outcome"] = status.progress, status.outcome
			text := statement(clearsign.Online(ctx, node))
			if status.outcome.Outcome == wire.OutcomeUnknown && status.outcome.Reason != wire.ReasonPredecessor && !asJSON(c) {
				text += status.simulated.Assess(ctx, node).Text()
			}
			return show(c, v, text+hashes+status.text(arguments[0]))
		})
	})
}

// signersText lists the signers. It does not check them against the accounts' current keys.
func signersText(t *txfile.File) string {
	var b strings.Builder
	for _, account := range t.Body.Authorisers() {
		state := "not signed with its own key"
		if t.SignedBy(account) {
			state = "signed"
		}
		fmt.Fprintf(&b, "%s  %s\n", account, state)
	}
	for _, s := range t.Signatures {
		if !slices.Contains(t.Body.Authorisers(), *s.Signer) {
			fmt.Fprintf(&b, "%s  signed, as a key of another account\n", *s.Signer)
		}
	}
	return b.String()
}

// txStatus is the state of a transaction file according to a node.
type txStatus struct {
	signers   []crypto.Address
	progress  *txfile.Progress
	outcome   *wire.Outcome
	rejection *client.Error           // why the ledger would reject the transaction now, or the denial of that check; otherwise nil
	simulated consequence.Transaction // has no simulation if the file belongs to a predecessor network
}

func readTxStatus(ctx context.Context, node *client.Client, t *txfile.File, name string) (*txStatus, error) {
	earlier := earlierOutcome(ctx, node, t)
	if err := checkNetwork(t, name, node); err != nil && earlier == nil {
		return nil, err
	}
	progress, err := t.Progress(ctx, node.Authority)
	if err != nil {
		return nil, err
	}
	if earlier != nil {
		return &txStatus{t.Signers(), progress, earlier, nil, consequence.Transaction{Body: &t.Body}}, nil
	}
	outcome, err := readOutcome(ctx, node, t)
	if err != nil {
		outcome = &wire.Outcome{Outcome: wire.OutcomeUnknown, Message: err.Error(), BodyHash: node.Network().BodyHash(&t.Body)}
	}
	simulated := consequence.Simulate(ctx, node, &t.Body)
	return &txStatus{t.Signers(), progress, outcome, predictRejection(ctx, node, simulated), simulated}, nil
}

func readOutcome(ctx context.Context, node *client.Client, t *txfile.File) (*wire.Outcome, error) {
	if !t.IsRecord {
		return node.OutcomeOn(ctx, t.Network, t.Body)
	}
	raw, err := t.Raw(node.Network())
	if err != nil {
		return nil, err
	}
	return node.PaymentOutcome(ctx, raw)
}

// text describes the signatures, the outcome and the next step.
func (s *txStatus) text(file string) string {
	text := signatureProgressText(s.progress, s.signers) + fmt.Sprintf("outcome     %s: %s\n", s.outcome.Outcome, s.outcome.Message)
	switch {
	case s.outcome.Reason == wire.ReasonPredecessor:
		text += "next        " + wire.PredecessorHint + "\n"
	case s.outcome.Outcome == wire.OutcomeUnknown && client.IsNotPermitted(s.rejection):
		text += "not checked " + notSimulatedText + "\n" +
			fmt.Sprintf("next        when every party has signed, a party can send it with `tally tx send %s`\n", program.ShellWord(file))
	case s.outcome.Reason != wire.ReasonOpen:
	case s.rejection != nil:
		text += "warning     the ledger would reject this transaction now: " + s.rejection.Message + "\n"
	case s.progress.Complete:
		text += fmt.Sprintf("complete    send it with `tally tx send %s`\n", program.ShellWord(file))
	}
	return text
}

func signatureProgressText(p *txfile.Progress, signers []crypto.Address) string {
	var b strings.Builder
	for _, a := range p.Accounts {
		state := fmt.Sprintf("weight %d of %d", a.Weight, a.Threshold)
		switch {
		case a.Unchecked:
			state = "not checked: the API key is not bound to this account"
		case a.Threshold == 0:
			state = "does not exist"
		case a.Reached:
			state += ", complete"
		}
		fmt.Fprintf(&b, "account     %s  %s\n", a.Account, state)
		for _, k := range a.Signed {
			fmt.Fprintf(&b, "  signed    %s  weight %d\n", k.Address, k.Weight)
		}
		if !a.Reached {
			for _, k := range a.Missing {
				fmt.Fprintf(&b, "  may sign  %s  weight %d\n", k.Address, k.Weight)
			}
		}
	}
	for _, signer := range signers {
		if len(p.Unchecked()) > 0 && !p.Lists(signer) {
			fmt.Fprintf(&b, "signed      %s, which may be a key of an account that was not checked\n", signer)
		}
	}
	for _, signer := range p.Superfluous {
		fmt.Fprintf(&b, "superfluous %s has signed, but is not needed: %s\n", signer, p.WhySurplus(signer))
	}
	return b.String()
}
