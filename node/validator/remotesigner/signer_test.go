package remotesigner

import (
	"bytes"
	"context"
	"crypto"
	stded25519 "crypto/ed25519"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

const chainID = "test"

// patience is the timeout for waits in tests. Only a failing test reaches it.
const patience = time.Minute

// soon returns a context with the standard test timeout.
func soon(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// block returns a dummy block ID derived from n.
func block(n byte) cmtproto.BlockID {
	hash := bytes.Repeat([]byte{n}, 32)
	return cmtproto.BlockID{Hash: hash, PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: hash}}
}

func vote(kind cmtproto.SignedMsgType, height int64, round int32, n byte, second int64) *cmtproto.Vote {
	return &cmtproto.Vote{
		Type:             kind,
		Height:           height,
		Round:            round,
		BlockID:          block(n),
		Timestamp:        time.Unix(second, 0).UTC(),
		ValidatorAddress: make([]byte, 20),
	}
}

func proposal(height int64, round int32, n byte, second int64) *cmtproto.Proposal {
	return &cmtproto.Proposal{Type: cmtproto.ProposalType, Height: height, Round: round, PolRound: -1, BlockID: block(n), Timestamp: time.Unix(second, 0).UTC()}
}

// newKey generates a consensus key.
func newKey() stded25519.PrivateKey { return stded25519.PrivateKey(ed25519.GenPrivKey()) }

// open returns a Keeper with the last-sign state in file, as after a restart.
func open(t testing.TB, key crypto.Signer, file string) *Keeper {
	t.Helper()
	last, err := readRecord(file)
	if err != nil {
		t.Fatal(err)
	}
	k, err := NewKeeper(key, file, last)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func newKeeper(t testing.TB) (*Keeper, string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "record.json")
	if err := nodehome.WriteCometJSON(file, privval.FilePVLastSignState{}); err != nil {
		t.Fatal(err)
	}
	return open(t, newKey(), file), file
}

// A key signs at most once per height, round and step, in ascending order, even across restarts.
func TestKeeperNeverDoubleSigns(t *testing.T) {
	const prevote, precommit = cmtproto.PrevoteType, cmtproto.PrecommitType
	k, file := newKeeper(t)
	first := vote(prevote, 5, 1, 1, 10)
	if err := k.SignVote(chainID, first); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		later := vote(prevote, 5, 1, 1, 20)
		if err := k.SignVote(chainID, later); err != nil || !bytes.Equal(later.Signature, first.Signature) || !later.Timestamp.Equal(first.Timestamp) {
			t.Errorf("the same vote a while later: %v, %v", later, err)
		}
		for name, v := range map[string]*cmtproto.Vote{
			"another block": vote(prevote, 5, 1, 2, 10), "no block": {Type: prevote, Height: 5, Round: 1, Timestamp: time.Unix(10, 0).UTC()},
			"a lower round": vote(precommit, 5, 0, 1, 10), "a lower height": vote(precommit, 4, 9, 1, 10),
			"no vote": nil, "no type": vote(0, 9, 0, 1, 10), "a proposal": vote(cmtproto.ProposalType, 9, 0, 1, 10),
			"height 0": vote(prevote, 0, 0, 1, 10), "round -1": vote(prevote, 9, -1, 1, 10),
			"half a block": {Type: prevote, Height: 9, BlockID: cmtproto.BlockID{Hash: []byte{1}}},
			"an extension": {Type: precommit, Height: 9, BlockID: block(1), Extension: []byte{1}},
		} {
			if err := k.SignVote(chainID, v); err == nil {
				t.Errorf("%s is signed", name)
			}
		}
		if err := k.SignVote("another", vote(prevote, 5, 1, 1, 10)); err == nil {
			t.Error("the same vote of another network is signed")
		}
		for name, p := range map[string]*cmtproto.Proposal{"an earlier step": proposal(5, 1, 1, 10), "none": nil} {
			if err := k.SignProposal(chainID, p); err == nil {
				t.Errorf("proposal: %s is signed", name)
			}
		}
		k = open(t, k.key, file)
	}
	p := proposal(6, 0, 1, 10)
	if err := k.SignProposal(chainID, p); err != nil {
		t.Fatal(err)
	}
	again := proposal(6, 0, 1, 11)
	if err := k.SignProposal(chainID, again); err != nil || !bytes.Equal(again.Signature, p.Signature) || !again.Timestamp.Equal(p.Timestamp) {
		t.Errorf("the same proposal a while later: %v, %v", again, err)
	}
	if err := k.SignProposal(chainID, proposal(6, 0, 2, 10)); err == nil {
		t.Error("a second proposal is signed")
	}
	if err := k.Forbid(8); err != nil {
		t.Fatal(err)
	}
	k = open(t, k.key, file)
	if err := k.SignVote(chainID, vote(precommit, 8, 1000, 1, 10)); err == nil {
		t.Error("it signs at a height that is forbidden")
	}
	if err := k.SignVote(chainID, vote(prevote, 9, 0, 1, 10)); err != nil {
		t.Error(err)
	}
}

// If the last-sign state cannot be saved, neither that signature nor any later one is released.
func TestKeeperStopsSigningIfItsStateCannotBeSaved(t *testing.T) {
	k, file := newKeeper(t)
	if err := errors.Join(os.RemoveAll(file), os.Mkdir(file, 0o700)); err != nil { // a directory at this path makes saving fail
		t.Fatal(err)
	}
	v := vote(cmtproto.PrevoteType, 1, 0, 1, 10)
	if err := k.SignVote(chainID, v); err == nil || v.Signature != nil {
		t.Fatalf("it signs without a record: %v", err)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if err := k.SignVote(chainID, v); err == nil || v.Signature != nil || k.Failed() == nil {
		t.Fatalf("it goes on: %v", err)
	}
}

// nodeEnd is the node's side of a signer connection.
type nodeEnd struct {
	key    ed25519.PrivKey
	client *Client
	log    bytes.Buffer // not synchronized: read it only after closing the client
}

func newNode(t *testing.T, public stded25519.PublicKey, id p2p.ID) *nodeEnd {
	t.Helper()
	return newNodeOf(t, chainID, public, id)
}

func newNodeOf(t *testing.T, chain string, public stded25519.PublicKey, id p2p.ID) *nodeEnd {
	t.Helper()
	e := &nodeEnd{key: ed25519.GenPrivKey()}
	var err error
	e.client, err = Listen(ClientOptions{
		Listen: "127.0.0.1:0", NodeKey: e.key, ChainID: chain, Public: public, Signer: id,
		Log: slog.New(slog.NewTextHandler(io.MultiWriter(t.Output(), &e.log), nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.client.Close() })
	return e
}

func (e *nodeEnd) addressed() Node {
	return Node{p2p.PubKeyToID(e.key.PubKey()), e.client.Address()}
}

// serve runs a signer in the background. Calling stop shuts it down and returns the error from Run.
func serve(t *testing.T, k *Keeper, key ed25519.PrivKey, chain string, nodes ...Node) (stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{Keeper: k, Key: key, ChainID: chain, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, nodes) }()
	stop = func() error {
		cancel()
		err := <-ended
		ended <- err
		return err
	}
	t.Cleanup(func() { _ = stop() })
	return stop
}

// The signer signs a node's votes and proposals across restarts, and refuses a conflicting vote.
func TestRemoteSignerSignsAcrossRestarts(t *testing.T) {
	t.Parallel()
	k, file := newKeeper(t)
	e := newNode(t, k.Public(), "")
	for height := int64(1); height <= 5; height++ {
		stop := serve(t, k, ed25519.GenPrivKey(), chainID, e.addressed())
		p, v := proposal(height, 0, 1, 10), vote(cmtproto.PrevoteType, height, 0, 1, 10)
		if err := e.client.SignProposal(chainID, p); err != nil {
			t.Fatal(err)
		}
		if err := e.client.SignVote(chainID, v); err != nil {
			t.Fatal(err)
		}
		if !stded25519.Verify(k.Public(), types.VoteSignBytes(chainID, v), v.Signature) {
			t.Error("the signature is not of the vote")
		}
		if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, height, 0, 2, 10)); err == nil ||
			!strings.Contains(err.Error(), "already signed a different") {
			t.Errorf("a second vote: %v", err)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		k = open(t, k.key, file)
	}
}

// The node rejects a signer with the wrong consensus key, network or signer ID. The error names the mismatch.
func TestNodeRejectsASignerWithTheWrongKeyNetworkOrID(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	other, _ := newKeeper(t)
	key := ed25519.GenPrivKey()
	id := p2p.PubKeyToID(key.PubKey())
	for name, test := range map[string]struct {
		keeper *Keeper
		key    ed25519.PrivKey
		chain  string
		want   string
	}{
		"another key":     {other, key, chainID, "has the consensus key 0x"},
		"another chain":   {k, key, "elsewhere", `signs for the network "elsewhere", but the node's network is "test"`},
		"no chain":        {k, key, "", "without --network"},
		"another program": {k, ed25519.GenPrivKey(), chainID, "as Horcrux's does, leave signer.id empty"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newNode(t, k.Public(), id)
			serve(t, test.keeper, test.key, test.chain, e.addressed())
			var err error
			for began := time.Now(); !errors.Is(err, ErrWrongSigner) && time.Since(began) < patience; time.Sleep(time.Millisecond) {
				ctx, cancel := context.WithCancel(t.Context())
				cancel() // makes WaitReady return at once instead of waiting for a valid signer
				err = e.client.WaitReady(ctx)
			}
			if !errors.Is(err, ErrWrongSigner) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v; want %q", err, test.want)
			}
			if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); !errors.Is(err, ErrUnreachable) {
				t.Errorf("the vote does not wait for the right signer: %v", err)
			}
		})
	}
}

// A signer rejects an unknown node, even at a configured address.
func TestSignerRejectsAnUnknownNode(t *testing.T) {
	k, _ := newKeeper(t)
	e := newNode(t, k.Public(), "")
	n := e.addressed()
	n.ID = p2p.PubKeyToID(ed25519.GenPrivKey().PubKey())
	s := &Server{Keeper: k, Key: ed25519.GenPrivKey(), ChainID: chainID}
	if _, err := s.dial(t.Context(), n); err == nil || !strings.Contains(err.Error(), "but this signer expects") {
		t.Errorf("it connects: %v", err)
	}
}

// If two nodes use the same signer, it serves one and returns an error to the other.
func TestSignerServesOneNodeAtATime(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	first, second := newNode(t, k.Public(), ""), newNode(t, k.Public(), "")
	serve(t, k, ed25519.GenPrivKey(), chainID, first.addressed(), second.addressed())
	served, refused := first, second
	if err := served.client.WaitReady(soon(t)); err != nil {
		served, refused = second, first
		if err := served.client.WaitReady(soon(t)); err != nil {
			t.Fatal(err)
		}
	}
	err := refused.client.WaitReady(soon(t))
	if want := string(served.addressed().ID); !errors.Is(err, ErrWrongSigner) || !strings.Contains(err.Error(), "serves the node "+want) {
		t.Errorf("%v; want the ID %s", err, want)
	}
	if err := served.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); err != nil {
		t.Error(err)
	}
	if err := refused.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 2, 1)); err == nil {
		t.Error("both are served")
	}
	if err := served.client.Close(); err != nil { // the signer then serves the other node
		t.Error(err)
	}
	for began := time.Now(); refused.client.WaitReady(soon(t)) != nil; time.Sleep(time.Millisecond) {
		if time.Since(began) > patience {
			t.Fatal("the other node is never served")
		}
	}
}

// If two signers connect simultaneously, one becomes active and the other a standby.
func TestSecondConcurrentSignerBecomesAStandby(t *testing.T) {
	k, _ := newKeeper(t)
	e := newNode(t, k.Public(), "")
	s := &Server{Keeper: k, Key: ed25519.GenPrivKey(), ChainID: chainID, Log: slog.New(slog.DiscardHandler)}
	var both [2]*connection
	var key cmtprivval.Message
	for i := range both {
		var err error
		if both[i], err = s.dial(t.Context(), e.addressed()); err != nil {
			t.Fatal(err)
		}
		defer both[i].Close()
		question, err := both[i].receive(patience)
		if err != nil || question.GetPubKeyRequest() == nil {
			t.Fatalf("%v, %v", question, err)
		}
		key, _ = s.answer(both[0], question)
	}
	next := make(chan error, len(both))
	for _, one := range both {
		if err := one.send(key, patience); err != nil {
			t.Fatal(err)
		}
		go func() {
			_, err := one.receive(patience)
			next <- err
			for err == nil && one.send(key, patience) == nil { // any response satisfies a ping
				_, err = one.receive(patience)
			}
		}()
	}
	if err := errors.Join(<-next, <-next, e.client.Close()); err != nil {
		t.Fatal(err)
	}
	if log := e.log.String(); strings.Count(log, "remote signer connected") != 1 || strings.Count(log, "is on standby") != 1 {
		t.Errorf("want one active signer and one standby:\n%s", log)
	}
}

// A signer that claims the validator's key but signs with another is replaced by the right signer.
func TestSignerWithInvalidSignaturesIsReplaced(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	e := newNode(t, k.Public(), "")
	liar := &Server{Keeper: &Keeper{public: k.Public()}, Key: ed25519.GenPrivKey(), ChainID: chainID, Log: slog.New(slog.DiscardHandler)}
	one, err := liar.dial(t.Context(), e.addressed())
	if err != nil {
		t.Fatal(err)
	}
	defer one.Close()
	go func() {
		for {
			question, err := one.receive(patience)
			if err != nil {
				return
			}
			answer := cmtprivval.Message{Sum: &cmtprivval.Message_SignedVoteResponse{
				SignedVoteResponse: &cmtprivval.SignedVoteResponse{Vote: cmtproto.Vote{Signature: make([]byte, stded25519.SignatureSize)}},
			}}
			if question.GetSignVoteRequest() == nil {
				answer, _ = liar.answer(one, question)
			}
			if one.send(answer, patience) != nil {
				return
			}
		}
	}()
	if err := e.client.WaitReady(soon(t)); err != nil {
		t.Fatal(err)
	}
	if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); !errors.Is(err, ErrUnreachable) ||
		!strings.Contains(err.Error(), "invalid signature") {
		t.Errorf("a wrong signature: %v", err)
	}
	serve(t, k, ed25519.GenPrivKey(), chainID, e.addressed())
	if err := e.client.WaitReady(soon(t)); err != nil {
		t.Fatal(err)
	}
	if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); err != nil {
		t.Error(err)
	}
}

// If the signer hangs, the vote fails with ErrUnreachable. Signing works again after the signer reconnects.
func TestVoteFailsWhileTheRemoteSignerHangsAndSucceedsAfterItRecovers(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	hanging := &stuckKey{key: k.key, stuck: make(chan struct{})}
	k.key = hanging
	e := newNode(t, k.Public(), "")
	stop := serve(t, k, ed25519.GenPrivKey(), chainID, e.addressed())
	if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); !errors.Is(err, ErrUnreachable) ||
		!strings.Contains(err.Error(), "did not respond") {
		t.Errorf("a signer that hangs: %v", err)
	}
	close(hanging.stuck)
	if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); err != nil {
		t.Error(err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// stuckKey is a key whose Sign method blocks until the stuck channel is closed.
type stuckKey struct {
	key   crypto.Signer
	stuck chan struct{}
}

func (k *stuckKey) Public() crypto.PublicKey { return k.key.Public() }
func (k *stuckKey) Sign(random io.Reader, message []byte, o crypto.SignerOpts) ([]byte, error) {
	<-k.stuck
	return k.key.Sign(random, message, o)
}

// goneKey is a key in an unavailable HSM.
type goneKey struct{ crypto.Signer }

func (goneKey) Sign(io.Reader, []byte, crypto.SignerOpts) ([]byte, error) {
	return nil, errors.New("the module is gone")
}

func TestSignerExitsIfItsHSMIsUnavailable(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	k.key = goneKey{k.key}
	e := newNode(t, k.Public(), "")
	ended := make(chan error)
	s := &Server{Keeper: k, Key: ed25519.GenPrivKey(), ChainID: chainID, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	go func() { ended <- s.Run(t.Context(), []Node{e.addressed()}) }()
	if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)); !errors.Is(err, ErrUnreachable) {
		t.Errorf("the node is told: %v", err)
	}
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "the module is gone") {
		t.Errorf("it ends with %v", err)
	}
}

// A signer without a configured network can sign a member card. It refuses a vote that is submitted as a card.
func TestSignerSignsAMemberCardButRefusesAVoteDisguisedAsOne(t *testing.T) {
	k, _ := newKeeper(t)
	e := newNodeOf(t, CardChain, k.Public(), "")
	serve(t, k, ed25519.GenPrivKey(), "", e.addressed())
	message := []byte("tallystick/card and what it says")
	signature, err := e.client.CardKey().Sign(nil, message, crypto.Hash(0))
	if err != nil || !stded25519.Verify(k.Public(), message, signature) {
		t.Errorf("%x, %v", signature, err)
	}
	if _, err := e.client.CardKey().Sign(nil, types.VoteSignBytes(chainID, vote(cmtproto.PrevoteType, 1, 0, 1, 1)), crypto.Hash(0)); err == nil {
		t.Error("a vote is signed as a card")
	}
	if k.Last() != 0 {
		t.Error("a card counts as a vote")
	}
}

// CometBFT's signer works with our node, and CometBFT's node with our signer.
func TestSignerProtocolInteroperatesWithCometBFT(t *testing.T) {
	t.Parallel()
	quiet := cometlog.NewNopLogger()
	t.Run("its signer", func(t *testing.T) {
		dir := t.TempDir()
		file := privval.GenFilePV(filepath.Join(dir, "key"), filepath.Join(dir, "state"))
		file.Save()
		e := newNode(t, file.Key.PubKey.Bytes(), "")
		dial := privval.DialTCPFn(e.client.Address(), time.Second, ed25519.GenPrivKey())
		s := privval.NewSignerServer(privval.NewSignerDialerEndpoint(quiet, dial), chainID, file)
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = s.Stop() }()
		signsAll(t, e.client, file.Key.PubKey.Bytes())
	})
	t.Run("its node", func(t *testing.T) {
		k, _ := newKeeper(t)
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		key := ed25519.GenPrivKey()
		endpoint := privval.NewSignerListenerEndpoint(quiet, privval.NewTCPListener(listener, key))
		client, err := privval.NewSignerClient(endpoint, chainID)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = endpoint.Stop() }()
		serve(t, k, ed25519.GenPrivKey(), chainID, Node{p2p.PubKeyToID(key.PubKey()), listener.Addr().String()})
		if err := client.WaitForConnection(patience); err != nil {
			t.Fatal(err)
		}
		if public, err := client.GetPubKey(); err != nil || !bytes.Equal(public.Bytes(), k.Public()) {
			t.Errorf("%v, %v", public, err)
		}
		signsAll(t, client, k.Public())
	})
}

// signsAll requests a signature for each kind of message.
func signsAll(t *testing.T, by types.PrivValidator, public []byte) {
	t.Helper()
	p := proposal(1, 0, 1, 1)
	if err := by.SignProposal(chainID, p); err != nil || !stded25519.Verify(public, types.ProposalSignBytes(chainID, p), p.Signature) {
		t.Errorf("a proposal: %v", err)
	}
	for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
		v := vote(kind, 1, 0, 1, 1)
		if err := by.SignVote(chainID, v); err != nil || !stded25519.Verify(public, types.VoteSignBytes(chainID, v), v.Signature) {
			t.Errorf("a vote: %v", err)
		}
		if err := by.SignVote(chainID, vote(kind, 1, 0, 2, 1)); err == nil {
			t.Error("a second vote is signed")
		}
	}
}

// BenchmarkVote compares signing by a remote signer on the same machine with signing by a local key.
func BenchmarkVote(b *testing.B) {
	votes := func(b *testing.B, by types.PrivValidator) {
		for height := int64(1); b.Loop(); height++ {
			if err := by.SignVote(chainID, vote(cmtproto.PrevoteType, height, 0, 1, 1)); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.Run("node", func(b *testing.B) {
		dir := b.TempDir()
		votes(b, privval.GenFilePV(filepath.Join(dir, "key"), filepath.Join(dir, "state")))
	})
	b.Run("signer", func(b *testing.B) {
		k, _ := newKeeper(b)
		node := ed25519.GenPrivKey()
		discard := slog.New(slog.DiscardHandler)
		client, err := Listen(ClientOptions{Listen: "127.0.0.1:0", NodeKey: node, ChainID: chainID, Public: k.Public(), Log: discard})
		if err != nil {
			b.Fatal(err)
		}
		defer client.Close()
		s := &Server{Keeper: k, Key: ed25519.GenPrivKey(), ChainID: chainID, Log: discard}
		go func() { _ = s.Run(b.Context(), []Node{{p2p.PubKeyToID(node.PubKey()), client.Address()}}) }()
		if err := client.WaitReady(soon(b)); err != nil {
			b.Fatal(err)
		}
		votes(b, client)
	})
}
