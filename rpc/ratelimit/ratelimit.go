// Package ratelimit bounds the load that HTTP clients can cause. It creates every HTTP server, with limits on connections,
// headers and time. It also identifies clients by address and limits their request rates, so that JSON-RPC and the explorer
// trust proxies by the same rule.
package ratelimit

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"
	"golang.org/x/time/rate"
)

const (
	// maxAddresses is the number of addresses whose limiters are kept, in about 4 MiB. Beyond that number, the
	// least recently seen address is evicted, which resets its limit. To force such a reset, an attacker would
	// need maxAddresses addresses.
	maxAddresses = 16_384
	// clientBits is the length of the IPv6 prefix that identifies a client, which
	// usually has a whole /64.
	clientBits = 64
	// maxHops is the maximum number of X-Forwarded-For addresses examined.
	maxHops = 32
)

// Limits holds one rate limiter per address. It is safe for concurrent use.
type Limits struct {
	rate, burst int

	mu    sync.Mutex // guards table
	table lru.BasicLRU[netip.Addr, *rate.Limiter]
}

// NewLimits allows each address perSecond calls per second, in bursts of up to
// burst calls. perSecond must be positive; a burst of 0 defaults to perSecond.
func NewLimits(perSecond, burst int) *Limits {
	return &Limits{rate: perSecond, burst: cmp.Or(burst, perSecond), table: lru.NewBasicLRU[netip.Addr, *rate.Limiter](maxAddresses)}
}

// Same reports whether l and `other` have the same rate and burst. l may be nil.
func (l *Limits) Same(other *Limits) bool {
	return l != nil && l.rate == other.rate && l.burst == other.burst
}

// Limits.Of returns the limiter for an address, creating it if necessary.
func (l *Limits) Of(address netip.Addr) *rate.Limiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit, ok := l.table.Get(address); ok {
		return limit
	}
	limit := rate.NewLimiter(rate.Limit(l.rate), l.burst)
	l.table.Add(address, limit)
	return limit
}

// Take charges one call to the rate limit and returns 0. If the limit is exhausted, it returns how long to wait
// before the next call.
func Take(limit *rate.Limiter, now time.Time) time.Duration { return TakeAll(limit, 1, now) }

// TakeAll charges a group of calls to the rate limit, either all of them or none. It returns 0 on
// success, and otherwise how long to wait. A group larger than the burst is
// allowed once the bucket is full. Such a group is charged in full, so later calls wait
// longer.
func TakeAll(limit *rate.Limiter, calls int, now time.Time) time.Duration {
	some := min(calls, limit.Burst())
	if !limit.AllowN(now, some) {
		missing := float64(some) - limit.TokensAt(now)
		return max(time.Millisecond, time.Duration(missing/float64(limit.Limit())*float64(time.Second)))
	}
	for calls -= some; calls > 0; calls -= some {
		some = min(calls, some)
		limit.ReserveN(now, some)
	}
	return 0
}

// AddressOf returns the address against which a request is rate limited.
func AddressOf(r *http.Request, proxies []netip.Prefix) netip.Addr {
	return GroupOf(FullAddressOf(r, proxies))
}

// FullAddressOf returns the address of a request's client, or zero if it is unknown. For a
// request from a trusted proxy, it is the last address in X-Forwarded-For that
// is not a trusted proxy: each proxy appends its caller's address, and the
// client controls everything before that. If the header has no usable address,
// the request counts against the proxy.
func FullAddressOf(r *http.Request, proxies []netip.Prefix) netip.Addr {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{} // all unidentifiable clients share one limit
	}
	address := plain(peer.Addr())
	if trusted(address, proxies) {
		address = forwarded(r.Header.Values("X-Forwarded-For"), address, proxies)
	}
	return address
}

// PeerOf returns the address that a connection counts against, and whether its
// peer is a trusted proxy.
func PeerOf(c net.Conn, proxies []netip.Prefix) (address netip.Addr, isProxy bool) {
	peer, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return netip.Addr{}, false // all unidentifiable clients share one limit
	}
	address = plain(peer.Addr())
	return GroupOf(address), trusted(address, proxies)
}

// The `forwarded` function walks X-Forwarded-For backwards to the first untrusted address.
func forwarded(headers []string, last netip.Addr, proxies []netip.Prefix) netip.Addr {
	list := strings.Join(headers, ",")
	for range maxHops {
		cut := strings.LastIndexByte(list, ',')
		hop, ok := parseHop(strings.TrimSpace(list[cut+1:]))
		if !ok {
			return last
		}
		last = plain(hop)
		if cut < 0 || !trusted(last, proxies) {
			return last
		}
		list = list[:cut]
	}
	return last
}

// parseHop parses an address, to which some proxies append a port.
func parseHop(text string) (netip.Addr, bool) {
	if a, err := netip.ParseAddr(text); err == nil {
		return a, true
	}
	with, err := netip.ParseAddrPort(text)
	return with.Addr(), err == nil
}

// The `plain` function returns the canonical form of an address.
func plain(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// GroupOf reduces an address to the part that identifies a client.
func GroupOf(a netip.Addr) netip.Addr {
	if !a.Is6() {
		return a
	}
	return netip.PrefixFrom(a, clientBits).Masked().Addr()
}

func trusted(a netip.Addr, proxies []netip.Prefix) bool {
	return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Connections returns a server's connection limit: `most`, capped at a quarter of the open file limit. Each
// connection uses a file descriptor, and a process that runs out of them cannot write its databases.
func Connections(most int) int { return connections(most, openFiles()) }

func connections(most, files int) int {
	if files == 0 {
		return most
	}
	return min(most, max(1, files/4))
}
