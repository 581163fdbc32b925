package apikey

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// Binding is the set of accounts that a key is bound to. It is immutable. A nil *Binding belongs to an unbound
// key, which can see every account.
type Binding struct{ accounts []crypto.Address } // sorted, without duplicates

// Bind returns a binding to the accounts. It never returns nil, so an empty list gives access to no account.
func Bind(accounts ...crypto.Address) *Binding {
	sorted := slices.Clone(accounts)
	slices.SortFunc(sorted, crypto.Address.Compare)
	return &Binding{slices.Compact(sorted)}
}

// Allows reports whether the key can see the account.
func (b *Binding) Allows(account crypto.Address) bool {
	if b == nil {
		return true
	}
	_, found := slices.BinarySearchFunc(b.accounts, account, crypto.Address.Compare)
	return found
}

// Accounts returns the accounts in ascending order, or nil for an unbound key. The caller must not modify them.
func (b *Binding) Accounts() []crypto.Address {
	if b == nil {
		return nil
	}
	return b.accounts
}

// Equal reports whether both bindings allow the same accounts.
func (b *Binding) Equal(other *Binding) bool {
	return (b == nil) == (other == nil) && slices.Equal(b.Accounts(), other.Accounts())
}

// Policy says what a bound key gets from a method, subscription, route or page.
type Policy uint8

// The policies. Undeclared has the same effect as Denied, and fails the tests.
const (
	Undeclared Policy = iota
	Allowed           // the answer contains no customer data, and is the same as for an unbound key
	Checked           // the request must name the key's own accounts
	Filtered          // other customers' data is removed from the answer
	Denied
)

// String returns the policy's name in lower case.
func (p Policy) String() string {
	return [...]string{"undeclared", "allowed", "checked", "filtered", "denied"}[p]
}

// Admits reports whether a bound key may make the request at all.
func (p Policy) Admits() bool { return p == Allowed || p == Checked || p == Filtered }

type contextKey struct{}

// NewContext returns a context for a request that was authenticated with the key.
func NewContext(ctx context.Context, k *Key) context.Context {
	return context.WithValue(ctx, contextKey{}, k)
}

// FromContext returns the request's key, or nil if the server requires none.
func FromContext(ctx context.Context) *Key {
	k, _ := ctx.Value(contextKey{}).(*Key)
	return k
}

// BindingOf returns the binding of the request's key, or nil if the request can see every account.
func BindingOf(ctx context.Context) *Binding {
	if k := FromContext(ctx); k != nil {
		return k.Binding
	}
	return nil
}
