package index

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// cluster runs PostgreSQL servers under one directory. Each server listens on a Unix socket in its data directory.
// Clients connect through the symbolic link "service", which the test repoints to simulate a failover.
type cluster struct {
	t   *testing.T
	dir string
}

func newCluster(t *testing.T) cluster {
	dir, err := os.MkdirTemp("", "failover") // the user that runs PostgreSQL cannot access t.TempDir
	c := cluster{t, dir}
	c.check(err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	c.check(os.Chmod(dir, 0o777))
	return c
}

func (c cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) path(name string) string { return filepath.Join(c.dir, name) }

func (c cluster) run(program string, args ...string) {
	c.t.Helper()
	program = filepath.Join(os.Getenv("TALLY_TEST_POSTGRES_BIN"), program)
	args = slices.Concat(strings.Fields(os.Getenv("TALLY_TEST_POSTGRES_AS")), []string{program}, args)
	command := exec.Command(args[0], args[1:]...)
	command.Dir, command.Env = c.dir, append(os.Environ(), "PGCTLTIMEOUT=600")
	if out, err := command.CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (c cluster) start(server string) {
	c.run("pg_ctl", "start", "-D", server, "-l", "log", "-o", "-c listen_addresses= -c fsync=off -k "+c.path(server))
	c.t.Cleanup(func() { c.run("pg_ctl", "stop", "-D", server, "-m", "immediate") })
}

func (c cluster) markStandby(server string) {
	c.check(os.WriteFile(c.path(server+"/standby.signal"), nil, 0o644))
}

func (c cluster) route(server string) {
	c.check(errors.Join(os.Symlink(server, c.path("next")), os.Rename(c.path("next"), c.path("service"))))
}

// The test promotes a PostgreSQL standby that lacks the latest blocks. The old primary restarts read-only, and the
// indexer reconnects to it first. Once the address points to the new primary, the indexer must switch and catch up.
func TestIndexingSurvivesAFailover(t *testing.T) {
	t.Run("postgres", func(t *testing.T) {
		if os.Getenv("TALLY_TEST_POSTGRES_BIN") == "" {
			t.Skip("run this test with scripts/postgres")
		}
		c, chain := newCluster(t), explorertest.New(t, 13)
		c.run("initdb", "-D", "a", "-U", "tally", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
		c.start("a")
		c.route("a")
		where := "postgres://tally@/postgres?statement_timeout=0&connect_timeout=600&host=" + c.path("service")
		db := explorertest.Database{Kind: "postgres", Where: where}.Open(t)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		x, ended := New(db, chain.Source(), Options{Retry: 5 * time.Millisecond, Reconcile: -1}), make(chan error, 1)
		go func() { ended <- x.Run(ctx); cancel() }()
		defer func() { cancel(); c.check(<-ended) }()
		grow := func() {
			chain.Grow(5)
			if err := db.Wait(ctx, chain.Top()); err != nil {
				t.Fatal(err, x.Err())
			}
		}
		grow()
		c.run("pg_basebackup", "-D", "b", "-h", c.path("a"), "-U", "tally", "--checkpoint=fast", "--no-sync")
		c.check(os.Remove(c.path("b/.s.PGSQL.5432.lock"))) // pg_basebackup copied the primary's socket lock file
		c.markStandby("b")
		c.start("b")
		grow()

		c.markStandby("a")
		c.run("pg_ctl", "restart", "-D", "a", "-l", "log", "-m", "fast")
		c.run("pg_ctl", "promote", "-D", "b")
		chain.Grow(1)
		// Wait until the write connection and a read connection have reconnected to the old primary, now read-only.
		for x.Problem() != "its database is read-only" || db.CheckSchema(ctx) != nil {
			c.check(ctx.Err())
			time.Sleep(5 * time.Millisecond)
		}
		if height, _, err := store.Cursor(ctx, db); height != 10 {
			t.Errorf("the standby serves height %d: %v", height, err)
		}
		c.route("b")
		grow()
		same(t, dump(t, db), single(t, chain))
	})
}
