package sweep

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/peers/headers"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// Newcomer is a real node that requests data from the member.
type Newcomer interface {
	// StartSyncing starts the node without blocks or peers, and returns its peer address.
	StartSyncing() string
	// StartBackfilling is like StartSyncing, for a node that has joined and lacks the headers below a height.
	StartBackfilling(below int64) string
	// Join makes the node join from the given peer and an honest one, and waits until it has executed a further block.
	Join(ctx context.Context, peer string) error
	// Stop stops the node, and returns an error if it has been harmed.
	Stop() error
	// CatchUp runs the stopped node with an honest peer until it has the missing blocks and headers, and then calls Stop.
	CatchUp(ctx context.Context) error
}

// requestTimeout is how long a case waits for its request, before it is repeated with a restarted node.
const requestTimeout = 5 * time.Second

func newcomerSubjects() []*subject {
	syncing := func(name string) subject {
		return subject{name: name, route: Syncing, channel: syncChannel, answers: true}
	}
	return []*subject{
		scripted[bcproto.BlockResponse](syncing("synced-block"), func(d *delivery) error {
			return d.serveBlocks(func(height int64) any {
				response := d.blockResponse(height)
				response.Block.LastCommit.Signatures[d.own] = d.ownSignature(time.Now()) // the node stores this commit if it is valid
				return changed(d, response)
			})
		}),
		scripted[bcproto.NoBlockResponse](syncing("synced-no-block"), func(d *delivery) error {
			return d.serveBlocks(func(height int64) any { return changed(d, &bcproto.NoBlockResponse{Height: height}) })
		}),
		scripted[bcproto.StatusResponse](syncing("synced-status"), func(d *delivery) error {
			return d.serveBlocks(func(int64) any { return changed(d, d.status()) })
		}),
		scripted[headers.Message](subject{name: "old-headers", route: Backfilling, channel: headersChannel, answers: true}, (*delivery).serveHeader),
		scripted[ssproto.SnapshotsResponse](subject{name: "offer", route: Joining, channel: snapshotChannel}, func(d *delivery) error {
			return d.serveSnapshot(changed(d, offerOf(d.manifest())), func(*ssproto.ChunkResponse) {})
		}),
		scripted[snapshot.Manifest](subject{name: "manifest", route: Joining, channel: snapshotChannel}, func(d *delivery) error {
			return d.serveSnapshot(offerOf(changed(d, d.manifest())), func(*ssproto.ChunkResponse) {})
		}),
		scripted[ssproto.ChunkResponse](subject{name: "chunk", route: Joining, channel: chunkChannel, answers: true}, func(d *delivery) error {
			return d.serveSnapshot(offerOf(d.manifest()), func(c *ssproto.ChunkResponse) { changed(d, c) })
		}),
		scripted[snapshotProof](subject{name: "snapshot-proof", route: Joining, channel: chunkChannel, answers: true}, (*delivery).serveProof),
	}
}

func (m *Member) toNewcomer(ctx context.Context, all []*delivery, _ func() error) error {
	switch all[0].Route() {
	case Syncing:
		address := m.Newcomer.StartSyncing()
		var missed error
		for _, d := range all {
			if d.err = missed; missed != nil {
				continue
			}
			if d.err = d.open(address); d.err == nil {
				d.err = d.run()
			}
			d.close()
			missed = d.err
		}
	case Backfilling:
		address := m.Newcomer.StartBackfilling(m.contested + 1)
		for _, d := range all {
			if err := d.open(address); err != nil {
				return err
			}
		}
		runTogether(all)
	default:
		all[0].err = all[0].run()
	}
	if err := m.Newcomer.Stop(); err != nil || all[0].Route() == Joining {
		return err
	}
	return m.Newcomer.CatchUp(ctx)
}

// serveBlocks serves true blocks, and the case in place of the first block whose last commit the node has yet to verify.
func (d *delivery) serveBlocks(response func(height int64) any) error {
	ctx, cancel := context.WithTimeoutCause(d.ctx, requestTimeout, errMissed)
	defer cancel()
	target := max(d.contested+1, d.reported+2)
	if target >= d.state.LastBlockHeight {
		return errMissed
	}
	d.send(syncChannel, &bcproto.StatusResponse{Base: 1, Height: target + 3})
	for served := false; ; {
		request, err := receiveSync(ctx, d.links[0], (*bcproto.Message).GetBlockRequest)
		switch {
		case err != nil && !served:
			return err
		case err != nil || served && request.Height > target+1:
			time.Sleep(retryDelay) // the next case is otherwise often prepared for an outdated height
			return nil
		case request.Height == target:
			d.send(syncChannel, response(target))
			served = true
		case request.Height < target || served:
			d.send(syncChannel, d.blockResponse(request.Height))
		default:
			return errMissed
		}
	}
}

func (d *delivery) serveHeader() error {
	ctx, cancel := context.WithTimeoutCause(d.ctx, requestTimeout, errMissed)
	defer cancel()
	data, err := d.links[0].receive(ctx, headersChannel)
	var m headers.Message
	if err := errors.Join(err, proto.Unmarshal(data, &m)); err != nil {
		return err
	}
	d.answered.Store(true)
	below := m.Below
	m.Answer, m.Headers = true, append(m.Headers, d.signedHeader(below-1))
	d.send(headersChannel, changed(d, &m))
	d.send(headersChannel, &headers.Message{Below: below, Answer: true}) // ends the request if the case was ignored
	return nil
}

func (d *delivery) manifest() *snapshot.Manifest {
	return must(snapshot.ParseManifest(d.Snapshot.Text))
}

func offerOf(m *snapshot.Manifest) *ssproto.SnapshotsResponse {
	hash := sha256.Sum256(marshal(m))
	return &ssproto.SnapshotsResponse{Height: uint64(m.Height), Format: snapshot.Format, Chunks: uint32(m.Chunks()), Hash: hash[:], Metadata: marshal(m)}
}

// serveSnapshot offers a snapshot to a node that joins, and passes each chunk through `edit`.
func (d *delivery) serveSnapshot(offer *ssproto.SnapshotsResponse, edit func(*ssproto.ChunkResponse)) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	key, offered := d.NodeKeys[1], false
	serve := func(l *link, _ byte, data []byte) bool {
		var m ssproto.Message
		_ = m.Unmarshal(data) // the node is honest
		if q := m.GetChunkRequest(); q != nil {
			chunk := &ssproto.ChunkResponse{
				Height: q.Height,
				Format: q.Format,
				Index:  q.Index,
				Chunk:  must(d.Snapshot.Chunk(int(q.Index) % d.Snapshot.Chunks())),
			}
			edit(chunk)
			l.send(chunkChannel, chunk)
			// This ends the request if the case was ignored.
			l.send(chunkChannel, &ssproto.ChunkResponse{Height: q.Height, Format: q.Format, Index: q.Index, Missing: true})
			d.answered.Store(true)
		} else if !offered {
			l.send(snapshotChannel, offer)
			offered = true
			d.answered.Store(!d.subject.answers && !d.IsControl())
		}
		return true
	}
	go func() {
		if raw, err := listener.Accept(); err == nil {
			listener.Close()
			_, _ = newLink(raw, key, d.nodeInfo(key, allChannels), serve) // the node closes it; a failure repeats the case
		}
	}()
	if err := d.Newcomer.Join(d.ctx, fmt.Sprint(p2p.PubKeyToID(key.PubKey()), "@", listener.Addr())); err != nil || d.answered.Load() {
		return err
	}
	return errMissed
}

// serveProof passes a changed proof to the verifier that a joining node uses. A join takes seconds, so only the proofs
// that pass are also served to a node.
func (d *delivery) serveProof() (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("verifying the proof panicked: %v", r)
		}
	}()
	read := func(data []byte) (*chainproof.Proof, error) {
		p, _, err := chainproof.Read(func() io.Reader { return bytes.NewReader(data) },
			int64(d.Snapshot.Height), d.Genesis.ChainID, d.founders.Copy(), *d.Genesis.ConsensusParams)
		return p, err
	}
	valid := must(io.ReadAll(d.Snapshot.Proof()))
	data := marshal(changed(d, mirrorProof(must(read(valid)))))
	if _, err := read(data); err != nil && d.IsControl() {
		return err
	} else if err != nil || slices.Equal(data, valid) && !d.IsControl() {
		d.Filtered++
		return nil
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	must(must(w.Write(data)), w.Close())
	manifest := d.manifest()
	manifest.ProofChunks[0] = sha256.Sum256(data)
	return d.serveSnapshot(offerOf(manifest), func(c *ssproto.ChunkResponse) {
		if c.Index == 0 {
			c.Chunk = packed.Bytes()
		}
	})
}

func mirrorProof(p *chainproof.Proof) *snapshotProof {
	out := &snapshotProof{Block: must(p.Block.ToProto()), After: must(p.After.ToProto())}
	for _, signed := range p.Signed {
		out.Signed = append(out.Signed, must(signed.ToProto()))
	}
	for _, header := range p.Headers {
		out.Headers = append(out.Headers, header.ToProto())
	}
	return out
}
