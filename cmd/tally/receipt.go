package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// verifyFlags specify what the user trusts, independently of the proof.
type verifyFlags struct{ genesis, genesisHash, validators string }

func newReceiptVerify() *cobra.Command {
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a receipt proof offline",
		Long: "Verify the receipt proof in FILE without a node, then show the outcome and the signers. " +
			"The command checks that the transaction is in its block, that the next block commits to its outcome, " +
			"and that validators with more than two thirds of the voting power signed that next block. " +
			"If the proof is genuine but the transaction was refused, the exit code is 7.\n\n" +
			"The signers must be the network's validators, so one of --genesis, --genesis-hash and --validators is required. " +
			"With --genesis, more than a third of the genesis validators' power must have signed, " +
			"and the output notes whether the set has changed. " +
			"With --validators, the set must have the given hash, which you get from a person or node that you trust.\n\n" +
			"A full proof (`tally receipt proof --full`) includes every validator set change, " +
			"so it needs only --genesis-hash, which `tally genesis verify` prints. " +
			"FILE can also contain the text of the explorer's QR codes, in any order.",
		Example: "  tally receipt verify receipt.json --genesis genesis.json\n" +
			"  tally receipt verify receipt.json --validators 0x8e9b… --json\n" +
			"  tally receipt verify full-receipt.json --genesis-hash 4f2a…",
	}
	f := verifyFlags{}
	c.Flags().StringVar(&f.genesis, "genesis", "", "the network's genesis `FILE`")
	c.Flags().StringVar(&f.genesisHash, "genesis-hash", "", "`HASH` of the genesis document, for a full proof")
	c.Flags().StringVar(&f.validators, "validators", "",
		"`HASH` of the trusted validator set: validatorsHash in the header of the block that follows the transaction's block")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		trust, err := f.trust()
		if err != nil {
			return err
		}
		data, err := readProof(c, arguments[0])
		if err != nil {
			return err
		}
		if f == (verifyFlags{}) {
			return &failure{
				code: exitUsage, name: "trustRequired",
				err: fmt.Errorf("%s was not verified: anyone can sign a proof on a private network, so a root of trust is required", arguments[0]),
				hint: "pass --genesis with the network's genesis document, --genesis-hash for a full proof, or --validators; " +
					"get the value from a member that you trust, not from the proof's sender",
			}
		}
		if proof.IsFull(data) {
			return f.verifyFull(c, arguments[0], data, trust)
		}
		if f.genesisHash != "" {
			return exitError(exitUsage,
				fmt.Errorf("%s is not a full receipt proof, so --genesis-hash cannot verify it", arguments[0]),
				"pass the genesis document with --genesis, or ask for a full proof: `tally receipt proof --full`")
		}
		p, err := proof.Read(data)
		if err != nil {
			return exitError(exitConfig, fmt.Errorf("%s: %w", arguments[0], err), "")
		}
		proven, err := proof.Verify(p, trust)
		return showProven(c, arguments[0], proven, &trust, err)
	})
}

// readProof returns the JSON of the proof in a file, which may contain the text of QR codes instead.
func readProof(c *cobra.Command, name string) ([]byte, error) {
	data, err := readInput(c, name, proof.MaxFullBytes)
	if err != nil {
		return nil, err
	}
	if len(data) > proof.MaxBytes && !proof.IsFull(data[:proof.MaxBytes]) {
		return nil, exitError(exitConfig, fmt.Errorf("%s is not a full receipt proof, and is larger than the limit of %d bytes for other proofs",
			name, proof.MaxBytes), "")
	}
	if !proof.AreCodes(data) {
		return data, nil
	}
	data, err = proof.FromCodes(data)
	return data, exitError(exitConfig, prefixError(name, err), "scan every QR code on the page, one per line")
}

// verifyFull verifies a full proof against --genesis-hash or the hash of --genesis.
func (f *verifyFlags) verifyFull(c *cobra.Command, name string, data []byte, trust proof.Trust) error {
	if f.genesisHash != "" {
		hash, err := pasted.Hash("0x" + strings.TrimPrefix(f.genesisHash, "0x"))
		if err == nil && f.genesis != "" && hash != trust.GenesisHash {
			err = fmt.Errorf("%s has the hash %x", f.genesis, trust.GenesisHash)
		}
		if err != nil {
			return exitError(exitUsage, fmt.Errorf("--genesis-hash: %w", err), "give the 64 hex digits that `tally genesis verify` prints")
		}
		trust.GenesisHash = hash
	}
	if trust.GenesisHash == (crypto.Hash{}) || f.validators != "" {
		return exitError(exitUsage,
			fmt.Errorf("%s is a full receipt proof, which must be verified against the genesis hash", name),
			"give only --genesis-hash; any member can print the hash with `tally genesis verify`")
	}
	p, err := proof.ReadFull(data)
	if err != nil {
		return exitError(exitConfig, fmt.Errorf("%s: %w", name, err), "")
	}
	if err := trust.CheckLineage(&p.Receipt); err != nil {
		return showProven(c, name, nil, &trust, err)
	}
	proven, err := proof.VerifyFull(p, trust.GenesisHash)
	if errors.Is(err, proof.ErrNotTrusted) {
		return exitError(exitFailed, fmt.Errorf("%s: %w", name, err), "do not rely on this proof; "+
			"to rule out a wrong --genesis-hash, ask a member that you trust to run `tally genesis verify`")
	}
	return showProven(c, name, proven, &trust, err)
}

// showProven prints the result of a verification, or returns its failure.
func showProven(c *cobra.Command, name string, proven *proof.Proven, trust *proof.Trust, err error) error {
	if errors.Is(err, proof.ErrPredecessor) {
		return exitError(exitFailed, fmt.Errorf("%s was not verified: %w", name, err),
			"pass that network's genesis document with --genesis, instead of its successor's")
	}
	if errors.Is(err, proof.ErrNotTrusted) {
		return exitError(exitFailed, fmt.Errorf("%s: %w", name, err),
			"the signatures are valid, but not from the validators that you trust: check the network, "+
				"or if its genesis validators have changed, ask for a full proof (`tally receipt proof --full`)")
	}
	if err != nil {
		return exitError(exitFailed, fmt.Errorf("%s is not a valid proof: %w", name, err), "do not rely on it; request the proof from another source")
	}
	if err := show(c, provenJSON(proven, trust), provenText(proven, trust)); err != nil || proven.Code == ledger.Applied {
		return err
	}
	// Anyone can get a genuine proof of a refused payment of any amount.
	return exitError(exitRefused, fmt.Errorf("%s is genuine, but its transaction was refused, and moved no funds", name), "")
}

func (f *verifyFlags) trust() (t proof.Trust, err error) {
	if f.genesis != "" {
		document, err := textfile.Read(f.genesis, genesis.MaxBytes)
		if err != nil {
			return t, exitError(exitConfig, err, "")
		}
		document = textfile.Lines(document)
		if _, notCard := card.Parse(document); notCard == nil {
			return t, exitError(exitConfig, fmt.Errorf("%s is a member card, not a genesis document", f.genesis),
				"give the network's genesis document, which is genesis.json in every node's home directory")
		}
		if t, err = proof.Genesis(document); err != nil {
			return t, exitError(exitConfig, fmt.Errorf("%s: %w", f.genesis, err), "")
		}
	}
	if f.validators != "" {
		if t.ValidatorsHash, err = pasted.Hash(f.validators); err == nil && t.ValidatorsHash == (crypto.Hash{}) {
			err = errors.New("the hash must not be zero")
		}
		if err != nil {
			return t, exitError(exitUsage, fmt.Errorf("--validators: %w", err), "give the block header's validatorsHash, as 0x followed by 64 hex digits")
		}
	}
	return t, nil
}

// provenDocument is the output of `tally receipt verify --json`.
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
	Tx        *ledger.Body  `json:"tx"` // null if the transaction cannot be decoded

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

// provenTrust describes how the proof's signers relate to the validators that the user trusts.
type provenTrust struct {
	By string `json:"by"` // "genesis" (a full proof), "validators", "founders" (the set of the genesis) or "someFounders"

	GenesisHash         string `json:"genesisHash,omitempty"`
	FoundersPower       uint64 `json:"foundersPower,omitempty"`
	FoundersSignedPower uint64 `json:"foundersSignedPower,omitempty"`
}

func provenJSON(p *proof.Proven, t *proof.Trust) provenDocument {
	d := provenDocument{
		Hash: p.Hash, NetworkID: p.NetworkID, Height: p.Height, BlockHash: p.BlockHash, BlockTime: uint64(p.Time), Code: uint32(p.Code), Status: "applied",
		BodyHash: p.BodyHash, ValidatorsHash: p.ValidatorsHash, Power: p.Power, SignedPower: p.Signed,
	}
	if p.Code != ledger.Applied {
		d.Status, d.Message = "refused", p.Code.Info().Meaning
	}
	d.Events = mapItems(p.Events, func(e ledger.Event) wire.Event { return wire.Event{Event: e} })
	if p.Tx != nil {
		d.Tx = &p.Tx.Body
	}
	for _, s := range p.Signers {
		d.Validators = append(d.Validators, provenSigner{s.PublicKey[:], s.Power, s.Vote})
	}
	if t.Network != nil {
		d.Trust = provenTrust{
			By:                  "someFounders",
			GenesisHash:         fmt.Sprintf("%x", t.GenesisHash),
			FoundersPower:       p.Trusted.Power,
			FoundersSignedPower: p.Trusted.Signed,
		}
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

// provenText describes the proven outcome, its signers and the limits of the proof.
func provenText(p *proof.Proven, t *proof.Trust) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Transaction %s\nis in block %d of %s, dated %s,\n", p.Hash, p.Height, safetext.Quote(p.NetworkID), describe.UTC(uint64(p.Time)))
	if p.Code == ledger.Applied {
		fmt.Fprintf(&b, "and was applied, with %s.\n\n", countOf(len(p.Events), "effect"))
	} else {
		fmt.Fprintf(&b, "and was refused: %s (%s).\n\n", p.Code.Info().Meaning, p.Code.Info().Name)
	}
	if p.Tx != nil {
		fmt.Fprintf(&b, "sender   %s\nnonce    %d\nkind     %s\n", p.Tx.Sender, p.Tx.Nonce, p.Tx.Op.Kind())
		if p.Tx.Memo != "" {
			fmt.Fprintf(&b, "memo     %s\n", safetext.Quote(p.Tx.Memo))
		}
	}
	hasAmounts, hasUnproven := false, false
	d := clearsign.Offline.WithAssets(func(address crypto.Address) *wire.Asset {
		if a := p.Assets[address]; ledger.ValidSymbol(a.Symbol) {
			return &wire.Asset{Asset: address, Symbol: a.Symbol, Decimals: a.Decimals}
		}
		hasUnproven = true
		return nil
	})
	for i := range p.Events {
		fmt.Fprintf(&b, "effect   %s\n", d.Event(&p.Events[i]))
		hasAmounts = hasAmounts || !p.Events[i].Amount.IsZero()
	}
	if hasAmounts && hasUnproven {
		b.WriteString("units    the asset's decimals are not proven, so units are its smallest unit: with 2 decimals, 250 units are 2.50\n")
	}
	fmt.Fprintf(&b, "block    %s\n\nSigned by validators with %s of the voting power:\n", p.BlockHash, share(p.Signed, p.Power))
	for _, v := range p.Signers {
		vote := map[string]string{"signed": "signed", "nil": "voted for no block", "missing": "no vote in this proof"}[v.Vote]
		fmt.Fprintf(&b, "  0x%x  power %d  %s\n", v.PublicKey, v.Power, vote)
	}
	fmt.Fprintf(&b, "The validator set has the hash %s.\n\n%s", p.ValidatorsHash, trustText(p, t))
	return b.String()
}

// trustText explains how far the signers can be trusted.
func trustText(p *proof.Proven, t *proof.Trust) string {
	var b strings.Builder
	if p.Trusted.Set {
		b.WriteString("This is the set given with --validators.\n")
	}
	switch {
	case p.Trusted.Followed:
		fmt.Fprintf(&b, "This set descends from the validators of the genesis document with the hash\n%x:\n"+
			"each change was signed by more than two thirds of the previous set's voting power.\n", t.GenesisHash)
	case t.Network != nil && p.Trusted.Same:
		fmt.Fprintf(&b, "These are the validators of the genesis document with the hash\n%x, with the same powers.\n", t.GenesisHash)
	case t.Network != nil:
		fmt.Fprintf(&b, "The validator set has changed since the genesis document with the hash\n"+
			"%x.\nGenesis validators with %s of the original voting power signed this proof.",
			t.GenesisHash, share(p.Trusted.Signed, p.Trusted.Power))
		if !p.Trusted.Set {
			b.WriteString("\nThe proof does not show how the set changed. If you no longer trust the genesis validators,\n" +
				"get the set's hash from a trusted source and pass it with --validators.")
		}
		b.WriteString("\n")
	}
	b.WriteString("The proof cannot rule out a conflicting block at this height, but that would require\n" +
		"validators with a third of the voting power to sign twice.\n")
	return b.String()
}

// share formats a fraction of the voting power.
func share(part, whole uint64) string {
	percent := 0.0
	if whole > 0 {
		percent = 100 * float64(part) / float64(whole)
	}
	return fmt.Sprintf("%d of %d (%.1f%%)", part, whole, percent)
}
