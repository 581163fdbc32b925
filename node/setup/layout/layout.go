// Package layout defines a development network without running it: its ports and settings (Network), its
// directory with a home for each validator (Files), and its assets and accounts, whose keys are public.
package layout

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// Network configures a development network. Zero fields select the defaults.
type Network struct {
	// Validators is the number of validators, from 1 to MaxValidators. It defaults to 4.
	Validators int
	// Protocol is the protocol version of the first block. A new network defaults to the latest.
	Protocol uint64
	// Dir stores the network between runs. It is required.
	Dir string
	// BasePort is the first validator's JSON-RPC port, 8545 by default. The other validators use
	// consecutive ports after it.
	BasePort int
	// Reset deletes the network in Dir and creates a new one.
	Reset bool
	// Configure, if set, can modify each validator's configuration.
	Configure func(validator int, c *config.Config)
}

// MaxValidators is the largest number of validators in one process.
const MaxValidators = 32

// Each validator gets little memory, because they all share one machine.
const (
	cacheBytes  = 16 << 20
	bufferBytes = 16 << 20 // per database; a devnet of four validators has 24 databases
)

// Port offsets from the base port, and the default base port.
const (
	PeerPorts       = 100
	MetricsPorts    = 200
	ExplorerPort    = 300 // only the first validator runs an explorer
	DefaultBasePort = 8545
)

// MaxBasePort is the highest base port for which all other ports are valid.
const MaxBasePort = 65535 - ExplorerPort - MaxValidators

// Complete applies the defaults and validates the options.
func (l *Network) Complete() error {
	l.BasePort = cmp.Or(l.BasePort, DefaultBasePort)
	switch {
	case l.Dir == "":
		return errors.New("devnet: a directory is required")
	case l.Validators < 0 || l.Validators > MaxValidators:
		return fmt.Errorf("devnet: invalid number of validators %d: want 1 to %d", l.Validators, MaxValidators)
	case l.BasePort < 1 || l.BasePort > MaxBasePort:
		return fmt.Errorf("devnet: invalid base port %d: want 1 to %d", l.BasePort, MaxBasePort)
	}
	var err error
	l.Dir, err = filepath.Abs(l.Dir)
	return err
}

// Address returns the host:port of a validator's server, given that server's port offset.
func (l *Network) Address(validator, offset int) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(l.BasePort+offset+validator))
}

// CheckPorts returns an error for the first port that is unavailable.
func (l *Network) CheckPorts() error {
	for i := range l.Validators {
		servers := []int{0, PeerPorts, MetricsPorts}
		if i == 0 {
			servers = append(servers, ExplorerPort)
		}
		for _, offset := range servers {
			address := l.Address(i, offset)
			listener, err := net.Listen("tcp", address)
			if err != nil {
				return fmt.Errorf("devnet: port %d cannot be used (%w): stop the process that uses it, or choose other ports with --base-port",
					l.BasePort+offset+i, err)
			}
			listener.Close()
		}
	}
	return nil
}

// Configuration returns a validator's settings, which are regenerated at every start.
func (l *Network) Configuration(validator int, all []nodehome.Identity) config.Config {
	c := config.Default()
	c.State.CacheBytes, c.State.BufferBytes = cacheBytes, bufferBytes
	c.Admission.SignerCacheBytes = cacheBytes
	c.Moniker = "node" + strconv.Itoa(validator)
	c.RPC.Listen = l.Address(validator, 0)
	c.P2P.Listen = l.Address(validator, PeerPorts)
	c.Metrics.Listen = l.Address(validator, MetricsPorts)
	if validator == 0 {
		c.Explorer.Listen = l.Address(0, ExplorerPort)
	}
	for i, other := range all {
		if i != validator {
			c.P2P.Peers = append(c.P2P.Peers, other.NodeID+"@"+l.Address(i, PeerPorts))
		}
	}
	if l.Configure != nil {
		l.Configure(validator, &c)
	}
	return c
}
