package txfile

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Progress compares a file's signatures with the current keys of the accounts that must
// authorise it.
type Progress struct {
	Accounts    []AccountProgress `json:"accounts"`    // the sender comes first
	Superfluous []crypto.Address  `json:"superfluous"` // Surplus of the file's signers; empty if an account is unchecked
	Complete    bool              `json:"complete"`    // the file is known to have the signatures that it needs
}

// AccountProgress is the progress of one account.
type AccountProgress struct {
	Account   crypto.Address `json:"account"`
	Weight    uint64         `json:"weight"`    // the total weight of the keys in Signed
	Threshold uint64         `json:"threshold"` // 0 if the account does not exist or is unchecked
	Signed    []ledger.Key   `json:"signed"`
	Missing   []ledger.Key   `json:"missing"` // keys that have not signed
	Reached   bool           `json:"-"`       // the signatures reach the threshold

	// Unchecked means that the API key is not bound to the account, so the account's keys are unknown.
	Unchecked bool `json:"unchecked,omitempty"`
}

// Progress reads each account's keys with authorityOf, normally a client's Authority
// method, and applies the ledger's signature rule.
func (f *File) Progress(ctx context.Context, authorityOf func(context.Context, crypto.Address) (*wire.Authority, error)) (*Progress, error) {
	p := &Progress{Superfluous: []crypto.Address{}}
	for _, account := range f.Body.Authorisers() {
		authority, err := authorityOf(ctx, account)
		unchecked := client.IsNotPermitted(err)
		if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NameNotFound || unchecked {
			authority, err = &wire.Authority{}, nil
		}
		if err != nil {
			return nil, err
		}
		a := f.accountProgress(account, authority)
		a.Unchecked = unchecked
		p.Accounts = append(p.Accounts, a)
	}
	signers := f.Signers()
	if len(p.Unchecked()) == 0 {
		p.Superfluous = p.Surplus(signers)
	}
	// A record is identified by its signatures, so none of them can be dropped.
	p.Complete = p.Sufficient(signers) && (!f.IsRecord || len(p.Superfluous) == 0)
	return p, nil
}

// Signers returns the addresses of the keys that have signed the file.
func (f *File) Signers() (signers []crypto.Address) {
	for _, s := range f.Signatures {
		signers = append(signers, *s.Signer)
	}
	return signers
}

// Unchecked returns the accounts whose keys are unknown.
func (p *Progress) Unchecked() (accounts []crypto.Address) {
	for _, a := range p.Accounts {
		if a.Unchecked {
			accounts = append(accounts, a.Account)
		}
	}
	return accounts
}

// Lists reports whether key is known to be a key of one of p's accounts.
func (p *Progress) Lists(key crypto.Address) bool {
	return slices.ContainsFunc(p.Accounts, func(a AccountProgress) bool { return a.weightOf(key) > 0 })
}

// SenderOnly reports whether key is a key of the sender, and of no other account. It is false if that is unknown.
func (p *Progress) SenderOnly(key crypto.Address) bool {
	mayList := func(a AccountProgress) bool { return a.Threshold == 0 || a.weightOf(key) > 0 }
	return p.Accounts[0].weightOf(key) > 0 && !slices.ContainsFunc(p.Accounts[1:], mayList)
}

func (f *File) accountProgress(account crypto.Address, authority *wire.Authority) AccountProgress {
	a := AccountProgress{Account: account, Threshold: authority.Threshold, Signed: []ledger.Key{}, Missing: []ledger.Key{}}
	for _, k := range authority.Keys {
		if f.SignedBy(k.Address) {
			a.Weight += uint64(k.Weight)
			a.Signed = append(a.Signed, k)
		} else {
			a.Missing = append(a.Missing, k)
		}
	}
	a.Reached = a.Threshold > 0 && a.Weight >= a.Threshold
	return a
}

// Lacking returns the weight that the account's signatures still lack.
func (a AccountProgress) Lacking() uint64 { return a.Threshold - min(a.Weight, a.Threshold) }

// weightOf returns the total weight of those signers that are keys of the account.
func (a AccountProgress) weightOf(signers ...crypto.Address) (total uint64) {
	for _, k := range slices.Concat(a.Signed, a.Missing) {
		if slices.Contains(signers, k.Address) {
			total += uint64(k.Weight)
		}
	}
	return total
}

// relies reports whether the account needs the signature of key, which is one of signers. An account that is below
// its threshold needs each of its keys, and an account that does not exist yet will need its own key.
func (a AccountProgress) relies(key crypto.Address, signers []crypto.Address) bool {
	if a.Threshold == 0 {
		return key == a.Account
	}
	weight := a.weightOf(key)
	return weight > 0 && a.weightOf(signers...)-weight < a.Threshold
}

// Sufficient reports whether signers reach the threshold of every account.
func (p *Progress) Sufficient(signers []crypto.Address) bool {
	return !slices.ContainsFunc(p.Accounts, func(a AccountProgress) bool { return a.Threshold == 0 || a.weightOf(signers...) < a.Threshold })
}

// Surplus returns the signers to drop, in their given order, because the ledger rejects a transaction with a signature
// that no account needs. Each remaining signer is needed, and every account that reached its threshold still reaches
// it.
//
// If there is a choice, later signers are dropped before earlier ones. The sender's keys are dropped last, because
// the ledger limits the lifetime of a transaction that any other key signs.
//
// If an account is unchecked, the result is a guess: Surplus assumes that the account needs its own key and every
// signer that no other account lists.
func (p *Progress) Surplus(signers []crypto.Address) []crypto.Address {
	kept := slices.Clone(signers)
	for _, ofSender := range []bool{false, true} {
		for _, key := range slices.Backward(signers) {
			needed := slices.ContainsFunc(p.Accounts, func(a AccountProgress) bool { return a.relies(key, kept) })
			needed = needed || len(p.Unchecked()) > 0 && !p.Lists(key)
			if !needed && (p.Accounts[0].weightOf(key) > 0) == ofSender {
				kept = slices.DeleteFunc(kept, func(k crypto.Address) bool { return k == key })
			}
		}
	}
	return slices.DeleteFunc(append([]crypto.Address{}, signers...), func(k crypto.Address) bool { return slices.Contains(kept, k) })
}

// Needs reports whether key has not signed and belongs to an account that is still below
// its threshold.
func (p *Progress) Needs(key crypto.Address) bool {
	return slices.ContainsFunc(p.Accounts, func(a AccountProgress) bool {
		return !a.Reached && slices.ContainsFunc(a.Missing, func(k ledger.Key) bool { return k.Address == key })
	})
}

// Exists reports whether account is one of p's accounts and exists on the ledger.
func (p *Progress) Exists(account crypto.Address) bool {
	return slices.ContainsFunc(p.Accounts, func(a AccountProgress) bool { return a.Account == account && a.Threshold > 0 })
}

// CheckSigner returns an error unless key is a key of one of p's accounts, or may be a key of an unchecked account.
func (p *Progress) CheckSigner(key crypto.Address) error {
	switch {
	case p.Lists(key) || len(p.Unchecked()) > 0:
		return nil
	case slices.ContainsFunc(p.Accounts, func(a AccountProgress) bool { return a.Account == key && a.Threshold == 0 }):
		return fmt.Errorf("account %s does not exist, so its key cannot sign yet", key)
	}
	return fmt.Errorf("%s is not a key of any account that must authorise this transaction", key)
}

// WhySurplus explains why no account needs the signature of key, which Surplus has returned.
func (p *Progress) WhySurplus(key crypto.Address) string {
	if p.CheckSigner(key) != nil {
		return "it is not a key of any account that must authorise this transaction"
	}
	return "the other signatures are enough"
}
