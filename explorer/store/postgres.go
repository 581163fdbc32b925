package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// connectTimeout limits a connection attempt, unless the URL has connect_timeout.
const connectTimeout = 10 * time.Second

// The explorer and PostgreSQL each drop a connection if the other host has been silent for this long. The
// operating system's defaults are two hours for an idle connection, and a quarter of an hour for unacknowledged
// data.
const (
	silence           = 30 * time.Second
	keepAliveIdle     = silence / 2
	keepAliveInterval = silence / 6
	keepAliveCount    = 3
)

// ErrSharedSession means that a connection pooler shares server sessions between clients. The writer needs a
// dedicated session for its lock, temporary tables and settings.
var ErrSharedSession = errors.New("a connection pooler shares database sessions between clients, so the write lock cannot keep a second indexer out")

// ErrReadOnly means that the writer has reached a standby, as it can during a failover.
var ErrReadOnly = errors.New("the PostgreSQL server is read-only: the database's address must lead to the primary")

// readerLifetime limits how long a reader stays with a server after a failover has moved the database's address.
const readerLifetime = 30 * time.Second

// settings are PostgreSQL parameters by name. They are set after connecting, because
// PgBouncer rejects them as startup parameters.
type settings map[string]string

var (
	// The keepalives make the server end the sessions of a dead host and release their locks.
	commonSettings = settings{
		"jit":                     "off",
		"tcp_keepalives_idle":     strconv.Itoa(int(keepAliveIdle.Seconds())),
		"tcp_keepalives_interval": strconv.Itoa(int(keepAliveInterval.Seconds())),
		"tcp_keepalives_count":    strconv.Itoa(keepAliveCount),
	}
	writerSettings = settings{
		// It is safe to lose commits in a crash: the cursor is lost with its blocks, so they are indexed again.
		"synchronous_commit": "off",
		// Without statistics, the planner would scan whole tables.
		"enable_seqscan": "off",
		// This timeout is also needed, because keepalives are not sent while a reply is unacknowledged.
		"tcp_user_timeout": strconv.Itoa(int(silence.Milliseconds())),
	}
	readerSettings = settings{
		"statement_timeout": "10000",
		// Plan each execution separately, because common and rare parameter values need different plans.
		"plan_cache_mode": "force_custom_plan",
	}
)

func (s *Store) openPostgres(ctx context.Context, where string) error {
	s.d, s.name = &postgres, "at the given URL"
	config, verifiesByDefault, err := parsePostgresURL(where)
	if err != nil {
		return err
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	config.DialFunc = dialer.DialContext
	s.name = fmt.Sprintf("%s on %s", config.Database, config.Host)
	defaultToUTF8(config)
	fromURL := takeSettings(config)
	if err := checkSessions(ctx, config); err != nil {
		if verifiesByDefault {
			return explainUnverified(err)
		}
		return err
	}
	s.write = openPool(config, 1, commonSettings, writerSettings, fromURL)
	s.steps = openPool(config, 1, commonSettings, writerSettings, fromURL)
	s.read = openPool(config, readers, commonSettings, readerSettings, fromURL)
	s.read.SetConnMaxLifetime(readerLifetime)
	return nil
}

// lockPrimary takes the advisory lock. The writer's connection is new, and may have reached another server than the
// readers, so lockPrimary also closes the idle readers.
func (w *Writer) lockPrimary(ctx context.Context) error {
	const query = "SELECT current_setting('transaction_read_only') = 'on', pg_try_advisory_lock(?, hashtext(current_schema()))"
	var readOnly, locked bool
	switch err := w.QueryRow(ctx, query, int32(lockKey)).Scan(&readOnly, &locked); {
	case err != nil:
		return err
	case readOnly:
		return ErrReadOnly
	case !locked:
		return ErrBusy
	}
	w.s.read.SetMaxIdleConns(0)
	w.s.read.SetMaxIdleConns(readers)
	return nil
}

// takeSettings finds the URL's startup parameters that the explorer must set after connecting. It removes them
// from the startup parameters and returns them.
func takeSettings(config *pgx.ConnConfig) settings {
	taken := settings{}
	for name, value := range config.RuntimeParams {
		if name == "search_path" || commonSettings[name] != "" || writerSettings[name] != "" || readerSettings[name] != "" {
			taken[name] = value
			delete(config.RuntimeParams, name)
		}
	}
	return taken
}

// openPool returns a pool that applies the settings to each new connection. If a parameter appears in more than
// one of the `layers` arguments, the last value is used.
func openPool(config *pgx.ConnConfig, size int, layers ...settings) *sql.DB {
	merged := settings{}
	for _, layer := range layers {
		maps.Copy(merged, layer)
	}
	db := stdlib.OpenDB(*config, stdlib.OptionAfterConnect(merged.apply))
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	return db
}

// apply sets the parameters for the rest of the session. It closes conn if that fails.
func (s settings) apply(ctx context.Context, conn *pgx.Conn) error {
	var calls []string
	arguments := []any{pgx.QueryExecModeExec}
	for name, value := range s {
		calls = append(calls, fmt.Sprintf("set_config($%d, $%d, false)", len(arguments), len(arguments)+1))
		arguments = append(arguments, name, value)
	}
	if _, err := conn.Exec(ctx, "SELECT "+strings.Join(calls, ", "), arguments...); err != nil {
		return errors.Join(fmt.Errorf("configure the session: %w", err), conn.Close(ctx))
	}
	return nil
}

// checkSessions returns ErrSharedSession unless two connections keep separate sessions. It must run before any
// setting is applied, because settings on a shared session would leak to other clients.
//
// PgBouncer does not tell ordinary clients its pool mode, so each connection marks its session and reads the
// mark back. If the pooler reuses the latest session, a connection reads the other connection's mark. If the
// pooler rotates sessions, a connection does not find the mark that it just set.
func checkSessions(ctx context.Context, config *pgx.ConnConfig) error {
	const rounds = 3 // other clients of a busy pooler can hide the sharing by chance
	var conns [2]*pgx.Conn
	for i := range conns {
		conn, err := pgx.ConnectConfig(ctx, config)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		conns[i] = conn
	}
	limited, cancel := context.WithTimeout(ctx, config.ConnectTimeout)
	defer cancel()
	for range rounds {
		err := compareSessions(limited, conns[0], conns[1])
		if err != nil && ctx.Err() == nil && limited.Err() != nil {
			return fmt.Errorf("no database session within %s; a connection pool needs %d free server connections: %w", config.ConnectTimeout, readers+2, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// compareSessions uses no named prepared statements, because they would fail on a shared session.
func compareSessions(ctx context.Context, a, b *pgx.Conn) error {
	marks := map[*pgx.Conn]string{a: rand.Text(), b: rand.Text()}
	for _, writer := range []*pgx.Conn{a, b} {
		if _, err := writer.Exec(ctx, "SET tallystick.session = '"+marks[writer]+"'"); err != nil {
			return err
		}
		var mark string
		err := a.QueryRow(ctx, "SELECT coalesce(current_setting('tallystick.session', true), '')", pgx.QueryExecModeExec).Scan(&mark)
		if err != nil {
			return err
		}
		if mark != marks[a] {
			return fmt.Errorf("%w: set pool_mode = session in PgBouncer, or connect directly to PostgreSQL", ErrSharedSession)
		}
	}
	return nil
}

var dialer = net.Dialer{
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveCount},
	Control: func(network, _ string, c syscall.RawConn) error {
		if network == "unix" { // the server is on this host
			return nil
		}
		var failed error
		if err := c.Control(func(fd uintptr) { failed = setUserTimeout(int(fd), silence) }); err != nil {
			return err
		}
		return failed
	},
}
