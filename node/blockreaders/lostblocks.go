package blockreaders

import (
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

func (*Services) NoteLostBlocks(d *datadir.Dir, chain chaindb.Chain) error {
	height, at, err := explorerhost.LastBlock(d.Config.Explorer, d.Home, d.Genesis.Network)
	if err != nil { // an outage of the explorer must not stop a validator
		d.Log.Info("cannot check the explorer's database for blocks that this node has lost", "err", err)
		return nil
	}
	return d.NoteBlock(chain, "the explorer's database", height, at)
}
