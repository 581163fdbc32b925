package byzantine

import (
	"bytes"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/consensus"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"
	"github.com/cometbft/cometbft/types"
)

// Flood is the action that tries to exhaust memory. It has no Kind.
const Flood Action = "flood"

// flood tries to make the honest node use as much memory as possible.
type flood func(c *connection, ended <-chan struct{})

var floods = []flood{floodBuffers, floodParts, floodRequests, floodEmptyTransactions}

// blockResponse returns a response whose block has the given data field.
func blockResponse(data []byte) message {
	return message{blocksync.BlocksyncChannel, bytesField(3, bytesField(1, bytesField(2, data)))}
}

// floodBuffers fills the larger receive buffers with unfinished messages, and then sends a block response of 15 or 99 MiB.
func floodBuffers(c *connection, _ <-chan struct{}) {
	const nearly = 1<<20 - 1<<10
	c.mu.Lock()
	size := pickFrom(c.random, []int{15 << 20, 99 << 20})
	c.mu.Unlock()
	var packets []tmp2p.Packet
	for _, channel := range []byte{0x20, 0x21, 0x22, 0x23, 0x38, 0x73} {
		packets = append(packets, packetsOf(message{channel, make([]byte, nearly)}, false)...)
	}
	c.honest.write(append(packets, packetsOf(blockResponse(make([]byte, size)), true)...)...)
}

func floodEmptyTransactions(c *connection, _ <-chan struct{}) {
	c.honest.send(blockResponse(bytes.Repeat(bytesField(1, nil), 7<<20)))
}

// floodParts sends parts of a block that was never proposed, beyond the allowance of a round.
func floodParts(c *connection, _ <-chan struct{}) {
	c.mu.Lock()
	height := c.latest
	c.mu.Unlock()
	part, _ := types.NewPartSetFromData(make([]byte, 1<<20), types.BlockPartSizeBytes).GetPart(0).ToProto() // the part is not nil
	m := encode(consensus.DataChannel, &cmtcons.BlockPart{Height: height + 1, Part: *part})
	for range 600 {
		c.honest.send(m)
	}
}

// floodRequests requests blocks, and does not read the responses for a while.
func floodRequests(c *connection, ended <-chan struct{}) {
	c.deaf.Lock()
	defer c.deaf.Unlock()
	stop := time.AfterFunc(2*time.Second, func() { c.honest.conn.Close() })
	defer stop.Stop()
	for i := range int64(20_000) {
		c.honest.send(encode(blocksync.BlocksyncChannel, &bcproto.BlockRequest{Height: 1 + i%20}))
	}
	select {
	case <-ended:
	case <-time.After(time.Second):
	}
}
