package chainproof

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cometbft/cometbft/libs/protoio"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
)

// A proof is encoded as a sequence of CometBFT protobuf messages, each prefixed with its length as a
// varint: Block, the LightBlocks in Signed, the ValidatorSet After, and the SignedHeaders in Headers. The
// last LightBlock is the child of Block. Proposer priorities are those of a new validator set.

// maxSignedBytes limits every message except the block, because decoding untrusted input can take a
// hundred times its size in memory. A validator and its vote take about 200 bytes, and the ledger allows
// 256 members.
const maxSignedBytes = 128 << 10

// Write encodes p.
func (p *Proof) Write(to io.Writer) error {
	var failed error
	w := protoio.NewDelimitedWriter(to)
	write := func(message proto.Message, err error) {
		if err == nil && failed == nil {
			_, err = w.WriteMsg(message)
		}
		if failed == nil {
			failed = err
		}
	}
	write(p.Block.ToProto())
	for _, signed := range p.Signed {
		write(signed.ToProto())
	}
	write(p.After.ToProto())
	for _, header := range p.Headers {
		write(header.ToProto(), nil)
	}
	if failed != nil {
		return fmt.Errorf("write the proof of block %d: %w", p.Block.Height, failed)
	}
	return nil
}

// Read decodes the proof for a height and verifies it incrementally, like Proof.Verify, so that little
// unverified data is ever in memory. Each call to `open` must return the stream from its start. Read opens the
// stream twice, because the block comes first but its size is proven only by the later messages.
func Read(open func() io.Reader, height int64, chainID string, founders *types.ValidatorSet, params types.ConsensusParams) (*Proof, sm.State, error) {
	c := newChecker(height, chainID, founders, params)
	from := bufio.NewReader(open())
	if err := skipMessage(from); err != nil {
		return nil, sm.State{}, fmt.Errorf("read the block of a proof: %w", err)
	}
	if err := c.read(from); err != nil {
		return nil, sm.State{}, err
	}
	block, err := readBlock(bufio.NewReader(open()), c.next().LastBlockID)
	if err != nil {
		return nil, sm.State{}, fmt.Errorf("read block %d of a proof: %w", height, err)
	}
	state, err := c.state(block)
	return c.proof, state, err
}

// read decodes and verifies everything after the block.
func (c *checker) read(from *bufio.Reader) error {
	r := protoio.NewDelimitedReader(from, maxSignedBytes)
	for !c.linked() {
		signed, err := ReadMessage(r, &cmtproto.LightBlock{}, types.LightBlockFromProto)
		if err != nil {
			return fmt.Errorf("read a signed block of a proof: %w", err)
		}
		if err := c.link(signed); err != nil {
			return err
		}
	}
	after, err := ReadMessage(r, &cmtproto.ValidatorSet{}, types.ValidatorSetFromProto)
	if err != nil {
		return fmt.Errorf("read the validators of a proof: %w", err)
	}
	if err := c.end(after); err != nil {
		return err
	}
	for range c.headers() {
		header, err := ReadMessage(r, &cmtproto.SignedHeader{}, types.SignedHeaderFromProto)
		if err != nil {
			return fmt.Errorf("read a header of a proof: %w", err)
		}
		if err := c.header(header); err != nil {
			return err
		}
	}
	if _, err := from.ReadByte(); !errors.Is(err, io.EOF) {
		return errors.Join(fmt.Errorf("the proof has trailing data after its %d headers", c.headers()), err)
	}
	return nil
}

// skipMessage skips a message without storing it.
func skipMessage(from *bufio.Reader) error {
	length, err := binary.ReadUvarint(from)
	if err != nil {
		return err
	}
	if length > types.MaxBlockSizeBytes+1<<20 {
		return fmt.Errorf("its declared size of %d bytes is too large", length)
	}
	_, err = from.Discard(int(length))
	return err
}

// readBlock reads the block with the given ID. It checks the bytes against the ID's part set hash before
// it decodes them.
func readBlock(from *bufio.Reader, id types.BlockID) (*types.Block, error) {
	length, err := binary.ReadUvarint(from)
	if err != nil {
		return nil, err
	}
	if limit := uint64(id.PartSetHeader.Total) * uint64(types.BlockPartSizeBytes); length > limit {
		return nil, fmt.Errorf("it has %d bytes, but its block ID allows at most %d", length, limit)
	}
	message := make([]byte, length)
	if _, err := io.ReadFull(from, message); err != nil {
		return nil, err
	}
	if !types.NewPartSetFromData(message, types.BlockPartSizeBytes).HasHeader(id.PartSetHeader) {
		return nil, errors.New("it is not the block that the validators signed")
	}
	var block cmtproto.Block
	if err := block.Unmarshal(message); err != nil {
		return nil, err
	}
	return types.BlockFromProto(&block)
}

// ReadMessage reads the next message into `empty`, and converts it by calling `decode`.
func ReadMessage[M proto.Message, T any](r protoio.Reader, empty M, decode func(M) (T, error)) (out T, err error) {
	if _, err := r.ReadMsg(empty); err != nil {
		return out, err
	}
	return decode(empty)
}

// UnexpectedEOF converts io.EOF to io.ErrUnexpectedEOF, for a stream that must have more data.
func UnexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
