package remotesigner

import (
	"bytes"
	"crypto"
	"errors"
	"fmt"
	"io"

	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// CardChain is the chain ID in a request to sign an identity card (package card). A card can be signed
// before its network exists. The request is a SignVoteRequest whose vote extension holds the message.
// Network IDs cannot contain a slash, so no signer mistakes the request for a real vote.
const CardChain = "tallystick/card"

// cardDomain is the prefix of every signed card, and of no other signed message.
var cardDomain = []byte("tallystick/card")

// cardKey signs cards through a Client.
type cardKey struct{ *Client }

// CardKey returns the validator's key as a crypto.Signer that signs only identity cards.
func (c *Client) CardKey() crypto.Signer { return cardKey{c} }

// Public implements crypto.Signer.
func (k cardKey) Public() crypto.PublicKey { return k.Client.Public }

// Sign implements crypto.Signer.
func (k cardKey) Sign(_ io.Reader, message []byte, _ crypto.SignerOpts) (signature []byte, err error) {
	err = k.sign(cmtprivval.Message{Sum: &cmtprivval.Message_SignVoteRequest{
		SignVoteRequest: &cmtprivval.SignVoteRequest{Vote: &cmtproto.Vote{Extension: message}, ChainId: CardChain},
	}}, func(answer *cmtprivval.Message) (_, _ []byte, refused *cmtprivval.RemoteSignerError) {
		a := answer.GetSignedVoteResponse()
		signature = a.GetVote().Signature
		return message, signature, a.GetError()
	})
	if err != nil {
		return nil, fmt.Errorf("%w; only `tally signer start` can sign identity cards", err)
	}
	return signature, nil
}

// SignCard signs an identity card's message.
func (k *Keeper) SignCard(message []byte) ([]byte, error) {
	if !bytes.HasPrefix(message, cardDomain) {
		return nil, errors.New("the message is not an identity card")
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failed != nil {
		return nil, k.failed
	}
	return k.signed(message)
}
