package peers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/cometbft/cometbft/p2p"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
)

// addresses resolves peers. It looks up a peer's name on every dial, and stores the last address that
// answered, so that the network reconnects during a DNS outage.
type addresses struct {
	file string
	log  *slog.Logger

	mu   sync.Mutex
	last map[p2p.ID]netip.AddrPort // guarded by mu
}

// lookupTime limits a DNS lookup, after which the last known address is used.
const lookupTime = time.Second

// loadAddresses reads the stored addresses. An unreadable file is ignored and later overwritten.
func loadAddresses(file string, log *slog.Logger) *addresses {
	a := &addresses{file: file, log: log}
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

// find returns the addresses of a peer (nodeID@host:port), most likely first. If the lookup fails, it
// returns the error together with the last known address.
func (a *addresses) find(ctx context.Context, peer string) ([]*p2p.NetAddress, error) {
	id, address, _ := strings.Cut(peer, "@")
	if endpoint, err := netip.ParseAddrPort(address); err == nil {
		return []*p2p.NetAddress{netAddress(p2p.ID(id), endpoint)}, nil
	}
	endpoints, err := lookUp(ctx, address)
	a.mu.Lock()
	last, known := a.last[p2p.ID(id)]
	a.mu.Unlock()
	var out []*p2p.NetAddress
	for _, endpoint := range endpoints {
		out = append(out, netAddress(p2p.ID(id), endpoint))
		known = known && endpoint != last
	}
	if known {
		out = append(out, netAddress(p2p.ID(id), last))
	}
	return out, err
}

// lookUp resolves a host:port.
func lookUp(ctx context.Context, address string) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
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
