package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/card"
	"github.com/tallystick/tallystick/node/replay"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newReceiptProof() *cobra.Command {
	c := &cobra.Command{
		Use:   "proof HASH",
		Short: "Write a transaction's receipt with its proof to a file",
		Long: "Write what became of a transaction to a file, with all that somebody needs who wants to check it and\n" +
			"trusts no node: `tally receipt verify` does that. It is the file that the explorer's page of the\n" +
			"transaction offers. The header of the next block commits to the outcome, so this waits for that block.\n\n" +
			"With --full it can be checked by who has the network's genesis hash and nothing else, however often the\n" +
			"validators have changed by then and since the genesis.\n\n" +
			"With --archive no node is needed, so it works for pruned transactions. The archives must start at block 1:\n" +
			"all blocks up to the transaction are replayed.",
		Example: "  tally receipt proof 0x5f3c… --out receipt.json\n  tally receipt proof 0x5f3c… --full --out receipt.json\n  tally receipt proof 0x5f3c… --archive /mnt/archive --out receipt.json\n  tally receipt proof 0x5f3c… | tally receipt verify - --genesis genesis.json",
	}
	f := nodeFlags{}
	f.add(c)
	out := c.Flags().String("out", "-", "the `file` to write, which must not be there; - for standard output")
	full := c.Flags().Bool("full", false, "with the way from the genesis to the validators that signed")
	archives := c.Flags().StringSlice("archive", nil, "the `directory` of an archive to read instead of asking a node; several with commas")
	return running(c, func(c *cobra.Command, arguments []string) error {
		hash, err := parseTxHash(arguments[0])
		if err != nil {
			return err
		}
		if len(*archives) > 0 {
			return proveFromArchives(c, *archives, hash, *out, *full)
		}
		return f.with(c.Context(), func(ctx context.Context, node *client.Client) error {
			if *full {
				p, err := awaitProof(ctx, node, hash, node.FullReceiptProof)
				if err != nil {
					return err
				}
				return writeFullProof(c, *out, p)
			}
			p, err := awaitProof(ctx, node, hash, node.ReceiptProof)
			if err != nil {
				return err
			}
			return writeProof(c, *out, p)
		})
	})
}

// proveFromArchives writes the receipt proof of an archived transaction to out.
func proveFromArchives(c *cobra.Command, dirs []string, hash crypto.Hash, out string, full bool) error {
	if c.Flags().Changed("rpc") {
		return fails(exitUsage, errors.New("--archive, --rpc: give only one of them"), "")
	}
	archives, err := openArchives(dirs)
	if err != nil {
		return err
	}
	p, err := replay.ProveReceipt(c.Context(), archives, hash, everySecond(c, "Replayed block %d of at most %d.\n"))
	switch {
	case errors.Is(err, replay.ErrNotArchived):
		return fails(exitNotFound, err, "check the hash; for a later transaction, ask a node")
	case err != nil:
		return fails(exitFailed, err, "")
	case full:
		return writeFullProof(c, out, p)
	}
	return writeProof(c, out, &p.Receipt)
}

// proofEvery is how often a proof is asked for that the next block makes possible.
const proofEvery = 250 * time.Millisecond

// awaitProof asks until the next block is there.
func awaitProof[T any](ctx context.Context, node *client.Client, hash crypto.Hash, ask func(context.Context, crypto.Hash) (*T, error)) (*T, error) {
	for {
		p, err := ask(ctx, hash)
		if err == nil && p == nil {
			err := unknownTx(ctx, node, hash)
			if asFailure(err).name == "" {
				err = fails(exitNotFound, fmt.Errorf("no committed transaction has the hash %s", hash), "`tally tx get` says whether it is pending")
			}
			return nil, err
		}
		var early *client.Error
		if !errors.As(err, &early) || early.Name != "notYetProvable" {
			return p, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(proofEvery):
		}
	}
}

func writeProof(c *cobra.Command, name string, p *wire.ReceiptProof) error {
	data, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return writeProofFile(c, name, data, "Whoever has the network's genesis document can check it:\n\n  tally receipt verify %s --genesis genesis.json\n")
}

// writeFullProof writes the one form that there is.
func writeFullProof(c *cobra.Command, name string, p *wire.FullReceiptProof) error {
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return writeProofFile(c, name, data, "Whoever knows the network's genesis hash can check it:\n\n  tally receipt verify %s --genesis-hash …\n")
}

func writeProofFile(c *cobra.Command, name string, data []byte, next string) error {
	data = append(data, '\n')
	if name == "-" {
		_, err := c.OutOrStdout().Write(data)
		return err
	}
	if err := writeNew(name, data); err != nil {
		return fails(exitConfig, err, "choose another --out, or remove that file")
	}
	return show(c, map[string]string{"file": name}, fmt.Sprintf("%s is written. "+next, name, shellWord(name)))
}

// verifyFlags say what is known of the network from elsewhere.
type verifyFlags struct{ genesis, genesisHash, validators string }

func newReceiptVerify() *cobra.Command {
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check a receipt proof, and say what it shows and by whose signatures",
		Long: "Check the receipt proof in FILE, with no node: that the transaction is in its block, that its outcome is\n" +
			"what the next block commits to, and that more than two thirds of the power of that block's validators\n" +
			"signed it. Then say what is proved, and who signed.\n\n" +
			"That these are the network's validators has to be known from elsewhere. --genesis takes the network's\n" +
			"genesis document: more than a third of its founders' power must have signed, and if the set is another\n" +
			"one by now, that is said. --validators takes the hash of the set, as a person or node whom you trust\n" +
			"names it. With neither, the proof is checked against itself alone.\n\n" +
			"A full proof (`tally receipt proof --full`) needs only --genesis-hash, which `tally genesis verify` prints:\n" +
			"it shows itself how the validators came to be those that signed. FILE may also have the texts of the QR codes\n" +
			"that the explorer prints, in any order.",
		Example: "  tally receipt verify receipt.json --genesis genesis.json\n" +
			"  tally receipt verify receipt.json --validators 0x8e9b… --json\n" +
			"  tally receipt verify full-receipt.json --genesis-hash 4f2a…",
	}
	f := verifyFlags{}
	c.Flags().StringVar(&f.genesis, "genesis", "", "the network's genesis document, a `file`")
	c.Flags().StringVar(&f.genesisHash, "genesis-hash", "", "the `hash` of the genesis document, for a full proof")
	c.Flags().StringVar(&f.validators, "validators", "", "the `hash` of the validators of the block after the transaction's (its header's validatorsHash)")
	return running(c, func(c *cobra.Command, arguments []string) error {
		trust, err := f.trust()
		if err != nil {
			return err
		}
		data, err := readAtMost(c, arguments[0], proof.MaxBytes, "a receipt proof")
		if err != nil {
			return err
		}
		if proof.AreCodes(data) {
			if data, err = proof.FromCodes(data); err != nil {
				return fails(exitConfig, fmt.Errorf("%s: %w", arguments[0], err), "scan every code of the page into a line of its own")
			}
		}
		if proof.IsFull(data) {
			return f.verifyFull(c, arguments[0], data, trust)
		}
		if f.genesisHash != "" {
			return fails(exitUsage, fmt.Errorf("%s is no full receipt proof, and --genesis-hash is not enough for it", arguments[0]), "give the document as --genesis, or ask for a full proof: `tally receipt proof --full`")
		}
		p, err := proof.Read(data)
		if err != nil {
			return fails(exitConfig, fmt.Errorf("%s: %w", arguments[0], err), "")
		}
		proven, err := proof.Verify(p, trust)
		return showProven(c, arguments[0], proven, &trust, err)
	})
}

// verifyFull checks a full proof against a genesis hash, or a document's.
func (f *verifyFlags) verifyFull(c *cobra.Command, name string, data []byte, trust proof.Trust) error {
	if f.genesisHash != "" {
		hash, err := pasted.Hash("0x" + strings.TrimPrefix(f.genesisHash, "0x"))
		if err == nil && f.genesis != "" && hash != trust.GenesisHash {
			err = fmt.Errorf("%s has the hash %x", f.genesis, trust.GenesisHash)
		}
		if err != nil {
			return fails(exitUsage, fmt.Errorf("--genesis-hash: %w", err), "give the 64 hex digits that `tally genesis verify` prints")
		}
		trust.GenesisHash = hash
	}
	if trust.GenesisHash == (crypto.Hash{}) || f.validators != "" {
		return fails(exitUsage, fmt.Errorf("%s is a full receipt proof, which is checked by the genesis hash", name), "give --genesis-hash alone: any member's `tally genesis verify` prints it")
	}
	p, err := proof.ReadFull(data)
	if err != nil {
		return fails(exitConfig, fmt.Errorf("%s: %w", name, err), "")
	}
	proven, err := proof.VerifyFull(p, trust.GenesisHash)
	if errors.Is(err, proof.ErrNotTrusted) {
		return fails(exitFailed, fmt.Errorf("%s: %w", name, err), "do not rely on it; or the hash that you gave is wrong: compare it with what `tally genesis verify` prints at a member whom you trust")
	}
	return showProven(c, name, proven, &trust, err)
}

// showProven says what was found.
func showProven(c *cobra.Command, name string, proven *proof.Proven, trust *proof.Trust, err error) error {
	if errors.Is(err, proof.ErrNotTrusted) {
		return fails(exitFailed, fmt.Errorf("%s: %w", name, err), "the signatures hold, but are those of others: compare the network, or, if all its founders have other keys by now, ask for a proof made with `tally receipt proof --full`, which needs the genesis hash alone")
	}
	if err != nil {
		return fails(exitFailed, fmt.Errorf("%s proves nothing: %w", name, err), "do not rely on it; ask for it again, from somebody else")
	}
	return show(c, provenJSON(proven, trust), provenText(proven, trust))
}

func (f *verifyFlags) trust() (t proof.Trust, err error) {
	if f.genesis != "" {
		document, err := os.ReadFile(f.genesis)
		if err != nil {
			return t, fails(exitConfig, err, "")
		}
		document = textfile.Lines(document)
		if _, notCard := card.Parse(document); notCard == nil {
			return t, fails(exitConfig, fmt.Errorf("%s is a member's card", f.genesis), "give the network's genesis document: every node has it as genesis.json")
		}
		if t, err = proof.Genesis(document); err != nil {
			return t, fails(exitConfig, fmt.Errorf("%s: %w", f.genesis, err), "")
		}
	}
	if f.validators != "" {
		if t.ValidatorsHash, err = pasted.Hash(f.validators); err == nil && t.ValidatorsHash == (crypto.Hash{}) {
			err = errors.New("zero is the hash of no set")
		}
		if err != nil {
			return t, fails(exitUsage, fmt.Errorf("--validators: %w", err), "give 0x and 64 hex digits: validatorsHash in the header of the block")
		}
	}
	return t, nil
}

// provenDocument is what `tally receipt verify --json` writes.
type provenDocument struct {
	Hash      crypto.Hash   `json:"hash"`
	NetworkID string        `json:"networkId"`
	Height    ledger.Height `json:"height"`
	BlockHash crypto.Hash   `json:"blockHash"`
	BlockTime uint64        `json:"blockTime"`
	Code      uint32        `json:"code"`
	Status    string        `json:"status"`
	Message   string        `json:"message"`
	BodyHash  crypto.Hash   `json:"bodyHash"`
	Events    []wire.Event  `json:"events"`
	Tx        *ledger.Body  `json:"tx"` // null where its bytes cannot be read

	Validators     []provenSigner `json:"validators"`
	ValidatorsHash crypto.Hash    `json:"validatorsHash"`
	Power          uint64         `json:"power"`
	SignedPower    uint64         `json:"signedPower"`
	Trust          provenTrust    `json:"trust"`
}

type provenSigner struct {
	PublicKey wire.Bytes `json:"publicKey"`
	Power     uint64     `json:"power"`
	Vote      string     `json:"vote"`
}

// provenTrust says what connects the signers with whom the user trusts.
type provenTrust struct {
	By string `json:"by"` // "genesis" (a full proof), "validators", "founders" (the set of the genesis), "someFounders" or "nothing"

	GenesisHash         string `json:"genesisHash,omitempty"`
	FoundersPower       uint64 `json:"foundersPower,omitempty"`
	FoundersSignedPower uint64 `json:"foundersSignedPower,omitempty"`
}

func provenJSON(p *proof.Proven, t *proof.Trust) provenDocument {
	d := provenDocument{
		Hash: p.Hash, NetworkID: p.NetworkID, Height: p.Height, BlockHash: p.BlockHash, BlockTime: uint64(p.Time), Code: uint32(p.Code), Status: "applied",
		BodyHash: p.BodyHash, Events: []wire.Event{}, ValidatorsHash: p.ValidatorsHash, Power: p.Power, SignedPower: p.Signed,
	}
	if p.Code != ledger.Applied {
		d.Status, d.Message = "refused", p.Code.Info().Meaning
	}
	for _, e := range p.Events {
		d.Events = append(d.Events, wire.Event{Event: e})
	}
	if p.Tx != nil {
		d.Tx = &p.Tx.Body
	}
	for _, s := range p.Signers {
		d.Validators = append(d.Validators, provenSigner{s.PublicKey[:], s.Power, s.Vote})
	}
	d.Trust.By = "nothing"
	if t.Network != nil {
		d.Trust = provenTrust{By: "someFounders", GenesisHash: fmt.Sprintf("%x", t.GenesisHash), FoundersPower: p.Trusted.Power, FoundersSignedPower: p.Trusted.Signed}
	}
	switch {
	case p.Trusted.Followed:
		d.Trust = provenTrust{By: "genesis", GenesisHash: fmt.Sprintf("%x", t.GenesisHash)}
	case p.Trusted.Set:
		d.Trust.By = "validators"
	case p.Trusted.Same:
		d.Trust.By = "founders"
	}
	return d
}

// provenText says what is proved, by whose signatures, and what is not.
func provenText(p *proof.Proven, t *proof.Trust) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Transaction %s\nis in block %d of %s, made at %s,\n", p.Hash, p.Height, quoted(p.NetworkID), describe.UTC(uint64(p.Time)))
	if p.Code == ledger.Applied {
		effects := "effects"
		if len(p.Events) == 1 {
			effects = "effect"
		}
		fmt.Fprintf(&b, "and was applied, with %d %s.\n\n", len(p.Events), effects)
	} else {
		fmt.Fprintf(&b, "and was refused: %s (%s).\n\n", p.Code.Info().Meaning, p.Code.Info().Name)
	}
	if p.Tx != nil {
		fmt.Fprintf(&b, "sender   %s\nnonce    %d\nkind     %s\n", p.Tx.Sender, p.Tx.Nonce, p.Tx.Op.Kind())
		if p.Tx.Memo != "" {
			fmt.Fprintf(&b, "memo     %s\n", quoted(p.Tx.Memo))
		}
	}
	units := false
	for i := range p.Events {
		fmt.Fprintf(&b, "effect   %s\n", offline.event(&p.Events[i]))
		units = units || !p.Events[i].Amount.IsZero()
	}
	if units {
		b.WriteString("units    the smallest of the asset: with 2 decimals, 250 units are 2.50\n")
	}
	fmt.Fprintf(&b, "block    %s\n\nSigned by validators with %s of the power:\n", p.BlockHash, share(p.Signed, p.Power))
	for _, v := range p.Signers {
		vote := map[string]string{"signed": "signed", "nil": "voted for no block", "missing": "no vote in this proof"}[v.Vote]
		fmt.Fprintf(&b, "  0x%x  power %d  %s\n", v.PublicKey, v.Power, vote)
	}
	fmt.Fprintf(&b, "Their set has the hash %s.\n\n%s", p.ValidatorsHash, trustText(p, t))
	return b.String()
}

// trustText says why these signatures are worth something, and how far.
func trustText(p *proof.Proven, t *proof.Trust) string {
	var b strings.Builder
	if p.Trusted.Set {
		b.WriteString("This is the set that you named.\n")
	}
	switch {
	case p.Trusted.Followed:
		fmt.Fprintf(&b, "They follow from the validators of the genesis document with the hash\n%x:\n"+
			"each set was signed for by more than two thirds of the power before it.\n", t.GenesisHash)
	case t.Network != nil && p.Trusted.Same:
		fmt.Fprintf(&b, "These are the validators of the genesis document with the hash\n%x, with the same powers.\n", t.GenesisHash)
	case t.Network != nil:
		fmt.Fprintf(&b, "These are not the validators of the genesis document with the hash\n%x: the set has changed since. Of those founders' power,\n"+
			"%s signed here.", t.GenesisHash, share(p.Trusted.Signed, p.Trusted.Power))
		if !p.Trusted.Set {
			b.WriteString(" How the set came to change is not shown: who does not trust those\n" +
				"founders still should ask for the hash of the set elsewhere, and give it as --validators.")
		}
		b.WriteString("\n")
	case !p.Trusted.Set:
		b.WriteString("Whether these are the network's validators is not shown: compare the hash of their set\n" +
			"with one from somebody whom you trust, or give the network's document as --genesis.\n")
	}
	b.WriteString("Not shown is that the validators never signed another block at this height: a third\nof their power would have had to sign twice.\n")
	return b.String()
}

// share is a part of a power in words.
func share(part, whole uint64) string {
	percent := 0.0
	if whole > 0 {
		percent = 100 * float64(part) / float64(whole)
	}
	return fmt.Sprintf("%d of %d (%.1f%%)", part, whole, percent)
}
