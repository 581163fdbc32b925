package fork

import (
	"encoding/binary"
	"errors"
	"fmt"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// Channel carries the messages that the package comment specifies.
const Channel byte = 0x73

const (
	kindRequest  = 1
	kindResponse = 2

	prefixBytes     = 1 + 8
	maxMessageBytes = 1 << 20 // fits a commit of about 9,000 validators
)

// message is a request or a response. It implements the parts of proto.Message that
// CometBFT's connections need.
type message struct {
	reactor.Custom
	kind   byte
	height int64
	commit *types.Commit // of a response; may be nil
}

// Redacted implements reactor.Redactable. Without a response, the peer would delay this node's requests.
func (m *message) Redacted() proto.Message { return &message{kind: m.kind, height: m.height} }

// Marshal encodes the message.
func (m *message) Marshal() ([]byte, error) {
	out := binary.BigEndian.AppendUint64([]byte{m.kind}, uint64(m.height))
	if m.commit == nil {
		return out, nil
	}
	commit, err := m.commit.ToProto().Marshal()
	return append(out, commit...), err
}

// Unmarshal decodes a message. It does not verify the commit's signatures.
func (m *message) Unmarshal(in []byte) (err error) {
	if len(in) == 0 {
		return errors.New("empty history message")
	}
	*m = message{kind: in[0]}
	if m.kind != kindRequest && m.kind != kindResponse {
		return nil // reserved for later releases
	}
	if len(in) < prefixBytes {
		return fmt.Errorf("history message of %d bytes is too short", len(in))
	}
	m.height = int64(binary.BigEndian.Uint64(in[1:]))
	rest := in[prefixBytes:]
	if m.height < 0 || m.kind == kindRequest && (m.height == 0 || len(rest) > 0) {
		return fmt.Errorf("invalid history message of kind %d, height %d and %d bytes", m.kind, m.height, len(in))
	}
	if len(rest) == 0 {
		return nil
	}
	if m.commit, err = decodeCommit(rest); err != nil {
		return fmt.Errorf("commit in a history message: %w", err)
	}
	return nil
}

func decodeCommit(encoded []byte) (*types.Commit, error) {
	if err := screen.CheckCommit(encoded); err != nil {
		return nil, err
	}
	var commit cmtproto.Commit
	if err := commit.Unmarshal(encoded); err != nil {
		return nil, err
	}
	return types.CommitFromProto(&commit)
}

// Reset implements proto.Message.
func (m *message) Reset() { *m = message{} }

// String implements proto.Message.
func (m *message) String() string {
	return fmt.Sprintf("history message of kind %d, height %d", m.kind, m.height)
}
