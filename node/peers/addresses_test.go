package peers

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// nameless is an address whose lookup fails without a DNS query, because a label can have at most 63 characters.
var nameless = strings.Repeat("x", 64) + ":26656"

// placesDialer accepts connections at only one address.
type placesDialer struct {
	answers string
	dialled *[]string
}

func (d placesDialer) DialPeerWithAddress(a *p2p.NetAddress) error {
	*d.dialled = append(*d.dialled, a.DialString())
	if a.DialString() != d.answers {
		return os.ErrDeadlineExceeded
	}
	return nil
}

func (d placesDialer) Peers() p2p.IPeerSet { return nil }

// If a peer's host name does not resolve, or resolves to an unreachable address, the node dials the last address that
// worked. That address is saved across restarts.
func TestLastPeerAddressIsUsedIfLookupFails(t *testing.T) {
	file := filepath.Join(t.TempDir(), "peers.json")
	log := slog.New(slog.DiscardHandler)
	dial := func(peer, answers string) ([]string, error) {
		var dialled []string
		err := dialPeer(t.Context(), placesDialer{answers, &dialled}, loadAddresses(file, log), peer)
		return dialled, err
	}
	if dialled, err := dial(highID+"@"+nameless, "192.0.2.7:26656"); err == nil || len(dialled) != 0 {
		t.Errorf("a name that nobody has: dialled %v, %v", dialled, err)
	}
	if dialled, err := dial(highID+"@192.0.2.7:26656", "192.0.2.7:26656"); err != nil || len(dialled) != 1 {
		t.Fatalf("dialled %v, %v", dialled, err)
	}
	if dialled, err := dial(highID+"@"+nameless, "192.0.2.7:26656"); err != nil || len(dialled) != 1 {
		t.Errorf("a name that cannot be looked up any more: dialled %v, %v", dialled, err)
	}
	if dialled, err := dial(highID+"@localhost:26656", "192.0.2.7:26656"); err != nil || len(dialled) < 2 {
		t.Errorf("a name that points elsewhere: dialled %v, %v", dialled, err)
	}
	if dialled, err := dial(lowID+"@"+nameless, "192.0.2.7:26656"); err == nil || len(dialled) != 0 {
		t.Errorf("another peer: dialled %v, %v", dialled, err)
	}
}

// A damaged address file does not prevent startup, and is rewritten.
func TestDamagedPeerAddressFileIsRewritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "peers.json")
	log := slog.New(slog.DiscardHandler)
	for _, damage := range []string{"", "null", "{", `{"x":7}`} {
		if err := os.WriteFile(file, []byte(damage), 0o600); err != nil {
			t.Fatal(err)
		}
		address, err := p2p.NewNetAddressString(highID + "@192.0.2.7:26656")
		if err != nil {
			t.Fatal(err)
		}
		loadAddresses(file, log).keep(address)
		var places []string
		if err := dialPeer(t.Context(), placesDialer{"", &places}, loadAddresses(file, log), highID+"@"+nameless); err == nil || len(places) != 1 {
			t.Errorf("after %q: %v, %v", damage, places, err)
		}
	}
}

// A slow name server delays only the peers that are new or have moved.
func TestSlowDNSDelaysOnlyNewOrMovedPeers(t *testing.T) {
	const old, current = "127.0.0.2:26656", "127.0.0.3:26656"
	for _, delay := range []time.Duration{0, 1500 * time.Millisecond, 11 * time.Second, lookupTimeout - 1, time.Hour} {
		for _, c := range []struct{ stored, answers string }{{"", current}, {old, current}, {old, old}, {current, current}} {
			synctest.Test(t, func(t *testing.T) {
				known := noAddresses(t)
				if c.stored != "" {
					known.last[highID] = netip.MustParseAddrPort(c.stored)
				}
				known.resolve = func(ctx context.Context, _ string) ([]netip.AddrPort, error) {
					select {
					case <-time.After(delay):
						return []netip.AddrPort{netip.MustParseAddrPort(current)}, nil
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				}
				want, began := min(delay, lookupTimeout), time.Now()
				if c.stored == c.answers {
					want = min(delay, lookupPatience)
				}
				err := dialPeer(t.Context(), placesDialer{c.answers, new([]string)}, known, highID+"@peer.example:26656")
				if took := time.Since(began); (err == nil) != (want < lookupTimeout) || took != want {
					t.Errorf("%+v with a delay of %s: %v after %s, want %s", c, delay, err, took, want)
				}
			})
		}
	}
}
