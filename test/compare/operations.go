package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// withOperations runs a load on one validator, and then times an operator's tasks on the resulting state.
func withOperations(l load) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		figures, err := l(ctx, r)
		if err != nil {
			return nil, err
		}
		fmt.Fprintln(os.Stderr, figures)
		command := func(args ...string) func(context.Context) error {
			return func(ctx context.Context) error {
				_, err := r.net.tally(ctx, "", append(args, "--home", r.net.home(0))...)
				return err
			}
		}
		for _, task := range []struct {
			name string
			do   func(context.Context) error
		}{
			{"Explorer pages", r.net.browse},
			{"Restart", r.net.restart}, // before Snapshot, because a restarted node offers old snapshots only after checking them
			{"Snapshot", command("snapshot", "create")},
			{"Backup", command("backup", filepath.Join(r.net.dir, "backup"))},
			{"Join", r.join},
		} {
			began := time.Now()
			taskErr := task.do(ctx)
			u, usageErr := r.net.usage()
			figures = append(figures, figure{task.name + ", s", time.Since(began).Seconds()}, figure{task.name + ", peak MiB", float64(u.peak >> 20)})
			fmt.Fprintln(os.Stderr, figures[len(figures)-2:])
			err = errors.Join(err, taskErr, usageErr) // the state took long to build, so try the other tasks too
		}
		return figures, err
	}
}

// withDiskUse runs a load on one validator, and then reports the size of each database per transfer.
func withDiskUse(l load) load {
	return func(ctx context.Context, r *run) ([]figure, error) {
		figures, err := l(ctx, r)
		if err != nil {
			return nil, err
		}
		// A restart moves the write-ahead logs into the databases.
		if err := r.net.restart(ctx); err != nil {
			return nil, err
		}
		if err := r.net.stop(); err != nil {
			return nil, err
		}
		home := nodehome.Dir(r.net.home(0))
		for _, database := range []struct{ name, path string }{
			{"blocks", filepath.Join(home.DataDir(), "blockstore.db")},
			{"state", home.LedgerDir()},
			{"receipt index", home.IndexDir()},
			{"CometBFT's results", filepath.Join(home.DataDir(), "state.db")},
			{"explorer", home.ExplorerFile()},
		} {
			size, err := diskBytes(database.path)
			if err != nil {
				return nil, err
			}
			figures = append(figures, figure{"Kept per transfer, " + database.name + ", bytes", float64(size) / float64(r.population.transfers)})
		}
		return figures, nil
	}
}

// diskBytes returns the size of a file, or of all files under a directory.
func diskBytes(path string) (size int64, err error) {
	err = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	})
	return size, err
}

// browse requests the explorer's pages whose cost could grow with the number of accounts.
func (n *network) browse(ctx context.Context) error {
	key, err := funder()
	if err != nil {
		return err
	}
	account := key.Address().String()
	for _, page := range []string{
		"/", "/accounts", "/accounts/" + account, "/search?q=" + account[:10], "/assets", "/assets/TALLY", "/assets/TALLY/holders",
		"/payments", "/transactions", "/blocks", "/blocks/4", "/members", "/network",
	} {
		began := time.Now()
		err = errors.Join(err, get(ctx, n.Explorer+page, io.Discard))
		fmt.Fprintln(os.Stderr, page, time.Since(began).Round(time.Millisecond))
	}
	return err
}

// join adds a read replica, which starts from the validator's snapshot, and waits until it is ready.
func (r *run) join(ctx context.Context) error {
	n, ports := r.net, layout.Network{BasePort: r.port}
	monitor := ports.Address(1, layout.MetricsPorts)
	_, err := n.tally(ctx, "", "init", "--home", n.home(1), "--rpc-listen", ports.Address(1, 0), "--metrics-listen", monitor)
	validator, validatorErr := nodehome.ReadIdentity(nodehome.Dir(n.home(0)))
	replica, replicaErr := nodehome.ReadIdentity(nodehome.Dir(n.home(1)))
	if err := errors.Join(err, validatorErr, replicaErr); err != nil {
		return err
	}
	if err := n.listNodes(ctx, validator.NodeID, replica.NodeID); err != nil {
		return err
	}
	n.env = append(n.env, "TALLY_P2P_LISTEN="+ports.Address(1, layout.PeerPorts))
	peer := validator.NodeID + "@" + ports.Address(0, layout.PeerPorts)
	if _, err := n.spawn(ctx, "join", "--home", n.home(1), "--genesis", filepath.Join(n.home(0), "genesis.json"), "--peers", peer); err != nil {
		return err
	}
	return n.await(ctx, func() error { return get(ctx, "http://"+monitor+"/readyz", io.Discard) })
}

// listNodes sets the nodes of the first member.
func (n *network) listNodes(ctx context.Context, ids ...string) error {
	_, err := n.tally(ctx, "", "key", "import", "--light", filepath.Join(n.home(0), "keys", "admin.key"))
	if err == nil {
		_, err = n.tally(ctx, "", append([]string{"member", "nodes", "set", "--yes", "--rpc", n.RPC[0]}, ids...)...)
	}
	return err
}
