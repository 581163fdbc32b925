package audit

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// Archives is a Source that reads several archives. Blocks in more than one archive must match.
type Archives []*archive.Archive

// part is one file of an archive.
type part struct {
	of *archive.Archive
	archive.Range
}

// The `containing` method returns every archive range that contains the block at height.
func (s Archives) containing(height ledger.Height) (parts []part) {
	for _, a := range s {
		if r, found := a.Containing(height); found {
			parts = append(parts, part{a, r})
		}
	}
	return parts
}

// Blocks implements Source.
func (s Archives) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	for next := from; next <= to; {
		parts, last := s.containing(next), to
		if len(parts) == 0 {
			return fmt.Errorf("no archive has block %d: add an archive that contains it", next)
		}
		for _, p := range parts {
			last = min(last, p.Last)
		}
		hashes := map[ledger.Height]crypto.Hash{}
		for i, p := range parts {
			err := p.blocks(ctx, next, last, func(b *archive.Block) error {
				if i == 0 { // the other archives are compared with this one
					hashes[ledger.Height(b.Height)] = crypto.Hash(b.Hash())
					if b.ClaimedID.IsZero() { // the next block may be in another archive
						b.ClaimedID = archive.ClaimedID(s, ledger.Height(b.Height))
					}
					return use(b)
				}
				if hashes[ledger.Height(b.Height)] != crypto.Hash(b.Hash()) {
					return differs(b.Height, Record, "the block differs between %s and %s", p.of.Dir, parts[0].of.Dir)
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		next = last + 1
	}
	return nil
}

// The `blocks` method verifies the range's whole file, and then reads the blocks between heights `from` and `to`.
func (p part) blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	for b, err := range archive.Walk([]*archive.Archive{p.of}, from) {
		if err != nil {
			return err
		}
		height := ledger.Height(b.Height)
		switch {
		case height == p.Last && (crypto.Hash(b.Hash()) != p.Block || b.Time.Unix() != int64(p.Time)):
			err = differs(b.Height, Record, "the manifest of %s has a different hash or time for the block", p.of.Dir)
		case height > to:
			err = ctx.Err()
		default:
			err = use(b.Block)
		}
		if err != nil || height == p.Last {
			return err
		}
	}
	return nil
}

// Compare implements Source. An archive contains only blocks.
func (Archives) Compare(*Outcome) error { return nil }

// Finish implements Source.
func (Archives) Finish(context.Context) error { return nil }
