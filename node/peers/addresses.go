package peers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/cometbft/cometbft/p2p"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// addresses resolves peers. It looks up a peer's name on every dial, and stores the last address that
// answered, so that the network reconnects during a DNS outage.
type addresses struct {
	file    string
	log     *slog.Logger
	resolve func(ctx context.Context, address string) ([]netip.AddrPort, error)

	mu   sync.Mutex
	last map[p2p.ID]netip.AddrPort // guarded by mu
}

const (
	// lookupTimeout limits a DNS lookup. It allows for several silent name servers and search domains.
	lookupTimeout = time.Minute
	// lookupPatience is how often the last known address is tried while a lookup is pending.
	lookupPatience = time.Second
)

// loadAddresses reads the stored addresses. An unreadable file is ignored and later overwritten.
func loadAddresses(file string, log *slog.Logger) *addresses {
	a := &addresses{file: file, log: log, resolve: lookUp}
	data, err := textfile.Read(file, textfile.MaxBytes)
	if err == nil {
		err = jsonfile.Unmarshal(data, &a.last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the stored peer addresses; using DNS only", "file", file, "err", err)
	}
	if err != nil || a.last == nil {
		a.last = map[p2p.ID]netip.AddrPort{}
	}
	return a
}

// find yields the addresses of a peer (nodeID@host:port), most likely first, and the error of a failed lookup. A slow
// lookup continues while the caller tries the last known address, because the peer may have moved.
func (a *addresses) find(ctx context.Context, peer string) iter.Seq2[*p2p.NetAddress, error] {
	name, address, _ := strings.Cut(peer, "@")
	id := p2p.ID(name)
	return func(yield func(*p2p.NetAddress, error) bool) {
		if endpoint, err := netip.ParseAddrPort(address); err == nil {
			yield(netAddress(id, endpoint), nil)
			return
		}
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		var endpoints []netip.AddrPort
		var err error
		resolved := make(chan struct{}) // closed once endpoints and err are set
		go func() {
			defer close(resolved)
			endpoints, err = a.resolve(ctx, address)
		}()
		last, known := a.lastKnown(id)
		for !closesWithin(resolved, lookupPatience) {
			if known && !yield(netAddress(id, last), nil) {
				return
			}
		}
		if err != nil && !yield(nil, err) {
			return
		}
		if known && !slices.Contains(endpoints, last) {
			endpoints = append(endpoints, last)
		}
		for _, endpoint := range endpoints {
			if !yield(netAddress(id, endpoint), nil) {
				return
			}
		}
	}
}

func (a *addresses) lastKnown(id p2p.ID) (netip.AddrPort, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, known := a.last[id]
	return last, known
}

func closesWithin(done <-chan struct{}, limit time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// lookUp resolves a host:port.
func lookUp(ctx context.Context, address string) ([]netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("look up %s: %w", host, err)
	}
	endpoints := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		endpoints[i] = netip.AddrPortFrom(ip.Unmap(), uint16(port))
	}
	return endpoints, nil
}

func netAddress(id p2p.ID, endpoint netip.AddrPort) *p2p.NetAddress {
	address := p2p.NewNetAddressIPPort(endpoint.Addr().AsSlice(), endpoint.Port())
	address.ID = id
	return address
}

// keep stores the address at which a peer answered.
func (a *addresses) keep(found *p2p.NetAddress) {
	ip, _ := netip.AddrFromSlice(found.IP)
	endpoint := netip.AddrPortFrom(ip.Unmap(), found.Port)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last[found.ID] == endpoint {
		return
	}
	a.last[found.ID] = endpoint
	if err := nodehome.WriteJSON(a.file, 0o600, a.last); err != nil {
		a.log.Warn("cannot store a peer's address", "err", err)
	}
}
