package jsonrpc

import "github.com/tallystick/tallystick/rpc/apikey"

// Bound declares what a key that is bound to accounts gets from a method. The zero value denies the call. A
// bound key reaches the method's ordinary handler only if the method is declared with Allow.
type Bound struct {
	policy apikey.Policy
	handle Handler // replaces Method.Handle if the policy is Checked or Filtered
}

var (
	// Allow declares a method whose answers contain no customer data.
	Allow = Bound{policy: apikey.Allowed}
	// Deny declares a method that bound keys cannot call.
	Deny = Bound{policy: apikey.Denied}
)

// Check declares a method whose handler for bound keys, h, rejects calls about other customers' accounts.
func Check(h Handler) Bound { return Bound{apikey.Checked, h} }

// Filter declares a method whose handler for bound keys, h, removes other customers' data from the answer.
func Filter(h Handler) Bound { return Bound{apikey.Filtered, h} }

// Policy returns the declared policy.
func (b Bound) Policy() apikey.Policy { return b.policy }

// handlerFor returns the handler for a caller with the binding, or nil if the method is denied to that caller.
func (m *Method) handlerFor(binding *apikey.Binding) Handler {
	if binding == nil || m.Bound.policy == apikey.Allowed {
		return m.Handle
	}
	return m.Bound.handle
}

// Binding returns the accounts that the caller's key is bound to, or nil if the caller can see every account.
func (req *Request) Binding() *apikey.Binding { return req.caller.Binding }

// Key returns the caller's key. If the server requires none, it is a key without restrictions.
func (req *Request) Key() *apikey.Key { return req.caller }
