package byzantine

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cometbft/cometbft/libs/protoio"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// packetBytes is the largest payload that nodes accept in one packet.
const packetBytes = 64 << 10

// message is a complete message on a channel.
type message struct {
	channel byte
	data    []byte
}

// link is one end of an authenticated connection, in CometBFT's packet format.
type link struct {
	conn    net.Conn
	in      *bufio.Reader
	partial map[int32][]byte // the unfinished messages, by channel; owned by the reading goroutine

	mu sync.Mutex // keeps the packets of a message together
}

func newLink(c net.Conn) *link {
	return &link{conn: c, in: bufio.NewReader(c), partial: map[int32][]byte{}}
}

// frame reads a length-prefixed record.
func (l *link) frame() ([]byte, error) {
	size, err := binary.ReadUvarint(l.in)
	if err != nil || size > 2*packetBytes {
		return nil, errors.Join(errors.New("cannot read a frame"), err)
	}
	data := make([]byte, size)
	_, err = io.ReadFull(l.in, data)
	return data, err
}

// forward passes the handshake and pings to another link, and each message to the `handle` function, until the
// connection ends.
func (l *link) forward(to *link, handle func(message)) {
	info, err := l.frame()
	if err != nil {
		return
	}
	to.mu.Lock()
	_, err = to.conn.Write(append(binary.AppendUvarint(nil, uint64(len(info))), info...))
	to.mu.Unlock()
	for err == nil {
		var data []byte
		var packet tmp2p.Packet
		if data, err = l.frame(); err != nil || packet.Unmarshal(data) != nil {
			return
		}
		m := packet.GetPacketMsg()
		if m == nil {
			to.write(packet)
			continue
		}
		if l.partial[m.ChannelID] = append(l.partial[m.ChannelID], m.Data...); m.EOF {
			handle(message{byte(m.ChannelID), l.partial[m.ChannelID]})
			delete(l.partial, m.ChannelID)
		}
	}
}

// write sends packets, and closes the connection if that fails.
func (l *link) write(packets ...tmp2p.Packet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := protoio.NewDelimitedWriter(l.conn)
	for i := range packets {
		if _, err := out.WriteMsg(&packets[i]); err != nil {
			l.conn.Close()
			return
		}
	}
}

func (l *link) send(m message) { l.write(packetsOf(m, true)...) }

// packetsOf splits a message. If it is not finished, the receiver keeps the packets and waits for more.
func packetsOf(m message, finished bool) (packets []tmp2p.Packet) {
	chunks := slices.Collect(slices.Chunk(m.data, packetBytes))
	if len(chunks) == 0 {
		chunks = [][]byte{nil}
	}
	for i, chunk := range chunks {
		part := &tmp2p.PacketMsg{ChannelID: int32(m.channel), Data: chunk, EOF: finished && i == len(chunks)-1}
		packets = append(packets, tmp2p.Packet{Sum: &tmp2p.Packet_PacketMsg{PacketMsg: part}})
	}
	return packets
}

// connection joins an honest node to the unmodified node that has the faulty member's keys.
type connection struct {
	*Attack
	honest *link
	own    *link
	open   atomic.Bool // the faulty node has sent a message, so the handshake is complete
	crude  atomic.Bool // the attack may send messages that end the connection
	deaf   sync.Mutex  // held while the attack does not read the honest node's messages

	held *cmtproto.Proposal // the member's proposal, which waits for its block; owned by the goroutine that reads the faulty node's messages
}

// Join connects an honest node to the faulty member's node, and interferes until either disconnects. Both connections
// must already be authenticated.
func (a *Attack) Join(honest, own net.Conn) {
	inner, ended := newLink(own), make(chan struct{})
	c := &connection{Attack: a, honest: newLink(honest), own: inner}
	var wg sync.WaitGroup
	wg.Go(func() { c.inject(ended) })
	wg.Go(func() {
		c.honest.forward(inner, func(m message) {
			c.deaf.Lock()
			defer c.deaf.Unlock()
			a.learn(m)
			inner.send(m)
		})
		own.Close()
	})
	inner.forward(c.honest, c.interfere)
	honest.Close()
	close(ended)
	wg.Wait()
}
