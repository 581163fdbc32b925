package remotesigner

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto"
	cometed25519 "github.com/cometbft/cometbft/crypto/ed25519"
	cometencoding "github.com/cometbft/cometbft/crypto/encoding"
	"github.com/cometbft/cometbft/p2p"
	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/validator/signer"
)

const (
	// responseTimeout limits a request. Consensus and the processing of peers' messages block meanwhile.
	responseTimeout = 2 * time.Second
	// reconnectTimeout is how long requests wait for a disconnected signer, which may be restarting. After
	// that, they fail immediately until a signer connects.
	reconnectTimeout = 3 * time.Second
	// pingInterval must be below the 5 s after which some signers close an idle connection.
	pingInterval = 2 * time.Second
	// rejectDelay is how long a rejected connection stays open. Horcrux redials as soon as it is closed.
	rejectDelay = time.Second
	// maxHandshakes limits the connections other than the active one: unauthenticated, rejected and standby.
	maxHandshakes = 16
)

// ErrWrongSigner means that a signer connected but does not match this node. The configuration of the node
// or the signer must be corrected.
var ErrWrongSigner = errors.New("signer rejected")

// errUnknownSigner means that a signer with another ID connected. The configured signer may still connect.
var errUnknownSigner = fmt.Errorf("%w", ErrWrongSigner)

// ErrUnreachable means that the signer is disconnected or not responding.
var ErrUnreachable = signer.ErrUnreachable

// ClientOptions configure a Client. Signer is optional.
type ClientOptions struct {
	// Listen is the host:port to which signers connect.
	Listen string
	// NodeKey authenticates the node to signers.
	NodeKey crypto.PrivKey
	// ChainID is the network's ID.
	ChainID string
	// Public is the validator's public key.
	Public ed25519.PublicKey
	// Signer is the only accepted signer ID. If it is empty, the first signer with the validator's key is
	// accepted.
	Signer p2p.ID
	Log    *slog.Logger
}

// Client is the node's side of the protocol, and implements types.PrivValidator. It is safe for concurrent
// use, and sends one request at a time.
type Client struct {
	ClientOptions
	listener   net.Listener
	handshakes chan struct{} // semaphore of size maxHandshakes
	routines   sync.WaitGroup
	running    context.Context // ends when the client is closed
	stop       context.CancelFunc
	closing    sync.Once

	requesting sync.Mutex // held during a request

	mu             sync.Mutex    // guards the fields below
	active         *connection   // nil if no signer is connected
	disconnectedAt time.Time     // when the last signer disconnected
	refused        error         // why the last connection was rejected
	logged         []string      // the latest reasons for rejection since `active` changed
	loggedAt       [16]time.Time // when the latest rejections were logged, oldest first
	changed        chan struct{} // closed and replaced when any of these fields changes
}

var _ types.PrivValidator = (*Client)(nil)

// Listen starts accepting connections from signers.
func Listen(o ClientOptions) (*Client, error) {
	listener, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen for the remote signer: %w", err)
	}
	c := &Client{
		ClientOptions: o, listener: listener, handshakes: make(chan struct{}, maxHandshakes),
		disconnectedAt: time.Now(), changed: make(chan struct{}),
	}
	c.running, c.stop = context.WithCancel(context.Background())
	c.routines.Go(c.accept)
	c.routines.Go(c.ping)
	return c, nil
}

// Address returns the listen address.
func (c *Client) Address() string { return c.listener.Addr().String() }

// Connected reports whether a signer is connected.
func (c *Client) Connected() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.active != nil
}

// Close disconnects the signer and cancels pending requests.
func (c *Client) Close() error {
	var err error
	c.closing.Do(func() {
		c.stop()
		err = c.listener.Close()
		c.drop(nil, nil)
	})
	c.routines.Wait()
	c.drop(nil, nil) // a signer may have connected meanwhile
	return err
}

// accept accepts connections until the listener is closed.
func (c *Client) accept() {
	for {
		raw, err := c.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // a temporary error, such as too many open files
			if !awake.Sleep(c.running, 100*time.Millisecond) {
				return
			}
			continue
		}
		select {
		case c.handshakes <- struct{}{}:
			c.routines.Go(func() {
				defer func() { <-c.handshakes }()
				c.acceptSigner(raw)
			})
		default:
			_ = raw.Close() // a signer will redial
		}
	}
}

// acceptSigner authenticates a new connection, and makes it the active connection if it comes from the validator's
// signer. If another connection is active, acceptSigner waits for that connection to end.
func (c *Client) acceptSigner(raw net.Conn) {
	stop := context.AfterFunc(c.running, func() { _ = raw.Close() }) // Close must not wait for a stalled handshake
	defer stop()
	link, err := handshake(raw, c.NodeKey)
	if err != nil {
		c.Log.Debug("remote signer handshake failed", "from", raw.RemoteAddr().String(), "err", err)
		return
	}
	if err := c.check(link); err != nil {
		c.reject(link, err)
		_, _ = link.receive(rejectDelay) // returns early if either side closes the connection
		_ = link.Close()
		return
	}
	if c.alive() || c.use(link) != nil {
		c.Log.Warn("another signer is active, so this one is on standby; unless they form a cluster, such as Horcrux, stop one of them",
			"signer", link.other, "from", link.RemoteAddr().String())
		if !c.standBy(link) {
			_ = link.Close()
			return
		}
	}
	c.Log.Info("remote signer connected", "signer", link.other, "from", link.RemoteAddr().String())
}

// use makes a checked connection the active one, and returns nil. If another connection is active, it instead
// returns a channel that is closed when that may have changed.
func (c *Client) use(link *connection) (busy <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.active != nil {
		return c.changed
	}
	c.active = link
	c.refused = nil
	c.logged = nil
	c.change()
	return nil
}

// standBy keeps a checked connection open until it becomes the active one, and returns false if it ends first.
// Each attempt to take over follows a ping, so a hung standby cannot displace a working one.
func (c *Client) standBy(link *connection) bool {
	for busy := c.use(link); busy != nil; busy = c.use(link) {
		select {
		case <-c.running.Done():
			return false
		case <-busy:
		case <-time.After(pingInterval):
		}
		if _, err := link.ask(pingMessage, responseTimeout); err != nil {
			c.Log.Warn("standby signer disconnected", "signer", link.other, "reason", err)
			return false
		}
	}
	return c.running.Err() == nil // if Close ended the active connection, this is not a takeover
}

// reject records why a signer was rejected, and logs the reason unless it is a repeat. Anyone can create signer IDs,
// so the number of lines per minute is also limited.
func (c *Client) reject(link *connection, cause error) {
	c.mu.Lock()
	quiet := slices.Contains(c.logged, cause.Error()) || time.Since(c.loggedAt[0]) < time.Minute
	if !quiet {
		copy(c.loggedAt[:], append(c.loggedAt[1:], time.Now()))
		c.logged = append(c.logged[max(0, len(c.logged)-maxHandshakes):], cause.Error())
	}
	c.refused = cause
	c.change()
	c.mu.Unlock()
	if !quiet {
		c.Log.Error("rejected a remote signer's connection", "signer", link.other, "from", link.RemoteAddr().String(), "err", cause)
	}
}

// check returns the reason why a connection cannot sign for this node, or nil.
func (c *Client) check(link *connection) error {
	who := link.signer()
	if c.Signer != "" && link.other != c.Signer {
		return fmt.Errorf("%w: %s does not match signer.id, %s; if your signer's ID changes at every start, as Horcrux's does, "+
			"leave signer.id empty and restrict signer.listen with a firewall", errUnknownSigner, who, c.Signer)
	}
	m, err := link.ask(cmtprivval.Message{
		Sum: &cmtprivval.Message_PubKeyRequest{PubKeyRequest: &cmtprivval.PubKeyRequest{ChainId: c.ChainID}},
	}, responseTimeout)
	if err != nil {
		return fmt.Errorf("%w: %s did not return its public key: %w", ErrUnreachable, who, err)
	}
	answer := m.GetPubKeyResponse()
	if answer == nil {
		return fmt.Errorf("%w: %s did not return its public key", ErrWrongSigner, who)
	}
	if answer.Error != nil {
		return fmt.Errorf("%w: %s returned an error: %s", ErrWrongSigner, who, sanitize(answer.Error.Description))
	}
	key, err := cometencoding.PubKeyFromProto(answer.PubKey)
	if err != nil {
		return fmt.Errorf("%w: %s returned an invalid public key: %w", ErrWrongSigner, who, err)
	}
	if !bytes.Equal(key.Bytes(), c.Public) {
		return fmt.Errorf("%w: %s has the consensus key 0x%x, but this validator's key is 0x%x", ErrWrongSigner, who, key.Bytes(), []byte(c.Public))
	}
	return nil
}

// alive pings the active signer and reports whether it responds. If the signer's host has crashed, the
// connection appears open until it is used.
func (c *Client) alive() bool {
	c.mu.Lock()
	active := c.active
	c.mu.Unlock()
	if active == nil {
		return false
	}
	_, err := c.try(active, pingMessage)
	return err == nil
}

var pingMessage = cmtprivval.Message{Sum: &cmtprivval.Message_PingRequest{PingRequest: &cmtprivval.PingRequest{}}}

// try sends a request on a connection, and drops the connection if the request fails.
func (c *Client) try(link *connection, m cmtprivval.Message) (cmtprivval.Message, error) {
	c.requesting.Lock()
	defer c.requesting.Unlock()
	answer, err := link.ask(m, responseTimeout)
	if err != nil {
		c.drop(link, err)
	}
	return answer, err
}

// ping keeps the connection open and detects a dead signer.
func (c *Client) ping() {
	for awake.Sleep(c.running, pingInterval) {
		c.alive()
	}
}

// drop closes the active connection and logs the cause. If link is not nil, drop does so only if link is
// still the active connection.
func (c *Client) drop(link *connection, cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.active == nil || link != nil && c.active != link {
		return
	}
	_ = c.active.Close()
	if c.running.Err() == nil {
		c.Log.Warn("remote signer disconnected", "signer", c.active.other, "reason", cause)
	}
	c.active = nil
	c.refused = nil
	c.logged = nil
	c.disconnectedAt = time.Now()
	c.change()
}

// change wakes the goroutines that are blocked in Client.current. The caller must hold mu.
func (c *Client) change() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// current waits for an active connection until ctx ends. Unless keepWaiting is set, it fails immediately
// when a misconfigured signer is rejected.
func (c *Client) current(ctx context.Context, keepWaiting bool) (*connection, error) {
	for {
		c.mu.Lock()
		active := c.active
		refused := c.refused
		changed := c.changed
		c.mu.Unlock()
		if active != nil {
			return active, nil
		}
		if !keepWaiting && errors.Is(refused, ErrWrongSigner) && !errors.Is(refused, errUnknownSigner) {
			return nil, refused
		}
		select {
		case <-changed:
		case <-c.running.Done():
			return nil, fmt.Errorf("%w: the node is shutting down", ErrUnreachable)
		case <-ctx.Done():
			return nil, cmp.Or(refused, fmt.Errorf("%w: no signer has connected to %s", ErrUnreachable, c.Address()))
		}
	}
}

// WaitReady waits until the validator's signer connects or ctx ends. It returns ErrWrongSigner immediately
// if a misconfigured signer connects.
func (c *Client) WaitReady(ctx context.Context) error {
	_, err := c.current(ctx, false)
	return err
}

// request sends a request, and retries if the connection breaks. Retrying is safe, because a signer returns
// the same signature for a repeated request. The method holds no lock while it waits for a signer, because
// admitting a new connection requires pinging the old one. Every error wraps ErrUnreachable, and is
// signer.ErrDisconnected if the signer closed the connection instead of answering.
func (c *Client) request(m cmtprivval.Message) (link *connection, answer cmtprivval.Message, err error) {
	c.mu.Lock()
	deadline := time.Now().Add(reconnectTimeout)
	if c.active == nil {
		deadline = c.disconnectedAt.Add(reconnectTimeout)
	}
	c.mu.Unlock()
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	for closed := false; ; closed = true {
		link, err = c.current(ctx, true)
		if closed && ctx.Err() != nil {
			return nil, answer, signer.ErrDisconnected
		}
		if err != nil {
			if !errors.Is(err, ErrUnreachable) {
				err = fmt.Errorf("%w: %w", ErrUnreachable, err)
			}
			return nil, answer, err
		}
		if answer, err = c.try(link, m); err == nil {
			return link, answer, nil
		}
		if wait, is := errors.AsType[net.Error](err); is && wait.Timeout() { // a retry would time out too
			return nil, answer, fmt.Errorf("%w: %s did not respond within %s", ErrUnreachable, link.signer(), responseTimeout)
		}
	}
}

// sign sends a signing request and verifies the signature against the validator's key. The `read` function
// extracts the sign bytes and the signature, or the signer's error, from the response.
func (c *Client) sign(req cmtprivval.Message, read func(answer *cmtprivval.Message) (message, signature []byte, refused *cmtprivval.RemoteSignerError)) error {
	link, answer, err := c.request(req)
	if err != nil {
		return err
	}
	message, signature, refused := read(&answer)
	if refused != nil {
		return fmt.Errorf("the remote signer refused to sign: %s", sanitize(refused.Description))
	}
	if !ed25519.Verify(c.Public, message, signature) {
		err = fmt.Errorf("%w: %s returned an invalid signature for this validator's key", ErrUnreachable, link.signer())
		c.drop(link, err) // free the slot for the real signer
	}
	return err
}

// GetPubKey implements types.PrivValidator.
func (c *Client) GetPubKey() (crypto.PubKey, error) { return cometed25519.PubKey(c.Public), nil }

// SignVote implements types.PrivValidator. The signer may change only the vote's timestamp.
func (c *Client) SignVote(chainID string, vote *cmtproto.Vote) error {
	signed := *vote
	req := cmtprivval.Message{Sum: &cmtprivval.Message_SignVoteRequest{SignVoteRequest: &cmtprivval.SignVoteRequest{Vote: vote, ChainId: chainID}}}
	err := c.sign(req, func(answer *cmtprivval.Message) (message, signature []byte, refused *cmtprivval.RemoteSignerError) {
		a := answer.GetSignedVoteResponse()
		signed.Timestamp, signed.Signature = a.GetVote().Timestamp, a.GetVote().Signature
		return types.VoteSignBytes(chainID, &signed), signed.Signature, a.GetError()
	})
	if err == nil {
		*vote = signed
	}
	return err
}

// SignProposal implements types.PrivValidator, as SignVote does.
func (c *Client) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	signed := *proposal
	req := cmtprivval.Message{
		Sum: &cmtprivval.Message_SignProposalRequest{
			SignProposalRequest: &cmtprivval.SignProposalRequest{Proposal: proposal, ChainId: chainID},
		},
	}
	err := c.sign(req, func(answer *cmtprivval.Message) (message, signature []byte, refused *cmtprivval.RemoteSignerError) {
		a := answer.GetSignedProposalResponse()
		signed.Timestamp, signed.Signature = a.GetProposal().Timestamp, a.GetProposal().Signature
		return types.ProposalSignBytes(chainID, &signed), signed.Signature, a.GetError()
	})
	if err == nil {
		*proposal = signed
	}
	return err
}

// sanitize replaces control characters in untrusted text, and truncates it.
func sanitize(text string) string {
	const maxRunes = 500
	return fmt.Sprintf("%.*s", maxRunes, strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text))
}
