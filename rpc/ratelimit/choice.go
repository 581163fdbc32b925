package ratelimit

import (
	"net/netip"

	"golang.org/x/time/rate"
)

// Choice is the rate limit that applies to a client. The zero value is no limit.
type Choice struct {
	own       *rate.Limiter
	addresses *Limits // used if own is nil
	address   netip.Addr
}

// ByAddress returns the limit of a client without a key. addresses is nil if the server has no such limit.
func ByAddress(addresses *Limits, address netip.Addr) Choice {
	return Choice{addresses: addresses, address: address}
}

// ForKey returns the limit of the same client with a key. A key with the admin scope has no limit. Otherwise the key's
// own limiter, unless it is nil, replaces the limit of the address.
func (c Choice) ForKey(admin bool, own *rate.Limiter) Choice {
	switch {
	case admin:
		return Choice{}
	case own != nil:
		return Choice{own: own}
	}
	return c
}

// Limited reports whether there is a limit.
func (c Choice) Limited() bool { return c.own != nil || c.addresses != nil }

// OfKey reports whether the limit is the key's own.
func (c Choice) OfKey() bool { return c.own != nil }

// Limiter returns the limiter to charge, or nil if there is no limit.
func (c Choice) Limiter() *rate.Limiter {
	if c.addresses != nil {
		return c.addresses.Of(c.address)
	}
	return c.own
}
