package explorerhost

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/tallystick/tallystick/config"
	explorerstore "github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// lastBlockTimeout limits how long an unreachable database delays the start of a node.
const lastBlockTimeout = 5 * time.Second

// LastBlock returns the height and the time of the last block in the explorer's database. It returns zeros if the
// explorer is disabled or has no database yet.
func LastBlock(c config.Explorer, home nodehome.Dir, network *ledger.Network) (ledger.Height, ledger.UnixTime, error) {
	if err := config.CheckDatabase(string(home), c.Database); err != nil && c.Listen != "" {
		return 0, 0, fmt.Errorf("explorer.database %w", err) // a connection error could show the password
	}
	database := databaseOf(c, home)
	_, err := os.Stat(database)
	if exists := err == nil || strings.Contains(database, "://"); c.Listen == "" || !exists {
		return 0, 0, nil
	}
	ctx, cancel := awake.WithTimeout(context.Background(), lastBlockTimeout)
	defer cancel()
	return explorerstore.LastBlock(ctx, database, network)
}
