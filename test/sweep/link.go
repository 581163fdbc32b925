package sweep

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p/conn"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"
)

// packetBytes is the largest payload that nodes accept in one packet.
const packetBytes = 64 << 10

// errClosed means that the node has ended a connection, which is how it rejects a malformed message.
var errClosed = errors.New("the node closed the connection")

// link is a connection to a node. Unlike CometBFT's connections, it sends messages in order across channels.
type link struct {
	conn    net.Conn
	key     crypto.PrivKey
	closed  chan struct{}
	status  atomic.Pointer[[]byte] // the packet of the latest keepalive message
	written atomic.Int64           // bytes
	inbox   map[byte]chan []byte   // the messages that the handler has left, by channel; a full inbox drops messages

	mu sync.Mutex // keeps the packets of a message together
}

// handler reports whether it has consumed a node's message.
type handler func(l *link, channel byte, data []byte) bool

// newLink authenticates a connection, and reads from it until it is closed.
func newLink(raw net.Conn, key crypto.PrivKey, info *tmp2p.DefaultNodeInfo, handle handler) (*link, error) {
	secret, err := conn.MakeSecretConnection(raw, key)
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	l := &link{conn: secret, key: key, closed: make(chan struct{}), inbox: map[byte]chan []byte{}}
	for _, channel := range allChannels {
		l.inbox[channel] = make(chan []byte, 128)
	}
	l.write(appendDelimited(nil, marshal(info)))
	go l.read(handle)
	go l.keepAlive()
	return l, nil
}

func (l *link) read(handle handler) {
	defer close(l.closed)
	defer l.close()
	in, partial := protoio.NewDelimitedReader(bufio.NewReader(l.conn), 2*packetBytes), map[byte][]byte{}
	_, err := in.ReadMsg(&tmp2p.DefaultNodeInfo{})
	for err == nil {
		var packet tmp2p.Packet
		if _, err = in.ReadMsg(&packet); packet.GetPacketPing() != nil {
			l.pong()
		}
		p := packet.GetPacketMsg()
		if p == nil {
			continue
		}
		channel := byte(p.ChannelID)
		if partial[channel] = append(partial[channel], p.Data...); !p.EOF {
			continue
		}
		if inbox := l.inbox[channel]; !handle(l, channel, partial[channel]) && len(inbox) < cap(inbox) {
			inbox <- partial[channel]
		}
		delete(partial, channel)
	}
}

// keepAlive sends data every second, and repeats the status that a case has reported.
func (l *link) keepAlive() {
	for tick := time.Tick(time.Second); ; l.pong() {
		select {
		case <-l.closed:
			return
		case <-tick:
		}
		if status := l.status.Load(); status != nil {
			l.write(*status)
		}
	}
}

func (l *link) pong() {
	l.write(appendDelimited(nil, marshal(&tmp2p.Packet{Sum: &tmp2p.Packet_PacketPong{PacketPong: &tmp2p.PacketPong{}}})))
}

func (l *link) close() { l.conn.Close() }

func (l *link) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}

func (l *link) write(data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.written.Add(int64(len(data)))
	if _, err := l.conn.Write(data); err != nil {
		l.close()
	}
}

func appendPacket(out []byte, p *tmp2p.PacketMsg) []byte {
	return appendDelimited(out, must((&tmp2p.Packet{Sum: &tmp2p.Packet_PacketMsg{PacketMsg: p}}).Marshal()))
}

func (l *link) send(channel byte, message any) {
	var out []byte
	for data, last := marshal(message), false; !last; {
		size := min(len(data), packetBytes)
		last = size == len(data)
		out, data = appendPacket(out, &tmp2p.PacketMsg{ChannelID: int32(channel), Data: data[:size], EOF: last}), data[size:]
	}
	if channel == keepaliveChannel {
		l.status.Store(&out)
	}
	l.write(out)
}

func (l *link) receive(ctx context.Context, channel byte) ([]byte, error) {
	select {
	case data := <-l.inbox[channel]:
		return data, nil
	case <-l.closed:
		return nil, errClosed
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// receiveSync waits for the first block sync message from which `get` extracts a result.
func receiveSync[T any](ctx context.Context, l *link, get func(*bcproto.Message) *T) (*T, error) {
	for {
		data, err := l.receive(ctx, syncChannel)
		if err != nil {
			return nil, err
		}
		if m := new(bcproto.Message); m.Unmarshal(data) == nil && get(m) != nil {
			return get(m), nil
		}
	}
}

// confirm waits until the node's reactors have received every earlier message. It requests a block that does not exist.
// A node handles a connection's messages in order, even those that it holds back while it compares histories.
func (l *link) confirm(ctx context.Context) error {
	const height = math.MaxInt64 / 3
	l.send(syncChannel, &bcproto.BlockRequest{Height: height})
	for {
		if data, err := l.receive(ctx, syncChannel); err != nil || bytes.Equal(data, marshal(&bcproto.NoBlockResponse{Height: height})) {
			return err
		}
	}
}
