package remotesigner

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto"
	cometed25519 "github.com/cometbft/cometbft/crypto/ed25519"
	cometencoding "github.com/cometbft/cometbft/crypto/encoding"
	"github.com/cometbft/cometbft/p2p"
	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/signer"
)

const (
	// answerWithin is how long a signer may take for an answer. Consensus waits for it, and so
	// do the peers' messages behind.
	answerWithin = 2 * time.Second
	// awayWithin is how long a signature waits for a signer that has gone: it is started anew.
	// After that the votes are refused at once, until one connects.
	awayWithin = 3 * time.Second
	// pingEvery keeps connections from being closed by signers that hear nothing for 5 s.
	pingEvery = 2 * time.Second
	// mostShaking bounds those who connect and have not shown who they are.
	mostShaking = 16
)

// ErrWrongSigner says that a signer has connected that cannot be this node's: something in the
// settings of the one or the other is wrong, and waiting does not help.
var ErrWrongSigner = errors.New("it cannot be this node's signer")

// errStranger says that somebody has connected who is not the signer. That one may still come.
var errStranger = fmt.Errorf("%w", ErrWrongSigner)

// ErrAway says that there is no signer that answers.
var ErrAway = signer.ErrAway

// ClientOptions say whom a node has sign. All but Signer must be given.
type ClientOptions struct {
	// Listen is where signers connect: host:port.
	Listen string
	// NodeKey shows signers who the node is.
	NodeKey crypto.PrivKey
	// ChainID is that of the network.
	ChainID string
	// Public is the validator's key.
	Public ed25519.PublicKey
	// Signer is the only signer's ID; "" for the first that names the key.
	Signer p2p.ID
	Log    *slog.Logger
	// Back is called each time that a signer has connected. It must not wait.
	Back func()
}

// Client is the node's end: a validator's key that is elsewhere. Its methods may be called from
// any goroutine, and wait for each other.
type Client struct {
	ClientOptions
	listener net.Listener
	shaking  chan struct{} // has room for one that may shake hands
	routines sync.WaitGroup
	quit     chan struct{}
	closing  sync.Once

	asking sync.Mutex // held while something is asked

	mu      sync.Mutex
	now     *connection   // nil while there is none; mu
	gone    time.Time     // when it went; mu
	refused error         // why the last that connected was not taken; mu
	changed chan struct{} // closed when any of these changes; mu
}

var _ types.PrivValidator = (*Client)(nil)

// Listen begins to wait for a signer.
func Listen(o ClientOptions) (*Client, error) {
	listener, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen for the validator's signer: %w", err)
	}
	if o.Back == nil {
		o.Back = func() {}
	}
	c := &Client{
		ClientOptions: o, listener: listener, shaking: make(chan struct{}, mostShaking), quit: make(chan struct{}),
		gone: time.Now(), changed: make(chan struct{}),
	}
	c.routines.Go(c.accept)
	c.routines.Go(c.ping)
	return c, nil
}

// Address is where it listens.
func (c *Client) Address() string { return c.listener.Addr().String() }

// Connected reports whether there is a signer.
func (c *Client) Connected() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now != nil
}

// Close hangs up, and ends what waits.
func (c *Client) Close() error {
	var err error
	c.closing.Do(func() {
		close(c.quit)
		err = c.listener.Close()
		c.drop(nil, nil)
	})
	c.routines.Wait()
	c.drop(nil, nil) // one that came meanwhile
	return err
}

// accept takes connections until the listener is closed.
func (c *Client) accept() {
	for {
		raw, err := c.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // too many open files, which passes
			if !c.pause(100 * time.Millisecond) {
				return
			}
			continue
		}
		select {
		case c.shaking <- struct{}{}:
			c.routines.Go(func() {
				defer func() { <-c.shaking }()
				c.take(raw)
			})
		default:
			_ = raw.Close() // whoever it is connects again
		}
	}
}

// pause waits, and returns false if it is closed first.
func (c *Client) pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-c.quit:
		return false
	case <-timer.C:
		return true
	}
}

// take has a connection sign from now on, if it is the validator's signer.
func (c *Client) take(raw net.Conn) {
	stop := make(chan struct{})
	defer close(stop)
	go func() { // what is closed does not wait for who says nothing
		select {
		case <-c.quit:
			_ = raw.Close()
		case <-stop:
		}
	}()
	one, err := shakeHands(raw, c.NodeKey)
	if err != nil {
		c.Log.Debug("a signer's connection failed", "from", raw.RemoteAddr().String(), "err", err)
		return
	}
	if err = c.check(one); err == nil {
		err = c.use(one)
	}
	if err != nil {
		c.refuse(one, err)
		_ = one.Close()
		return
	}
	c.Log.Info("the validator's signer has connected", "signer", one.other, "from", one.RemoteAddr().String())
	c.Back()
}

// use has a connection that was checked sign from now on, unless another one was quicker.
func (c *Client) use(one *connection) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now != nil {
		return errSecond(one)
	}
	c.now, c.refused = one, nil
	c.change()
	return nil
}

func errSecond(one *connection) error {
	return fmt.Errorf("%w: %s has connected while another one is at work: a validator's key has one signer", ErrWrongSigner, one.signer())
}

// refuse notes and tells why a signer was not taken, once for each reason.
func (c *Client) refuse(one *connection, why error) {
	c.mu.Lock()
	told := c.refused != nil && c.refused.Error() == why.Error()
	c.refused = why
	c.change()
	c.mu.Unlock()
	if !told {
		c.Log.Error("a signer has connected and is not taken", "signer", one.other, "from", one.RemoteAddr().String(), "err", why)
	}
}

// check returns the reason why a connection cannot sign for this node, or nil.
func (c *Client) check(one *connection) error {
	who := one.signer()
	if c.Signer != "" && one.other != c.Signer {
		return fmt.Errorf("%w: %s is not the one that signer.id names, %s; if your signer's ID changes at every start, as Horcrux's does, "+
			"leave signer.id empty and restrict signer.listen with a firewall", errStranger, who, c.Signer)
	}
	if c.answers() {
		return errSecond(one)
	}
	m, err := one.ask(cmtprivval.Message{Sum: &cmtprivval.Message_PubKeyRequest{PubKeyRequest: &cmtprivval.PubKeyRequest{ChainId: c.ChainID}}}, answerWithin)
	if err != nil {
		return fmt.Errorf("%w: %s does not say which key it has: %w", ErrAway, who, err)
	}
	answer := m.GetPubKeyResponse()
	if answer == nil {
		return fmt.Errorf("%w: %s does not say which key it has", ErrWrongSigner, who)
	}
	if answer.Error != nil {
		return fmt.Errorf("%w: %s refuses: %s", ErrWrongSigner, who, plain(answer.Error.Description))
	}
	key, err := cometencoding.PubKeyFromProto(answer.PubKey)
	if err != nil {
		return fmt.Errorf("%w: %s has a key that cannot be read: %w", ErrWrongSigner, who, err)
	}
	if !bytes.Equal(key.Bytes(), c.Public) {
		return fmt.Errorf("%w: %s has the consensus key 0x%x, and this validator's is 0x%x", ErrWrongSigner, who, key.Bytes(), []byte(c.Public))
	}
	return nil
}

// answers reports whether there is a signer at work. Of one whose machine has gone without a
// word the connection stands until it is asked.
func (c *Client) answers() bool {
	c.mu.Lock()
	now := c.now
	c.mu.Unlock()
	if now == nil {
		return false
	}
	_, err := c.try(now, pingMessage)
	return err == nil
}

var pingMessage = cmtprivval.Message{Sum: &cmtprivval.Message_PingRequest{PingRequest: &cmtprivval.PingRequest{}}}

// try asks one connection, and drops it if it does not answer.
func (c *Client) try(one *connection, m cmtprivval.Message) (cmtprivval.Message, error) {
	c.asking.Lock()
	defer c.asking.Unlock()
	answer, err := one.ask(m, answerWithin)
	if err != nil {
		c.drop(one, err)
	}
	return answer, err
}

// ping keeps the connection, and notices when the signer has gone.
func (c *Client) ping() {
	for c.pause(pingEvery) {
		c.answers()
	}
}

// drop hangs up on a connection, or on the one there is, and says why.
func (c *Client) drop(one *connection, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now == nil || one != nil && c.now != one {
		return
	}
	_ = c.now.Close()
	select {
	case <-c.quit:
	default:
		c.Log.Warn("the validator's signer has gone", "signer", c.now.other, "reason", why)
	}
	c.now, c.refused, c.gone = nil, nil, time.Now()
	c.change()
}

// change wakes those who wait. mu is held.
func (c *Client) change() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// current waits until there is a connection, or the end of ctx. Unless it is patient, a signer
// that cannot be this node's ends it at once.
func (c *Client) current(ctx context.Context, patient bool) (*connection, error) {
	for {
		c.mu.Lock()
		now, refused, changed := c.now, c.refused, c.changed
		c.mu.Unlock()
		if now != nil {
			return now, nil
		}
		if !patient && errors.Is(refused, ErrWrongSigner) && !errors.Is(refused, errStranger) {
			return nil, refused
		}
		select {
		case <-changed:
		case <-c.quit:
			return nil, fmt.Errorf("%w: the node stops", ErrAway)
		case <-ctx.Done():
			if refused != nil {
				return nil, refused
			}
			return nil, fmt.Errorf("%w: none has connected to %s", ErrAway, c.Address())
		}
	}
}

// WaitReady waits until the validator's signer has connected, or the end of ctx. A signer that
// cannot be this node's ends it at once, with ErrWrongSigner.
func (c *Client) WaitReady(ctx context.Context) error {
	_, err := c.current(ctx, false)
	return err
}

// request asks the signer, and asks again when the connection breaks: for what it has signed it
// gives the same signature. While it waits for a signer it keeps nobody from asking: who connects
// is taken once the old connection has been asked in vain. Where nobody answers the error is
// ErrAway, whoever else has come.
func (c *Client) request(m cmtprivval.Message) (one *connection, answer cmtprivval.Message, err error) {
	c.mu.Lock()
	deadline := time.Now().Add(awayWithin)
	if c.now == nil {
		deadline = c.gone.Add(awayWithin)
	}
	c.mu.Unlock()
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	for {
		if one, err = c.current(ctx, true); err != nil {
			if !errors.Is(err, ErrAway) {
				err = fmt.Errorf("%w: %w", ErrAway, err)
			}
			return nil, answer, err
		}
		if answer, err = c.try(one, m); err == nil {
			return one, answer, nil
		}
		if wait, is := errors.AsType[net.Error](err); is && wait.Timeout() { // it hangs, and would again
			return nil, answer, fmt.Errorf("%w: %s does not answer within %s", ErrAway, one.signer(), answerWithin)
		}
	}
}

// sign has the signer sign, and takes nothing but a signature by the validator's key. read is what
// an answer says: what was signed, and the signature, or why there is none.
func (c *Client) sign(question cmtprivval.Message, read func(answer *cmtprivval.Message) (message, signature []byte, refused *cmtprivval.RemoteSignerError)) error {
	one, answer, err := c.request(question)
	if err != nil {
		return err
	}
	message, signature, refused := read(&answer)
	if refused != nil {
		return fmt.Errorf("the signer refuses: %s", plain(refused.Description))
	}
	if !ed25519.Verify(c.Public, message, signature) {
		err = fmt.Errorf("%w: the answer of %s is no signature by this validator's key", ErrAway, one.signer())
		c.drop(one, err) // it has the place of the one with the key
	}
	return err
}

// GetPubKey implements types.PrivValidator.
func (c *Client) GetPubKey() (crypto.PubKey, error) { return cometed25519.PubKey(c.Public), nil }

// SignVote implements types.PrivValidator. It takes nothing but a signature of this very vote,
// with another time at most.
func (c *Client) SignVote(chainID string, vote *cmtproto.Vote) error {
	signed := *vote
	question := cmtprivval.Message{Sum: &cmtprivval.Message_SignVoteRequest{SignVoteRequest: &cmtprivval.SignVoteRequest{Vote: vote, ChainId: chainID}}}
	err := c.sign(question, func(answer *cmtprivval.Message) (message, signature []byte, refused *cmtprivval.RemoteSignerError) {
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
	question := cmtprivval.Message{Sum: &cmtprivval.Message_SignProposalRequest{SignProposalRequest: &cmtprivval.SignProposalRequest{Proposal: proposal, ChainId: chainID}}}
	err := c.sign(question, func(answer *cmtprivval.Message) (message, signature []byte, refused *cmtprivval.RemoteSignerError) {
		a := answer.GetSignedProposalResponse()
		signed.Timestamp, signed.Signature = a.GetProposal().Timestamp, a.GetProposal().Signature
		return types.ProposalSignBytes(chainID, &signed), signed.Signature, a.GetError()
	})
	if err == nil {
		*proposal = signed
	}
	return err
}

// plain is what another program says, without what would upset a terminal, and not endless.
func plain(text string) string {
	const enough = 500
	out := make([]rune, 0, len(text))
	for _, r := range text {
		if r < ' ' || r == 0x7f {
			r = ' '
		}
		if out = append(out, r); len(out) == enough {
			break
		}
	}
	return string(out)
}
