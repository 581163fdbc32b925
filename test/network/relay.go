package network

import (
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	"github.com/cometbft/cometbft/privval"
	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/byzantine"
)

// Relay listens on the nodes' addresses and forwards their connections. Those to the faulty member pass through the attack.
type Relay struct {
	*byzantine.Attack
	// Copies are the indexes of the nodes that have the faulty member's keys.
	Copies []int

	nodes []*validator
	keys  []crypto.PrivKey // the node keys, by index
	done  sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	sides  [][]int    // nil if there is no partition
	routes map[*route]bool
}

// route is a forwarded connection.
type route struct {
	from, to int
	conn     net.Conn
}

// Corrupt turns a member of a network that has not started into a faulty one, with the given number of nodes. The
// member's ChainID, Key and powers are filled in. Its nodes sign anything, and wait for the others to dial them.
func (n *Network) Corrupt(faulty, copies int, m byzantine.Member, seed uint64) *Relay {
	n.t.Helper()
	key, err := nodehome.ReadValidatorKey(n.Home(faulty))
	n.must(err)
	m.ChainID = n.Ledger.ID
	m.Key = key.PrivKey
	m.Power = n.validators[faulty].power
	members := n.All()
	for _, v := range n.validators {
		m.TotalPower += v.power
	}
	r := &Relay{Attack: byzantine.NewAttack(m, seed), Copies: []int{faulty}, routes: map[*route]bool{}}
	for len(r.Copies) < copies {
		r.Copies = append(r.Copies, n.Twin(faulty))
	}
	r.nodes = slices.Clone(n.validators)
	for i, v := range r.nodes {
		nodeKey, err := nodehome.ReadNodeKey(v.home)
		n.must(err)
		r.keys, v.listen = append(r.keys, nodeKey.PrivKey), devnettest.FreeAddress(n.t)
		if slices.Contains(r.Copies, i) {
			n.Connect(i)
		} else {
			n.Connect(i, members...)
		}
		if slices.Contains(r.Copies, i) && m.Power > 0 {
			n.signAnything(i, key.PrivKey)
		}
	}
	n.t.Cleanup(func() {
		n.Kill(n.All()...) // this ends the connections
		r.done.Wait()
	})
	for _, i := range members {
		listener, err := net.Listen("tcp", r.nodes[i].p2p)
		n.must(err)
		n.t.Cleanup(func() { listener.Close() })
		r.done.Go(func() { r.accept(listener, i) })
	}
	return r
}

func (n *Network) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// signAnything gives node i an external signer that has no double-sign protection.
func (n *Network) signAnything(i int, key crypto.PrivKey) {
	n.t.Helper()
	address := devnettest.FreeAddress(n.t)
	c, err := config.Load(n.Home(i).ConfigFile())
	n.must(err)
	c.Comet = map[string]any{"priv_validator_laddr": "tcp://" + address}
	n.must(config.Write(n.Home(i).ConfigFile(), c))
	ctx, signer := n.t.Context(), types.NewMockPVWithParams(key, false, false)
	go func() {
		for ; ctx.Err() == nil; time.Sleep(pollInterval) {
			serveSigner(address, n.Ledger.ID, signer)
		}
	}()
}

// serveSigner answers a node's requests until the connection ends. CometBFT's SignerServer is unsuitable: after
// the node disconnects, it spins on the closed connection and never redials.
func serveSigner(address, chainID string, signer types.PrivValidator) {
	raw, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer raw.Close()
	c, err := conn.MakeSecretConnection(raw, ed25519.GenPrivKey())
	for err == nil {
		var request cmtprivval.Message
		if _, err = protoio.NewDelimitedReader(c, 1<<20).ReadMsg(&request); err == nil {
			response, _ := privval.DefaultValidationRequestHandler(signer, request, chainID) // the response has the error
			_, err = protoio.NewDelimitedWriter(c).WriteMsg(&response)
		}
	}
}

// StartFaulty starts a node of the faulty member, and waits until it responds. CometBFT gives an external signer
// only 3 s to connect, so the node is restarted if it exits for that reason.
func (n *Network) StartFaulty(i int) {
	n.t.Helper()
	n.Start(i)
	n.Until("the faulty node has started", func() error {
		if !n.Running(i) {
			if !strings.Contains(n.Log(i), "can't get pubkey") {
				n.t.Fatalf("the faulty node has exited:\n%s", n.Log(i))
			}
			n.Start(i)
		}
		_, err := n.RPC(i).Status(n.t.Context())
		return err
	})
}

// Partition ends the connections between different sides, and refuses new ones. A node that is on no side is isolated.
// Without arguments, Partition removes the partition.
func (r *Relay) Partition(sides ...[]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sides = sides
	for c := range r.routes {
		if !r.reaches(c.from, c.to) {
			c.conn.Close()
		}
	}
}

func (r *Relay) reaches(from, to int) bool {
	return r.sides == nil || slices.ContainsFunc(r.sides, func(side []int) bool { return slices.Contains(side, from) && slices.Contains(side, to) })
}

func (r *Relay) accept(listener net.Listener, member int) {
	for {
		c, err := listener.Accept()
		if err != nil {
			return
		}
		r.done.Go(func() {
			defer c.Close()
			r.forward(c, member)
		})
	}
}

// forward authenticates as the member that was dialled, and then to that member's node as the dialler.
func (r *Relay) forward(c net.Conn, member int) {
	outer, err := conn.MakeSecretConnection(c, r.keys[member])
	if err != nil {
		return
	}
	way := r.open(c, p2p.PubKeyToID(outer.RemotePubKey()), member)
	if way == nil {
		return
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.routes, way)
	}()
	dialled, err := net.Dial("tcp", r.nodes[way.to].listen)
	if err != nil {
		return
	}
	defer dialled.Close()
	inner, err := conn.MakeSecretConnection(dialled, r.keys[way.from])
	switch {
	case err != nil:
	case member == r.Copies[0]:
		r.Join(outer, inner)
	default:
		r.done.Go(func() {
			defer dialled.Close()
			_, _ = io.Copy(inner, outer) // either node may disconnect
		})
		_, _ = io.Copy(outer, inner)
	}
}

// open records a route to a node of the member. It returns nil if the dialler can reach none.
func (r *Relay) open(c net.Conn, dialler p2p.ID, member int) *route {
	r.mu.Lock()
	defer r.mu.Unlock()
	from := slices.IndexFunc(r.nodes, func(v *validator) bool { return v.identity.NodeID == string(dialler) })
	for to, v := range r.nodes {
		if from >= 0 && v.identity.NodeID == r.nodes[member].identity.NodeID && r.reaches(from, to) {
			way := &route{from, to, c}
			r.routes[way] = true
			return way
		}
	}
	return nil
}
