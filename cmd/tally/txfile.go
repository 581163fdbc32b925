package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// txFile is a transaction on its way from one signer to the next, as a file.
// Everything that a signature binds stands in it, so it can be signed on a
// machine that reaches no node.
type txFile struct {
	Format     string           `json:"format,omitempty"` // recordFormat, or empty
	NetworkID  string           `json:"networkId"`
	ChainID    uint64           `json:"chainId"`
	Tx         ledger.Body      `json:"tx"`
	Signatures []wire.Signature `json:"signatures"`
}

// maxTxFileBytes bounds a file: 4096 legs with references have about 1.2 MiB.
const maxTxFileBytes = 4 << 20

// network is the network as far as signatures are concerned.
func (t *txFile) network() (*ledger.Network, error) {
	return ledger.NewNetwork(t.NetworkID, t.ChainID, crypto.Address{}, 0)
}

// readLimited reads the text of a file, or of standard input where the name is -.
func readLimited(c *cobra.Command, name string) ([]byte, error) {
	return readAtMost(c, name, maxTxFileBytes, "a transaction")
}

// readAtMost is readLimited for what can be of another size.
func readAtMost(c *cobra.Command, name string, limit int, what string) ([]byte, error) {
	in := c.InOrStdin()
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, fails(exitConfig, err, "")
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, int64(limit)+1))
	if err == nil && len(data) > limit {
		err = fmt.Errorf("longer than %s can be: at most %d bytes", what, limit)
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return nil, fails(exitConfig, fmt.Errorf("read %s: %w", name, err), "")
	}
	return data, nil
}

func readTx(c *cobra.Command, name string) (*txFile, *ledger.Network, error) {
	data, err := readLimited(c, name)
	if err != nil {
		return nil, nil, err
	}
	t, network, err := parseTx(data)
	if err != nil {
		return nil, nil, fails(exitConfig, fmt.Errorf("transaction file %s: %w", name, err), "if this file was ever sent, it may have been paid: check `tally account history` before you build another")
	}
	return t, network, nil
}

// readDraft reads a file for a command that changes or copies signatures. It rejects
// payment records, because their signatures identify the payment.
func readDraft(c *cobra.Command, name string) (*txFile, *ledger.Network, error) {
	t, network, err := readTx(c, name)
	if err == nil && t.Format == recordFormat {
		err = fails(exitConfig, fmt.Errorf("%s is a payment record, which is already signed", name), "use `tally tx send` to finish the payment")
	}
	return t, network, err
}

// parseTx reads the content of a transaction file strictly.
func parseTx(data []byte) (*txFile, *ledger.Network, error) {
	var t txFile
	if err := strictly(data, &t); err != nil {
		return nil, nil, err
	}
	if t.Format != "" && t.Format != recordFormat {
		return nil, nil, fmt.Errorf("this release does not support the format %q", t.Format)
	}
	if t.Format == recordFormat && len(t.Signatures) == 0 {
		// Without its signatures, the record's own payment would look like another sender's.
		return nil, nil, errors.New("the payment record has no signatures")
	}
	network, err := t.network()
	if err != nil {
		return nil, nil, err
	}
	if code := checkUnsettled(network, &t.Tx); code != ledger.Applied {
		return nil, nil, fmt.Errorf("%s: %s", code, client.InvalidBody(&t.Tx, code).Message)
	}
	if len(t.Signatures) > ledger.MaxSignatures {
		return nil, nil, fmt.Errorf("%d signatures: at most %d", len(t.Signatures), ledger.MaxSignatures)
	}
	for i := range t.Signatures {
		if err := t.recover(network, i); err != nil {
			return nil, nil, err
		}
	}
	return &t, network, nil
}

// checkUnsettled is CheckBody for a network whose settlement asset is not
// known: only a node can tell a cancel from another transfer of nothing.
func checkUnsettled(network *ledger.Network, body *ledger.Body) ledger.Code {
	if t, is := body.Op.(*ledger.Transfer); is && len(t.Legs) == 1 && t.Legs[0].Amount.IsZero() && t.Legs[0].From == t.Legs[0].To {
		return ledger.Applied
	}
	return ledger.CheckBody(network, body)
}

// recover fills in who made signature i, and checks what the file says of it.
func (t *txFile) recover(network *ledger.Network, i int) error {
	s := &t.Signatures[i]
	if s.Scheme > uint8(ledger.SchemeBodyHash) {
		return fmt.Errorf("signature %d: scheme %d is neither 0 nor 1", i, s.Scheme)
	}
	signature, err := crypto.ParseSignature(s.Signature)
	if err != nil {
		return fmt.Errorf("signature %d: %w", i, err)
	}
	signer, err := crypto.Recover(network.Digest(&t.Tx, ledger.Scheme(s.Scheme)), signature)
	if err != nil {
		return fmt.Errorf("signature %d: %w", i, err)
	}
	if s.Signer != nil && *s.Signer != signer {
		return fmt.Errorf("signature %d is said to be of %s, but it is not over this transaction by that key: the transaction was changed after it was signed, or the signature is damaged", i, *s.Signer)
	}
	for _, before := range t.Signatures[:i] {
		if *before.Signer == signer {
			return fmt.Errorf("signature %d: %s has signed already", i, signer)
		}
	}
	s.Signer, s.Signature = &signer, signature[:]
	return nil
}

func (t *txFile) marshal() ([]byte, error) {
	if t.Signatures == nil {
		t.Signatures = []wire.Signature{}
	}
	data, err := json.MarshalIndent(t, "", "  ")
	return append(data, '\n'), err
}

// write replaces the file atomically. - is standard output.
func (t *txFile) write(c *cobra.Command, name string) error {
	data, err := t.marshal()
	if err != nil {
		return err
	}
	if name == "-" {
		_, err := c.OutOrStdout().Write(data)
		return err
	}
	return fails(exitFailed, atomicfile.WriteFile(name, 0o600, data), "")
}

// mayReplace keeps a new transaction from taking the place of what somebody has
// signed, or of a file of another kind.
func mayReplace(name string) error {
	data, err := os.ReadFile(name)
	if name == "-" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var old txFile
	if err == nil && strictly(textfile.Plain(data), &old) == nil && len(old.Signatures) == 0 {
		return nil
	}
	return fails(exitConfig, fmt.Errorf("%s already exists, and is no transaction without signatures", name), "choose another file, or remove that one")
}

// writeUnsigned writes a transaction for others to sign.
func writeUnsigned(c *cobra.Command, name string, network *ledger.Network, body ledger.Body) error {
	t := txFile{NetworkID: network.ID, ChainID: network.ChainID, Tx: body}
	if err := t.write(c, name); err != nil || name == "-" {
		return err
	}
	return show(c, map[string]any{"file": name, "bodyHash": network.BodyHash(&body)},
		fmt.Sprintf("wrote %s (body hash %s)\nsign it with `tally tx sign %s` (with --rpc it names the assets), then send it with `tally tx send %s`\n",
			name, network.BodyHash(&body), shellWord(name), shellWord(name)))
}

// text shows a transaction file, but for who has signed it.
func (t *txFile) text(d describer, network *ledger.Network) string {
	return d.statement(network, &t.Tx, time.Now()) +
		fmt.Sprintf("body hash   %s\ndigest      %s (typed data)\n", network.BodyHash(&t.Tx), network.TypedDataDigest(&t.Tx))
}

// signers says who has signed, as far as that is known without a node.
func (t *txFile) signers() string {
	var b strings.Builder
	for _, account := range t.Tx.Authorisers() {
		state := "not signed with its own key"
		if t.has(account) {
			state = "signed"
		}
		fmt.Fprintf(&b, "%s  %s\n", account, state)
	}
	for _, s := range t.Signatures {
		if !slices.Contains(t.Tx.Authorisers(), *s.Signer) {
			fmt.Fprintf(&b, "%s  signed, as a key of another account\n", *s.Signer)
		}
	}
	return b.String()
}

func (t *txFile) raw(network *ledger.Network) ([]byte, error) {
	signatures := make([]ledger.Signature, len(t.Signatures))
	for i, s := range t.Signatures {
		signatures[i] = ledger.Signature{Scheme: ledger.Scheme(s.Scheme), Signature: crypto.Signature(s.Signature)}
	}
	tx, code := ledger.Build(network, t.Tx, signatures)
	if code != ledger.Applied {
		return nil, client.Rejected(code)
	}
	return tx.Raw, nil
}

// progress is how far a transaction file has come: whose signatures count for
// what, by the keys that act for its accounts now.
type progress struct {
	Accounts []accountProgress `json:"accounts"`
	// Superfluous signers are needed by no account. The ledger refuses a
	// transaction that has any.
	Superfluous []crypto.Address `json:"superfluous"`
	// Complete says that every account reaches its threshold, and that no
	// signature is superfluous: it can be sent.
	Complete bool `json:"complete"`
}

// accountProgress is that of one account that must authorise the transaction.
type accountProgress struct {
	Account   crypto.Address `json:"account"`
	Weight    uint64         `json:"weight"`    // of the signatures that there are
	Threshold uint64         `json:"threshold"` // the weight that it needs; 0: there is no such account
	Signed    []ledger.Key   `json:"signed"`
	Missing   []ledger.Key   `json:"missing"` // keys that could still sign
}

// count asks a node which keys act for the accounts of a transaction, and counts
// the signatures.
func (t *txFile) count(ctx context.Context, node *client.Client) (*progress, error) {
	p := &progress{Accounts: []accountProgress{}, Superfluous: []crypto.Address{}, Complete: true}
	needed := map[crypto.Address]bool{}
	for _, account := range t.Tx.Authorisers() {
		authority, err := node.Authority(ctx, account)
		if e, is := errors.AsType[*client.Error](err); is && e.Name == client.NameNotFound {
			authority, err = &wire.Authority{Account: account}, nil
		}
		if err != nil {
			return nil, err
		}
		a := t.countOf(account, authority)
		p.Complete = p.Complete && a.Threshold > 0 && a.Weight >= a.Threshold
		for _, k := range a.Signed {
			needed[k.Address] = needed[k.Address] || a.Weight-uint64(k.Weight) < a.Threshold
		}
		p.Accounts = append(p.Accounts, a)
	}
	for _, s := range t.Signatures {
		if !needed[*s.Signer] {
			p.Superfluous = append(p.Superfluous, *s.Signer)
			p.Complete = false
		}
	}
	return p, nil
}

func (t *txFile) countOf(account crypto.Address, authority *wire.Authority) accountProgress {
	a := accountProgress{Account: account, Threshold: authority.Threshold, Signed: []ledger.Key{}, Missing: []ledger.Key{}}
	for _, k := range authority.Keys {
		if t.has(k.Address) {
			a.Weight += uint64(k.Weight)
			a.Signed = append(a.Signed, k)
		} else {
			a.Missing = append(a.Missing, k)
		}
	}
	return a
}

func (t *txFile) has(signer crypto.Address) bool {
	return slices.ContainsFunc(t.Signatures, func(s wire.Signature) bool { return *s.Signer == signer })
}

// text describes the signatures that the transaction has and needs.
func (p *progress) text() string {
	var b strings.Builder
	for _, a := range p.Accounts {
		state := fmt.Sprintf("%d of %d weights", a.Weight, a.Threshold)
		switch {
		case a.Threshold == 0:
			state = "there is no such account"
		case a.Weight >= a.Threshold:
			state += ", complete"
		}
		fmt.Fprintf(&b, "account     %s  %s\n", a.Account, state)
		for _, k := range a.Signed {
			fmt.Fprintf(&b, "  signed    %s  weight %d\n", k.Address, k.Weight)
		}
		if a.Weight < a.Threshold {
			for _, k := range a.Missing {
				fmt.Fprintf(&b, "  may sign  %s  weight %d\n", k.Address, k.Weight)
			}
		}
	}
	for _, signer := range p.Superfluous {
		fmt.Fprintf(&b, "superfluous %s has signed, and no account needs it: take that signature out of the file\n", signer)
	}
	return b.String()
}

// needs reports whether a further signature would bring an account nearer to its
// threshold.
func (p *progress) needs(signer crypto.Address) bool {
	return slices.ContainsFunc(p.Accounts, func(a accountProgress) bool {
		return a.Weight < a.Threshold && slices.ContainsFunc(a.Missing, func(k ledger.Key) bool { return k.Address == signer })
	})
}

// check refuses the signature of who is not needed: the ledger refuses a
// transaction that has one.
func (p *progress) check(signer crypto.Address) error {
	if p.needs(signer) {
		return nil
	}
	for _, a := range p.Accounts {
		if a.Account == signer && a.Threshold == 0 {
			return fails(exitFailed, fmt.Errorf("there is no account %s, and so its key cannot sign", signer), "nothing was signed; "+notThere["account"])
		}
		if slices.ContainsFunc(a.Missing, func(k ledger.Key) bool { return k.Address == signer }) {
			return fails(exitFailed, fmt.Errorf("%s need not sign: %d of %d weights for %s are there already", signer, a.Weight, a.Threshold, a.Account),
				"nothing was signed: one signature too many makes the ledger refuse it")
		}
	}
	return fails(exitFailed, fmt.Errorf("%s acts for no account that must authorise this transaction", signer),
		"nothing was signed; `tally tx show` with --rpc shows which keys may sign")
}

// ofNetwork refuses a node of another network than the file's.
func (t *txFile) ofNetwork(name string, network *ledger.Network) error {
	if network.ID == t.NetworkID && network.ChainID == t.ChainID {
		return nil
	}
	return fails(exitConfig, fmt.Errorf("%s is for the network %s (chain %d), and the node is of %s (chain %d)",
		name, t.NetworkID, t.ChainID, network.ID, network.ChainID), "name a node of that network with --rpc")
}
