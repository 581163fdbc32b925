package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/node/nodehome"

	"github.com/cometbft/cometbft/p2p"
	"github.com/tallystick/tallystick/config/jsonfile"
)

// addresses finds out where peers are. A peer's name is looked up anew each time,
// and where it last answered is kept in a file: a network whose names cannot be
// looked up, or not at the moment, comes together all the same.
type addresses struct {
	file string
	log  *slog.Logger

	mu   sync.Mutex
	last map[p2p.ID]netip.AddrPort // mu
}

// lookupTime is how long looking up a name may take. There is the last address then.
const lookupTime = time.Second

// loadAddresses reads what a node has kept. A file that cannot be read is no reason
// not to start: it is written again.
func loadAddresses(file string, log *slog.Logger) *addresses {
	a := &addresses{file: file, log: log}
	data, err := os.ReadFile(file)
	if err == nil {
		err = jsonfile.Unmarshal(data, &a.last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("the last addresses of peers cannot be read: their names are looked up", "file", file, "err", err)
	}
	if err != nil || a.last == nil {
		a.last = map[p2p.ID]netip.AddrPort{}
	}
	return a
}

// find lists where a peer (nodeID@host:port) may be, the likeliest first. The error is why
// its name could not be looked up, also where the last address is there.
func (a *addresses) find(ctx context.Context, peer string) ([]*p2p.NetAddress, error) {
	id, address, _ := strings.Cut(peer, "@")
	if place, err := netip.ParseAddrPort(address); err == nil {
		return []*p2p.NetAddress{netAddress(p2p.ID(id), place)}, nil
	}
	places, err := lookUp(ctx, address)
	a.mu.Lock()
	last, known := a.last[p2p.ID(id)]
	a.mu.Unlock()
	var out []*p2p.NetAddress
	for _, place := range places {
		out = append(out, netAddress(p2p.ID(id), place))
		known = known && place != last
	}
	if known {
		out = append(out, netAddress(p2p.ID(id), last))
	}
	return out, err
}

// lookUp returns the addresses that a name has.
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
	places := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		places[i] = netip.AddrPortFrom(ip.Unmap(), uint16(port))
	}
	return places, nil
}

func netAddress(id p2p.ID, place netip.AddrPort) *p2p.NetAddress {
	address := p2p.NewNetAddressIPPort(place.Addr().AsSlice(), place.Port())
	address.ID = id
	return address
}

// keep remembers where a peer has answered.
func (a *addresses) keep(found *p2p.NetAddress) {
	ip, _ := netip.AddrFromSlice(found.IP)
	place := netip.AddrPortFrom(ip.Unmap(), found.Port)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last[found.ID] == place {
		return
	}
	a.last[found.ID] = place
	if err := nodehome.WriteJSON(a.file, 0o600, a.last); err != nil {
		a.log.Warn("the address of a peer is not kept", "err", err)
	}
}
