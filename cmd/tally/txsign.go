package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/signerprogram"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// signFlags are the flags of tx sign.
type signFlags struct {
	node   *nodeFlags
	keys   *keyFlags
	from   string
	given  string // --signature
	scheme uint8
	yes    bool
	accept *acceptFlag
}

func newTxSign() *cobra.Command {
	c := &cobra.Command{
		Use:   "sign FILE",
		Short: "Add a signature to a transaction file",
		Long: "Show what the transaction in FILE does, sign it, and add the signature to the file. " +
			"No node is needed. With --rpc, " +
			"the command also shows asset names, checks the transaction's effects on the ledger's current state, " +
			"and rejects a key that belongs to none of the accounts that must sign.",
		Example: "  tally tx sign swap.json --from 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\n" +
			"  tally tx sign swap.json --rpc http://127.0.0.1:8545\n" +
			"  tally tx sign swap.json --from 0x7E5F… --signature 0x8ca3…",
	}
	f := signFlags{node: addOptionalNodeFlags(c), keys: addSigningFlags(c), accept: addAcceptFlag(c)}
	c.Flags().StringVar(&f.from, "from", "", "address or file of the `KEY` to sign with; optional if there is only one key")
	c.Flags().Uint8Var(&f.scheme, "scheme", 0, "signature scheme `N`: 0 signs EIP-712 typed data, as wallets do; 1 signs the body hash")
	c.Flags().StringVar(&f.given, "signature", "", "add this `SIGNATURE`, which the key of --from made elsewhere: 64 bytes, 65 bytes or DER, in hexadecimal")
	c.Flags().BoolVar(&f.yes, "yes", false, "sign without asking for confirmation")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		t, err := readForUpdate(c, arguments[0])
		if err != nil {
			return err
		}
		if err := checkConsensusKeys(t.Body.Op); err != nil {
			return err
		}
		if f.scheme > uint8(ledger.SchemeBodyHash) {
			return exitError(exitUsage, fmt.Errorf("--scheme %d: must be 0 or 1", f.scheme), "")
		}
		return f.node.withOptional(c.Context(), func(ctx context.Context, node *client.Client) error {
			if f.given != "" {
				return f.attach(ctx, c, node, arguments[0], t)
			}
			return f.sign(ctx, c, node, arguments[0], t)
		})
	})
}

// sign adds a signature to the named file. node is nil without --rpc.
func (f *signFlags) sign(ctx context.Context, c *cobra.Command, node *client.Client, name string, t *txfile.File) error {
	k, err := f.keys.find(f.from)
	if err != nil {
		return err
	}
	if err := f.checkBeforeSigning(ctx, c, node, t, name, k.Address); err != nil {
		return err
	}
	d := clearsign.Offline
	if node != nil {
		d = clearsign.Online(ctx, node)
	}
	confirmed, err := review(c, d, t.Network, t.Body, f.yes, "Sign as "+k.Address.String()+"?")
	if err != nil {
		return err
	}
	signer, err := f.keys.signer(c, k.File)
	if err != nil {
		return err
	}
	signature, err := confirmed.signature(c.Context(), ledger.Scheme(f.scheme), signer)
	if err != nil {
		return err
	}
	return f.save(c, node, name, t, signature, signer.Address())
}

// attach is like sign, for a signature from an offline device. The signer must be named, because a signature of other
// data would recover to an unrelated address.
func (f *signFlags) attach(ctx context.Context, c *cobra.Command, node *client.Client, name string, t *txfile.File) error {
	signer, err := pasted.Address(f.from)
	if err != nil {
		return exitError(exitUsage, fmt.Errorf("--from: %w", err), "--signature needs the address of the key that signed")
	}
	signature, err := signerprogram.ParseSignature(f.given, t.Network.Digest(&t.Body, ledger.Scheme(f.scheme)), signer)
	if err != nil {
		return exitError(exitFailed, err, "nothing was written; check --from, and compare the device's hashes with those of `tally tx show`")
	}
	if err := f.checkBeforeSigning(ctx, c, node, t, name, signer); err != nil {
		return err
	}
	return f.save(c, node, name, t, signature, signer)
}

const unneededSignerHint = "nothing was signed; `tally tx show` with --rpc lists the keys that can sign"

// checkBeforeSigning rejects a key whose signature cannot be added. If node is not nil, it also rejects a key that cannot
// authorise the transaction, and warns if the signature is not needed or the transaction cannot be applied now.
// It then refuses if the transaction can do harm that the user has not accepted.
func (f *signFlags) checkBeforeSigning(ctx context.Context, c *cobra.Command, node *client.Client, t *txfile.File, name string, key crypto.Address) error {
	switch {
	case t.SignedBy(key):
		return exitError(exitFailed, fmt.Errorf("%s has already signed %s", key, name), "")
	case len(t.Signatures) >= ledger.MaxSignatures:
		return exitError(exitFailed, fmt.Errorf("%s already has the maximum of %d signatures", name, ledger.MaxSignatures), "")
	case node == nil:
		findings := consequence.Transaction{Body: &t.Body, SenderOnly: key == t.Body.Sender, FromDraft: true}.Assess(ctx, nil)
		printFindings(c, findings)
		return f.accept.check(findings)
	}
	status, err := readTxStatus(ctx, node, t, name)
	if err != nil {
		return err
	}
	if err := requireProtocol(ctx, node, t.Body.Op); err != nil {
		return err
	}
	onboarding := isOnboarding(&t.Body, status.progress, key)
	if err := status.progress.CheckSigner(key); err != nil && !onboarding {
		return exitError(exitFailed, err, unneededSignerHint)
	}
	if onboarding {
		warn(c, "the account %s does not exist yet: the bank must admit and approve it before it sends this file", key)
	} else if !status.progress.Lists(key) {
		warn(c, "not checked: whether %s can sign this transaction, because it belongs to none of the API key's accounts", key)
	} else if !status.progress.Needs(key) {
		warn(c, "the account of %s already has enough signatures; `tally tx send` drops any that are not needed", key)
	}
	if status.outcome.Reason != wire.ReasonOpen {
		warn(c, "outcome %s: %s", status.outcome.Outcome, status.outcome.Message)
	}
	if status.outcome.Reason == wire.ReasonOpen && !onboarding || client.IsNotPermitted(status.rejection) {
		warnOfRejection(c, status.rejection)
	}
	status.simulated.SenderOnly = status.progress.SenderOnly(key)
	findings := status.simulated.Assess(ctx, node)
	printFindings(c, findings)
	return f.accept.check(findings)
}

// neededKeys returns keys without those whose signatures the ledger would reject as superfluous, and reports each
// key that it drops.
func neededKeys(c *cobra.Command, progress *txfile.Progress, keys []keyFile) []keyFile {
	surplus := progress.Surplus(addressesOf(keys))
	for _, key := range surplus {
		warn(c, "the key %s is not used: %s", key, progress.WhySurplus(key))
	}
	return slices.DeleteFunc(keys, func(k keyFile) bool { return slices.Contains(surplus, k.Address) })
}

func addressesOf(keys []keyFile) []crypto.Address {
	return mapItems(keys, func(k keyFile) crypto.Address { return k.Address })
}

// save adds a signature to the file, and shows the progress.
func (f *signFlags) save(c *cobra.Command, node *client.Client, name string, t *txfile.File, signature crypto.Signature, signer crypto.Address) error {
	t.Add(ledger.Scheme(f.scheme), signature, signer)
	if err := writeTx(c, name, t); err != nil || name == "-" {
		return err
	}
	v := map[string]any{"file": name, "signer": signer, "signatures": len(t.Signatures)}
	text := fmt.Sprintf("%s signed %s\n", signer, name)
	if node == nil {
		return show(c, v, text)
	}
	ctx, cancel := f.node.newTimeout(c.Context())
	defer cancel()
	status, err := readTxStatus(ctx, node, t, name)
	if err != nil {
		return err
	}
	v["progress"] = status.progress
	return show(c, v, text+status.text(name))
}

func newTxJoin() *cobra.Command {
	c := &cobra.Command{
		Use:   "join FILE OTHER...",
		Short: "Merge the signatures from several copies of a transaction file",
		Long: "Add the signatures from each OTHER file to FILE. " +
			"This lets several people sign copies of one file in parallel. All files must contain the same transaction.",
		Example: "  tally tx join deal.json deal-alice.json deal-bob.json",
		Args: func(_ *cobra.Command, given []string) error {
			if len(given) < 2 {
				return errors.New("give FILE and at least one OTHER file")
			}
			return nil
		},
	}
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		target := arguments[0]
		t, err := readForUpdate(c, target)
		if err != nil {
			return err
		}
		for _, name := range arguments[1:] {
			other, err := readDraft(c, name)
			if err != nil {
				return err
			}
			if !t.Merge(other) {
				return exitError(exitFailed, fmt.Errorf("%s and %s contain different transactions", name, target),
					"nothing was written; compare them with `tally tx show`")
			}
		}
		if len(t.Signatures) > ledger.MaxSignatures {
			return exitError(exitFailed,
				fmt.Errorf("the files have %d signatures in total, but the limit is %d", len(t.Signatures), ledger.MaxSignatures),
				"nothing was written")
		}
		if err := writeTx(c, target, t); err != nil || target == "-" {
			return err
		}
		return show(c, map[string]any{"file": target, "signatures": len(t.Signatures)}, fmt.Sprintf("%s has %d signatures\n", target, len(t.Signatures)))
	})
}
