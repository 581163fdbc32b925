package remotesigner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto"
	cometed25519 "github.com/cometbft/cometbft/crypto/ed25519"
	cometencoding "github.com/cometbft/cometbft/crypto/encoding"
	"github.com/cometbft/cometbft/p2p"
	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/internal/awake"
)

const (
	// idleTimeout is how long a node may be silent. Tallystick pings every 2 s, and CometBFT every 3 s.
	idleTimeout = 10 * time.Second
	// The delay between connection attempts doubles from minRedialDelay up to maxRedialDelay.
	minRedialDelay, maxRedialDelay = 50 * time.Millisecond, time.Second
)

// Node is a node that a signer serves.
type Node struct {
	ID      p2p.ID
	Address string // host:port of its signer.listen
}

// ParseNode parses ID@host:port.
func ParseNode(text string) (n Node, err error) {
	id, address, found := strings.Cut(text, "@")
	if !found || len(id) != 2*p2p.IDByteLength || strings.Trim(id, "0123456789abcdef") != "" {
		return n, fmt.Errorf("%q: want ID@host:port, where ID is the 40-digit hexadecimal node ID that `tally init` prints", text)
	}
	if _, port, err := net.SplitHostPort(address); err != nil || port == "" || port == "0" {
		return n, fmt.Errorf("%q: want ID@host:port, with the host and port of the node's signer.listen", text)
	}
	return Node{p2p.ID(id), address}, nil
}

// Server is the signer's side of the protocol. It dials nodes, and signs for one of them at a time.
type Server struct {
	Keeper *Keeper
	// Key authenticates the signer to nodes.
	Key crypto.PrivKey
	// ChainID is the network's ID. If it is empty, only identity cards are signed.
	ChainID string
	Log     *slog.Logger

	mu      sync.Mutex
	serving *connection       // the node being served, or nil; guarded by mu
	logged  map[p2p.ID]string // the last refusal logged for each node; guarded by mu
}

// Run serves nodes until ctx ends or the Keeper fails.
func (s *Server) Run(ctx context.Context, nodes []Node) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() { s.keepConnected(ctx, n, cancel) })
	}
	all.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// keepConnected serves a node, and redials whenever the connection ends.
func (s *Server) keepConnected(ctx context.Context, n Node, fail context.CancelCauseFunc) {
	wait, logged := minRedialDelay, ""
	for ctx.Err() == nil {
		began := time.Now()
		link, err := s.dial(ctx, n)
		if err == nil {
			err = s.serve(ctx, link)
			if s.Keeper.Failed() != nil {
				fail(s.Keeper.Failed())
				return
			}
		}
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > idleTimeout {
			wait, logged = minRedialDelay, ""
		}
		if cause := err.Error(); cause != logged {
			s.Log.Warn("not connected to the node; retrying", "node", n.ID, "address", n.Address, "err", err)
			logged = cause
		}
		awake.Sleep(ctx, wait)
		wait = min(2*wait, maxRedialDelay)
	}
}

// dial connects to a node and verifies its ID.
func (s *Server) dial(ctx context.Context, n Node) (*connection, error) {
	raw, err := dialTCP(ctx, n.Address, net.DefaultResolver.LookupHost)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	link, err := handshake(raw, s.Key)
	if err != nil {
		return nil, err
	}
	if link.other != n.ID {
		_ = link.Close()
		return nil, fmt.Errorf("the node at %s has the ID %s, but this signer expects %s", n.Address, link.other, n.ID)
	}
	return link, nil
}

// serve answers a node until the connection ends.
func (s *Server) serve(ctx context.Context, link *connection) error {
	stop := context.AfterFunc(ctx, func() { _ = link.Close() })
	defer stop()
	defer link.Close()
	defer s.release(link)
	for {
		req, err := link.receive(idleTimeout)
		if errors.Is(err, io.EOF) {
			return errors.New("the node closed the connection; if it rejected this signer, its log gives the reason")
		}
		if err != nil {
			return err
		}
		answer, known := s.answer(link, req)
		if !known {
			return errors.New("the node sent a message that is not a request in CometBFT's remote signer protocol")
		}
		if s.Keeper.Failed() != nil { // send nothing once the key or the disk has failed
			return s.Keeper.Failed()
		}
		if err := link.send(answer, idleTimeout); err != nil {
			return err
		}
	}
}

// answer returns the response to a request, or false if the message is not a request.
func (s *Server) answer(link *connection, req cmtprivval.Message) (cmtprivval.Message, bool) {
	refused := func(err error) *cmtprivval.RemoteSignerError {
		if err == nil {
			return nil
		}
		s.logOnce(link.other, err)
		return &cmtprivval.RemoteSignerError{Description: err.Error()}
	}
	switch q := req.Sum.(type) {
	case *cmtprivval.Message_PingRequest:
		return cmtprivval.Message{Sum: &cmtprivval.Message_PingResponse{PingResponse: &cmtprivval.PingResponse{}}}, true
	case *cmtprivval.Message_PubKeyRequest:
		a := &cmtprivval.PubKeyResponse{}
		err := s.mayServe(link, q.PubKeyRequest.GetChainId())
		if err == nil {
			a.PubKey, err = cometencoding.PubKeyToProto(cometed25519.PubKey(s.Keeper.Public()))
		}
		a.Error = refused(err)
		return cmtprivval.Message{Sum: &cmtprivval.Message_PubKeyResponse{PubKeyResponse: a}}, true
	case *cmtprivval.Message_SignVoteRequest:
		a := &cmtprivval.SignedVoteResponse{}
		vote, err := s.signVote(link, q.SignVoteRequest)
		if a.Error = refused(err); err == nil {
			a.Vote = *vote
		}
		return cmtprivval.Message{Sum: &cmtprivval.Message_SignedVoteResponse{SignedVoteResponse: a}}, true
	case *cmtprivval.Message_SignProposalRequest:
		a := &cmtprivval.SignedProposalResponse{}
		r := q.SignProposalRequest
		err := s.mayServe(link, r.GetChainId())
		if err == nil {
			err = s.Keeper.SignProposal(s.ChainID, r.GetProposal())
		}
		if a.Error = refused(err); err == nil {
			a.Proposal = *r.Proposal
		}
		return cmtprivval.Message{Sum: &cmtprivval.Message_SignedProposalResponse{SignedProposalResponse: a}}, true
	}
	return cmtprivval.Message{}, false
}

func (s *Server) signVote(link *connection, r *cmtprivval.SignVoteRequest) (*cmtproto.Vote, error) {
	if err := s.mayServe(link, r.GetChainId()); err != nil {
		return nil, err
	}
	vote := r.GetVote()
	if r.GetChainId() == CardChain {
		signature, err := s.Keeper.SignCard(vote.GetExtension())
		return &cmtproto.Vote{Signature: signature}, err
	}
	return vote, s.Keeper.SignVote(s.ChainID, vote)
}

// mayServe rejects a request for another network, or from a second node. The server signs only for the first
// node that it accepts, until that node's connection ends.
func (s *Server) mayServe(link *connection, chainID string) error {
	switch {
	case chainID == CardChain:
	case s.ChainID == "":
		return fmt.Errorf("this signer was started without --network, so it signs only identity cards; the node's network is %q", sanitize(chainID))
	case chainID != s.ChainID:
		return fmt.Errorf("this signer signs for the network %q, but the node's network is %q", s.ChainID, sanitize(chainID))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.serving == nil {
		s.serving = link
		s.Log.Info("signing for this node", "node", link.other, "address", link.RemoteAddr().String())
	}
	if s.serving != link {
		return fmt.Errorf("this signer serves the node %s at %s, "+
			"and a validator must have only one node: stop one of them",
			s.serving.other, s.serving.RemoteAddr())
	}
	return nil
}

// logOnce logs a refusal unless it repeats the previous one for that node.
func (s *Server) logOnce(node p2p.ID, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logged[node] == cause.Error() {
		return
	}
	if s.logged == nil {
		s.logged = map[p2p.ID]string{}
	}
	s.logged[node] = cause.Error()
	s.Log.Warn("refused a node's request", "node", node, "reason", cause)
}

// release lets another node be served.
func (s *Server) release(link *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.serving == link {
		s.serving = nil
	}
}
