package chainproof

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// chain wraps chaintest.Chain with the methods needed to build chain proofs.
type chain struct{ *chaintest.Chain }

func (c *chain) ValidatorsSince(height int64) (int64, error) {
	return chaindb.ValidatorsSince(c.States, height)
}

func newChain(t *testing.T, r *rand.Rand, height int64) *chain {
	t.Helper()
	return &chain{chaintest.New(t, r, height)}
}

// Several clients concurrently request the first proof after a validator set change.
func TestValidatorChangeProofsCanBeBuiltConcurrently(t *testing.T) {
	c := newChain(t, rand.New(rand.NewPCG(5, 5)), 60)
	for range 20 {
		links, clients := Links(t.TempDir()), sync.WaitGroup{}
		for range 2 {
			clients.Go(func() {
				if _, err := links.Until(c, 58); err != nil {
					t.Error(err)
				}
			})
		}
		clients.Wait()
	}
}

// prove builds the proof for a height, and encodes and decodes it.
func prove(t *testing.T, c *chain, links Links, height int64) (*Proof, []byte) {
	t.Helper()
	p, err := links.Build(c, height, 1000)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	if p, err = c.read(b.Bytes(), height); err != nil {
		t.Fatal(err)
	}
	return p, b.Bytes()
}

// read decodes the proof for the given height from text.
func (c *chain) read(text []byte, height int64) (*Proof, error) {
	p, _, err := Read(func() io.Reader { return bytes.NewReader(text) }, height, chaintest.ID, c.Founders, *c.Genesis.ConsensusParams)
	return p, err
}

// Verifying a proof against the genesis validators must reproduce CometBFT's state, including proposer priorities.
func TestProofReproducesCometBFTState(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := newChain(t, rand.New(rand.NewPCG(seed, 0)), 60)
	links := Links(t.TempDir())
	for height := int64(1); height <= 58; height++ {
		p, text := prove(t, c, links, height)
		got, err := p.Verify(chaintest.ID, c.Founders, *c.Genesis.ConsensusParams)
		if err != nil {
			t.Fatalf("height %d: %v", height, err)
		}
		want := c.After[height]
		got.LastHeightValidatorsChanged, got.LastHeightConsensusParamsChanged = want.LastHeightValidatorsChanged, want.LastHeightConsensusParamsChanged
		if !bytes.Equal(got.Bytes(), want.Bytes()) {
			t.Fatalf("height %d:\ngot  %+v\nwant %+v", height, got, want)
		}
		if other, same := prove(t, c, Links(t.TempDir()), height); !bytes.Equal(same, text) {
			t.Fatalf("height %d: two proofs differ: %d and %d signed blocks", height, len(p.Signed), len(other.Signed))
		}
	}
}

func TestAlteredChainProofIsRejected(t *testing.T) {
	c := newChain(t, rand.New(rand.NewPCG(7, 7)), 40)
	other := newChain(t, rand.New(rand.NewPCG(8, 8)), 40)
	links := Links(t.TempDir())
	for name, change := range map[string]func(p *Proof){
		"another block":       func(p *Proof) { p.Block = c.LoadBlock(20) },
		"another transaction": func(p *Proof) { p.Block.Txs = types.Txs{types.Tx("mine")} },
		"another root":        func(p *Proof) { p.Signed[len(p.Signed)-1].AppHash = []byte("mine") },
		"a link left out":     func(p *Proof) { p.Signed = p.Signed[1:] },
		"an invalid surplus vote": func(p *Proof) {
			votes := p.Signed[len(p.Signed)-1].Commit.Signatures
			votes[len(votes)-1].Signature = make([]byte, 64)
		},
		"a link twice":           func(p *Proof) { p.Signed = append(p.Signed[:1:1], p.Signed...) },
		"other validators after": func(p *Proof) { p.After = other.Founders },
		"another chain's links":  func(p *Proof) { o, _ := prove(t, other, Links(t.TempDir()), 30); p.Signed = o.Signed },
		"a header left out":      func(p *Proof) { p.Headers = append(p.Headers[:3:3], p.Headers[4:]...) },
		"another chain's header": func(p *Proof) { o, _ := prove(t, other, Links(t.TempDir()), 30); p.Headers[5] = o.Headers[5] },
		"no validators":          func(p *Proof) { p.After = nil },
		"another round of votes": func(p *Proof) { p.Headers[0].Commit.Round++ },
		"too few headers":        func(p *Proof) { p.Headers = p.Headers[:5] },
	} {
		p, _ := prove(t, c, links, 30)
		if len(p.Signed) < 3 {
			t.Fatalf("the chain has %d signed blocks", len(p.Signed))
		}
		change(p)
		if _, err := p.Verify(chaintest.ID, c.Founders, *c.Genesis.ConsensusParams); err == nil {
			t.Errorf("%s: it is believed", name)
		} else {
			t.Logf("%s: %v", name, err)
		}
	}
	p, _ := prove(t, c, links, 30)
	if _, err := p.Verify(chaintest.ID, other.Founders, *c.Genesis.ConsensusParams); err == nil {
		t.Error("other founders lead to the same block")
	}
	if _, err := p.Verify("other", c.Founders, *c.Genesis.ConsensusParams); err == nil {
		t.Error("another chain has the same block")
	}
}

// The validator set changes, and later changes back. A proof must include both changes, because they affect proposer
// priorities.
func TestProofCannotOmitValidatorSetChanges(t *testing.T) {
	c := &chain{chaintest.NewPlanned(t, rand.New(rand.NewPCG(9, 9)), 40, map[int64]int64{5: 2500, 10: 1000})}
	p, _ := prove(t, c, Links(t.TempDir()), 35)
	if _, err := p.Verify(chaintest.ID, c.Founders, *c.Genesis.ConsensusParams); err != nil || len(p.Signed) != 3 {
		t.Fatalf("%d signed blocks: %v", len(p.Signed), err)
	}
	p.Signed = p.Signed[2:]
	if state, err := p.Verify(chaintest.ID, c.Founders, *c.Genesis.ConsensusParams); err == nil {
		t.Errorf("it is believed, and leads to %s where %s is right", state.Validators, c.After[35].Validators)
	} else {
		t.Log(err)
	}
}

// pruned is a chain whose first blocks are removed.
type pruned struct {
	*chain
	base int64
}

func (p pruned) Base() int64 { return p.base }

// Links are the signed headers that prove validator set changes. If their files are lost and the blocks are pruned,
// KeepAll restores them from an earlier proof.
func TestValidatorChangesAreRecoveredFromAnEarlierProof(t *testing.T) {
	c := newChain(t, rand.New(rand.NewPCG(7, 7)), 60)
	earlier, _ := prove(t, c, Links(t.TempDir()), 40)
	links := Links(t.TempDir())
	if err := links.KeepAll(earlier); err != nil {
		t.Fatal(err)
	}
	p, err := links.Build(pruned{c, 35}, 55, 1000)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Verify(chaintest.ID, c.Founders, *c.Genesis.ConsensusParams); err != nil {
		t.Error(err)
	}
}

// endless is an infinite stream that counts the bytes read.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	clear(p)
	return len(p), nil
}

// A proof with a false size is rejected before that much memory is allocated.
func TestProofWithFalseSizeIsRejected(t *testing.T) {
	c := newChain(t, rand.New(rand.NewPCG(7, 7)), 40)
	p, text := prove(t, c, Links(t.TempDir()), 30)
	messages := split(t, text)
	block := messages[:1]
	links := messages[1 : 1+len(p.Signed)]
	rest := messages[1+len(p.Signed):]
	padding := bytes.Repeat([]byte{0x0a, 0}, 40<<20) // decodes as empty transactions
	unchanged, err := signedBlock(c, 1)
	for h := int64(1); err == nil && !bytes.Equal(unchanged.ValidatorsHash, unchanged.NextValidatorsHash); h++ {
		unchanged, err = signedBlock(c, h)
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, stream := range map[string][]byte{
		"a block with other transactions":  join([][]byte{append(bytes.Clone(block[0]), padding...)}, links, rest),
		"a block without an end":           binary.AppendUvarint(nil, 100<<20),
		"a block of exabytes":              binary.AppendUvarint(nil, 1<<62),
		"a huge signed block":              join(block, [][]byte{padding}),
		"signed blocks that change nobody": join(block, [][]byte{marshal(t, unchanged)}, links, rest),
		"more headers":                     join(messages, messages[len(messages)-1:]),
		"a header of empty votes":          join(block, links, rest[:1], [][]byte{bytes.Repeat([]byte{0x12, 2, 0x22, 0}, 30<<10)}),
		"a huge header":                    join(block, links, rest[:1], [][]byte{padding}),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := c.read(stream, 30)
		runtime.ReadMemStats(&after)
		used := (after.TotalAlloc - before.TotalAlloc) >> 20
		if t.Logf("%s: %d MiB, %v", name, used, err); err == nil || used > 20 {
			t.Errorf("%s: %d MiB were taken: %v", name, used, err)
		}
	}
	more := &endless{}
	if _, _, err := Read(func() io.Reader { return io.MultiReader(bytes.NewReader(text), more) }, 30, chaintest.ID,
		c.Founders, *c.Genesis.ConsensusParams); err == nil || more.read > 1<<20 {
		t.Errorf("%d bytes were read after the end: %v", more.read, err)
	}
}

// split divides a stream into its messages.
func split(t *testing.T, stream []byte) (messages [][]byte) {
	t.Helper()
	for len(stream) > 0 {
		length, n := binary.Uvarint(stream)
		if n <= 0 || length > uint64(len(stream)-n) {
			t.Fatalf("%d bytes are no message", len(stream))
		}
		messages, stream = append(messages, stream[n:n+int(length)]), stream[n+int(length):]
	}
	return messages
}

// join concatenates messages into a stream, each with a length prefix.
func join(parts ...[][]byte) (stream []byte) {
	for _, message := range slices.Concat(parts...) {
		stream = append(binary.AppendUvarint(stream, uint64(len(message))), message...)
	}
	return stream
}

func marshal(t *testing.T, signed *types.LightBlock) []byte {
	t.Helper()
	message, err := signed.ToProto()
	if err != nil {
		t.Fatal(err)
	}
	text, err := message.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// advance computes proposer priorities over many heights without iterating over each one.
func TestFastForwardedProposerPrioritiesMatchCometBFT(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 3))
	c := newChain(t, r, 1)
	for range 20 {
		set := c.Founders.Copy()
		for _, v := range set.Validators {
			v.VotingPower, v.ProposerPriority = 1+r.Int64N(30), r.Int64N(100)-50
		}
		set = types.NewValidatorSet(set.Validators)
		slow := set.Copy()
		fast := set.Copy()
		heights := r.Int64N(5000)
		for range heights {
			slow.IncrementProposerPriority(1)
		}
		if advance(fast, heights); !reflect.DeepEqual(slow.String(), fast.String()) {
			t.Fatalf("after %d heights:\n%s\n%s", heights, slow, fast)
		}
	}
	far := c.Founders.Copy()
	advance(far, 1<<50)
	uneven := c.Founders.Copy() // a validator set whose proposer order repeats only after months of blocks
	for i, v := range uneven.Validators {
		v.VotingPower = 1_000_000_007 + int64(i)*77_777_777
	}
	uneven = types.NewValidatorSet(uneven.Validators)
	began, slow := time.Now(), uneven.Copy()
	for range 100_000 {
		slow.IncrementProposerPriority(1)
	}
	these := time.Since(began)
	began = time.Now()
	if advance(uneven, 10_000_000); time.Since(began) > 30*these {
		t.Errorf("ten million heights took %s, and %s a hundred thousand of CometBFT's steps", time.Since(began), these)
	}
}
