package explorerhost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/tallystick/tallystick/config"
	explorerstore "github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// CheckFiles returns an error if the explorer is enabled and its key file is missing or invalid. It logs a lost
// key file setting.
func CheckFiles(c config.Config, home nodehome.Dir, log *slog.Logger) error {
	api.ReportLostExplorerKeys(c, home, log)
	if c.Explorer.Listen == "" || c.ExplorerKeysFile() == "" {
		return nil
	}
	path := config.In(string(home), c.ExplorerKeysFile())
	if path == config.In(string(home), c.RPC.KeysFile) {
		return nil // package api checks the file
	}
	if _, err := apikey.Load(path, log); err != nil {
		return fmt.Errorf("explorer.keys_file: %w", err)
	}
	return nil
}

// checkDatabaseTimeout limits how long an unreachable database delays CheckDatabaseTLS.
const checkDatabaseTimeout = 5 * time.Second

// CheckDatabaseTLS returns an error if the explorer's PostgreSQL server fails the default checks of TLS. The node
// starts despite that error. Any other failure to connect is only logged, because an outage is not a wrong setting.
func CheckDatabaseTLS(ctx context.Context, c config.Explorer, log *slog.Logger) error {
	if c.Listen == "" || !config.IsPostgresURL(c.Database) {
		return nil
	}
	if config.CheckDatabase("", c.Database) != nil {
		return nil // it is an unsafe setting, and a connection error could show the password
	}
	ctx, cancel := awake.WithTimeout(ctx, checkDatabaseTimeout)
	defer cancel()
	err := explorerstore.CheckDefaultTLS(ctx, c.Database)
	if errors.Is(err, explorerstore.ErrUnverifiedServer) {
		return fmt.Errorf("explorer.database is unusable, so the node starts without the explorer: %w", err)
	}
	if err != nil {
		log.Warn("cannot check whether the server of explorer.database has TLS with a trusted certificate", "err", err)
	}
	return nil
}
