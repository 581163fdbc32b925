package backupcheck

import (
	"strings"
	"testing"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/storage/backup"
)

// headers is a chain with one block a minute, of which only the headers can be read.
type headers struct {
	sm.BlockStore
	base, top int64
}

func hashOf(height int64) crypto.Hash { return crypto.Hash{byte(height)} }

func (c headers) Base() int64   { return c.base }
func (c headers) Height() int64 { return c.top }

func (c headers) LoadBlockMeta(height int64) *types.BlockMeta {
	if height < c.base || height > c.top {
		return nil
	}
	hash, parent := hashOf(height), hashOf(height-1)
	return &types.BlockMeta{
		BlockID: types.BlockID{Hash: hash[:]},
		Header:  types.Header{Time: time.Unix(60*height, 0), LastBlockID: types.BlockID{Hash: parent[:]}},
	}
}

func TestNewBackupCannotReplaceAnOldOneIfBlocksWouldBeLost(t *testing.T) {
	full := &backup.Manifest{Base: 1, Height: 100, Hash: hashOf(100)}
	released := &backup.Manifest{Height: 100, Hash: hashOf(100)} // release 0.2.0 did not record Base
	pruned := &backup.Manifest{Height: 100, Hash: hashOf(100), Files: []backup.File{{Path: "data/snapshots/0000000000000000050/manifest.json"}}}
	chain := func(base, top int64) sm.BlockStore { return headers{base: base, top: top} }
	for name, c := range map[string]struct {
		existing *backup.Manifest
		source   Source
		refusal  string
	}{
		"first backup":            {nil, Source{Chain: chain(50, 60)}, ""},
		"unchanged":               {full, Source{Chain: chain(1, 100)}, ""},
		"extended":                {released, Source{Chain: chain(1, 200)}, ""},
		"behind":                  {full, Source{Chain: chain(1, 99)}, "behind"},
		"diverged":                {&backup.Manifest{Height: 100}, Source{Chain: chain(1, 200)}, "diverged"},
		"no common height":        {full, Source{Chain: chain(102, 200), Keep: config.Keep{Blocks: 10}}, "cannot be compared"},
		"adjacent":                {full, Source{Chain: chain(101, 200), Keep: config.Keep{Blocks: 10}}, ""},
		"joined":                  {released, Source{Chain: chain(50, 200)}, "lacks blocks 1 to 49"},
		"pruned by count":         {full, Source{Chain: chain(50, 200), Keep: config.Keep{Blocks: 150}}, ""},
		"joined within the count": {full, Source{Chain: chain(52, 200), Keep: config.Keep{Blocks: 150}}, "storage.keep"},
		"pruned by age":           {full, Source{Chain: chain(50, 200), Keep: config.Keep{Period: 150 * time.Minute}}, ""},
		"joined within the age":   {full, Source{Chain: chain(51, 200), Keep: config.Keep{Period: 150 * time.Minute}}, "storage.keep"},
		"archive unreadable":      {full, Source{Chain: chain(50, 200), Keep: config.Keep{Blocks: 10}, Archive: t.TempDir()}, "mount or repair"},
		"only in the previous generation": {&backup.Manifest{Base: 50, Height: 100, Hash: hashOf(100), Previous: full},
			Source{Chain: chain(50, 200), Keep: config.Keep{Blocks: 10}, Archive: t.TempDir()}, "lacks blocks 1 to 49"},
		"same base":     {pruned, Source{Chain: chain(50, 200), HasSnapshot: true}, ""},
		"joined again":  {pruned, Source{Chain: chain(60, 200), HasSnapshot: true}, "lacks blocks 50 to 59"},
		"snapshot lost": {pruned, Source{Chain: chain(50, 200)}, "lost its snapshots"},
	} {
		err := c.source.MayReplace(c.existing)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
}

func TestBackupOfAnotherNodeOrNetworkIsRejected(t *testing.T) {
	existing := &backup.Manifest{NodeID: "a", NetworkHash: crypto.Hash{1}}
	for _, other := range []*backup.Manifest{{NodeID: "b", NetworkHash: crypto.Hash{1}}, {NodeID: "a", NetworkHash: crypto.Hash{2}}} {
		if SameNode(existing, other) == nil {
			t.Errorf("%+v was accepted", other)
		}
	}
}
