package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
)

// LastBlock returns the height and the time of a network's last block in a database, or zeros if it has none. It does
// not migrate the schema, and reads only columns that every version has.
func LastBlock(ctx context.Context, where string, network *ledger.Network) (ledger.Height, ledger.UnixTime, error) {
	const query = "SELECT blocks.height, time_ms FROM progress JOIN blocks ON blocks.height = progress.height " +
		"WHERE progress.id = 1 AND network_id = ? AND chain_id = ?"
	var height, timeMs int64
	s := new(Store)
	err := s.connect(ctx, where)
	if err == nil {
		defer s.steps.Close() // unused
		err = s.QueryRow(ctx, query, network.ID, int64(network.ChainID)).Scan(&height, &timeMs)
	}
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	if err := errors.Join(err, s.Close()); err != nil {
		return 0, 0, fmt.Errorf("explorer database %s: %w", s.name, err)
	}
	return ledger.Height(height), ledger.UnixTime(timeMs / 1000), nil
}
