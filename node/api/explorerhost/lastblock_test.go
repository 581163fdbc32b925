package explorerhost

import (
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/localpath"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestLastBlockDoesNotOpenARejectedDatabase(t *testing.T) {
	c := config.Explorer{Listen: "127.0.0.1:0", Database: "postgres://u:p@127.0.0.1:geheim@x/db"} // the invalid port prevents any connection
	_, _, err := LastBlock(c, nodehome.Dir(t.TempDir()), new(ledger.Network))
	if _, rejected := errors.AsType[*localpath.Error](err); !rejected || strings.Contains(err.Error(), "geheim") {
		t.Error(err)
	}
}
