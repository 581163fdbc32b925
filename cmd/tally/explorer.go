package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/remote"
	"github.com/tallystick/tallystick/explorer/server"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func newExplorer() *cobra.Command {
	c := &cobra.Command{
		Use:   "explorer",
		Short: "Run a standalone block explorer",
		Long: "Index a network's blocks over JSON-RPC into an SQL database, and serve web pages and a REST API. " +
			"With an empty --listen, only the index is maintained. Indexing resumes after a stop or a crash. " +
			"The database is an SQLite file or a PostgreSQL URL. If you delete it, the explorer rebuilds it.",
		Example: "  tally explorer --rpc http://127.0.0.1:8545 --db explorer.db --listen 127.0.0.1:8080\n" +
			"  tally explorer --rpc http://127.0.0.1:8545 --archive /mnt/archive\n" +
			"  tally explorer --rpc https://node1:8545,https://node2:8545 --db postgres://tally@db/explorer\n" +
			"  tally explorer --rpc http://127.0.0.1:8545 --api-key-file explorer.key --keys-file apikeys.toml\n" +
			"  tally explorer --db explorer.db --from 0",
	}
	f, s := addNodeFlags(c), explorerService{}
	dbFlag := c.Flags().String("db", "", "the `DATABASE`: an SQLite file, "+
		"or postgres://user@host/name without a password (default $"+databaseVariable+", or explorer.db)")
	c.Flags().StringVar(&s.listen, "listen", "127.0.0.1:8080", "serve the pages and the API on `ADDRESS` (host:port); empty to only index blocks")
	c.Flags().StringVar(&s.metricsListen, "metrics-listen", "", "serve Prometheus metrics on `ADDRESS` (host:port), without authentication")
	site := addSiteFlags(c)
	addAccessLogFlag(c, &s.accessLog, "standard error")
	c.Flags().BoolVar(&s.noKeys, "no-keys", false, "show the whole ledger to everyone; without --keys-file, "+
		"needed if --listen is not a loopback address or the nodes need an API key, and once if this database was served with keys")
	from := c.Flags().Uint64("from", 0, "reindex from this `HEIGHT`; 0 reindexes everything; if omitted, indexing resumes")
	c.Flags().StringSliceVar(&s.archives, "archive", nil, "comma-separated archive `DIRS` for blocks that the nodes have pruned")
	durationVar(c, &s.index.Reconcile, "reconcile", time.Minute, "how often to compare the index with proofs of the node's state; 0 disables the check")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		s.index.AtOnce, s.index.Retry = explorerConcurrency, explorerRetry
		s.index.Logger = slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil))
		if s.index.Reconcile <= 0 {
			s.index.Reconcile = -1
		}
		if f.timeout <= 0 {
			return exitError(exitUsage, fmt.Errorf("--timeout %s: must be greater than 0", f.timeout), "")
		}
		if c.Flags().Changed("from") {
			s.index.From = (*ledger.Height)(from)
		}
		var err error
		if s.database, err = databaseOf(*dbFlag); err != nil {
			return err
		}
		if _, err := tryMapItems(s.archives, openArchive); err != nil {
			return err
		}
		if s.server, err = site.options(); err != nil {
			return err
		}
		return s.run(c, f)
	})
}

// siteFlags are the flags that control how the explorer is published.
type siteFlags struct {
	basePath, keysFile, addressBook, operatorName, walletRPC string
	proxies, viewers, origins                                []string
}

func addSiteFlags(c *cobra.Command) *siteFlags {
	f := &siteFlags{}
	addProxiesFlag(c, &f.proxies)
	c.Flags().StringSliceVar(&f.origins, "allowed-origins", nil, "the web `ORIGINS` whose scripts may read the API (CORS), such as https://app.example, or * for all")
	c.Flags().StringVar(&f.basePath, "base-path", "", "the `PATH` under which a reverse proxy publishes the explorer, such as /ledger")
	c.Flags().StringVar(&f.keysFile, "keys-file", "",
		"require one of the API keys in this `FILE` (tally apikey new) for the pages and the API; "+
			"defaults to $TALLY_EXPLORER_KEYS_FILE")
	c.Flags().StringVar(&f.addressBook, "address-book", "", "show the names in this CSV `FILE` (address, "+
		"name, iban) to --address-book-viewers, or to unbound keys; a customer sees only its own name")
	c.Flags().StringSliceVar(&f.viewers, "address-book-viewers", nil, "`NETWORKS` (CIDR) of the clients that may see the address book's names")
	c.Flags().StringVar(&f.operatorName, "operator-name", "", "the `NAME` of the bank or other operator, for the top of printed statements")
	c.Flags().StringVar(&f.walletRPC, "wallet-rpc", "", "show an Add network button that gives visitors' wallets this node `URL`, which must work without an API key")
	return f
}

// options validates the flags and the address book.
func (f *siteFlags) options() (o server.Options, err error) {
	proxies, err := parseProxies(f.proxies)
	if err != nil {
		return o, err
	}
	f.keysFile = cmp.Or(f.keysFile, os.Getenv("TALLY_EXPLORER_KEYS_FILE")) // the variable that a node reads
	if err := checkPathVariable("TALLY_EXPLORER_KEYS_FILE", f.keysFile); err != nil {
		return o, err
	}
	o = server.Options{
		TrustedProxies: func() []netip.Prefix { return proxies }, AllowedOrigins: f.origins,
		KeysFile: f.keysFile, AddressBook: f.addressBook, OperatorName: f.operatorName, WalletRPC: f.walletRPC, Version: build.Version,
	}
	if f.walletRPC != "" && !config.IsWalletRPC(f.walletRPC) { // the URL can contain a key, so the error omits it
		return o, exitError(exitUsage, errors.New("--wallet-rpc is not valid"), "use "+config.WalletRPCForm)
	}
	if err := config.CheckOrigins(f.origins); err != nil {
		return o, exitError(exitUsage, fmt.Errorf("--allowed-origins: %w", err), "")
	}
	var ok bool
	if o.BasePath, ok = config.ParseBasePath(f.basePath); !ok {
		return o, exitError(exitUsage, fmt.Errorf("--base-path %q is not valid", f.basePath), "use "+config.BasePathForm)
	}
	if o.AddressBookViewers, err = parseNetworks("--address-book-viewers", f.viewers); err != nil || f.addressBook == "" {
		return o, err
	}
	if len(f.viewers) == 0 && f.keysFile == "" {
		return o, exitError(exitUsage, errors.New("--address-book needs --address-book-viewers or --keys-file"),
			"list the networks that may see the names, such as --address-book-viewers 10.1.0.0/16")
	}
	if _, err := addressbook.Load(f.addressBook); err != nil {
		return o, exitError(exitUsage, err, "correct the file, or omit --address-book")
	}
	return o, nil
}

func parseNetworks(flag string, texts []string) (networks []netip.Prefix, err error) {
	for _, text := range texts {
		network, ok := config.ParseNetwork(text)
		if !ok {
			return nil, exitError(exitUsage, fmt.Errorf("%s: %q is not an IP address or network", flag, text),
				"use an address such as 10.0.0.1, or a network such as 10.1.2.0/28")
		}
		networks = append(networks, network)
	}
	return networks, nil
}

// explorerRetry is the first retry delay after an error. The delay grows to 30 times this value,
// which bounds how long the explorer takes to notice that a node is back.
const explorerRetry = 200 * time.Millisecond

// explorerConcurrency is how many small blocks are fetched in parallel while catching up. With a network latency
// of 50 ms, the explorer fetches about 140 blocks per second.
const explorerConcurrency = 8

// databaseVariable holds the database URL, which may contain a password. It also overrides a node's
// explorer.database setting.
const databaseVariable = "TALLY_EXPLORER_DATABASE"

// databaseOf returns the database to use. It rejects a password on the command line, where other
// users of the machine could read it.
func databaseOf(flag string) (string, error) {
	database, source, code := flag, "--db", exitUsage
	if flag == "" {
		database, source, code = cmp.Or(os.Getenv(databaseVariable), "explorer.db"), "$"+databaseVariable, exitConfig
	}
	if err := config.CheckDatabase("", database); err != nil {
		return "", exitError(code, fmt.Errorf("%s %w", source, err), "")
	}
	if config.IsPostgresURL(flag) && config.WithoutPassword(flag) != flag {
		return "", exitError(exitUsage, fmt.Errorf("--db %s: other users of this machine could read the password", config.WithoutPassword(flag)),
			"put the password in $PGPASSWORD or ~/.pgpass, or the whole URL in $"+databaseVariable)
	}
	return database, nil
}

// explorerService is a standalone explorer.
type explorerService struct {
	database, listen string
	metricsListen    string   // empty if metrics are not served
	archives         []string // directories
	accessLog        string   // the flag's value
	noKeys           bool
	server           server.Options
	index            index.Options
}

// run indexes and serves until it receives a signal or a permanent error occurs.
func (s explorerService) run(c *cobra.Command, f *nodeFlags) error {
	program.IgnoreSIGHUP()
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if len(s.archives) == 0 { // replaying an archive needs memory for the whole ledger state
		explorer.LimitMemory()
	}
	options, err := f.access.options()
	if err != nil {
		return err
	}
	if err := s.checkKeys(options, f.urls); err != nil {
		return err
	}
	if s.server.AccessLog, err = openAccessLog(c, s.accessLog, "", "explorer", s.index.Logger); err != nil {
		return err
	}
	defer s.server.AccessLog.Close()
	db, nodes, err := s.open(ctx, f, options)
	if err != nil {
		return err
	}
	defer db.Close()
	defer nodes.Close()
	source := remote.New(nodes)
	blocks := explorerhost.WithArchives(source, s.archives...)
	defer blocks.Close()
	first, indexed := db.Height()
	if indexed {
		first++
	}
	if s.index.From != nil {
		first = min(first, *s.index.From)
	}
	fmt.Fprintf(c.OutOrStdout(), "indexing network %s into %s, from block %d\n", source.Network().ID, db.Name(), first)
	group, ctx := errgroup.WithContext(ctx)
	registry := prometheus.NewRegistry()
	s.index.Registry = registry
	if s.server.AccessLog != nil {
		registry.MustRegister(s.server.AccessLog)
	}
	follower := index.New(db, blocks, s.index)
	queries := query.New(db, follower)
	if s.metricsListen != "" {
		listener, err := listenOnFlag("--metrics-listen", s.metricsListen)
		if err != nil {
			return err
		}
		s.index.Logger.Info("serving metrics", "address", listener.Addr())
		group.Go(func() error { return serveExplorerMetrics(ctx, listener, registry, queries) })
	}
	if s.listen != "" {
		listener, err := listenOnFlag("--listen", s.listen)
		if err != nil {
			return err
		}
		s.server.KeysRequired = apikey.Remember(db.KeysMarker(), s.server.KeysFile, s.noKeys, s.index.Logger)
		if s.server.KeysRequired && s.server.KeysFile == "" {
			s.index.Logger.Error("--keys-file is missing, but this explorer has required API keys, so it rejects every client: " +
				"restart it with --keys-file or, to open the ledger to everyone, once with --no-keys")
		}
		fmt.Fprintf(c.OutOrStdout(), "serving http://%s%s\n", listener.Addr(), s.server.BasePath)
		s.server.Queries, s.server.Log = queries, s.index.Logger
		s.server.Proofs, s.server.Mempool, s.server.NetworkID = source, source, source.Network().ID
		pages := server.New(s.server)
		group.Go(func() error { return pages.Serve(ctx, listener) })
	}
	group.Go(func() error { source.Listen(ctx); return nil })
	group.Go(func() error { return explorerError(follower.Run(ctx)) })
	return group.Wait() // the first failure stops the other goroutines
}

// listenOnFlag listens on the address given by a flag, and names that flag in an error.
func listenOnFlag(flag, address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		hint := "use an address of this machine and a port, as in 127.0.0.1:PORT"
		if errors.Is(err, syscall.EADDRINUSE) {
			hint = "stop the process that uses this address, or pass another " + flag
		}
		return nil, exitError(exitFailed, fmt.Errorf("%s %s: %w", flag, address, err), hint)
	}
	return listener, nil
}

// checkKeys validates --keys-file, and refuses to expose its users' keys. source
// and urls say how the explorer reaches its nodes.
func (s explorerService) checkKeys(source client.Options, urls []string) error {
	if s.server.KeysFile == "" {
		return s.checkKeyless(source, urls)
	}
	if s.noKeys { // left in a service definition, the flag would open the explorer when the key file setting is lost
		return exitError(exitUsage, errors.New("--no-keys conflicts with --keys-file and $TALLY_EXPLORER_KEYS_FILE"), "remove one of them")
	}
	if _, err := apikey.Load(s.server.KeysFile, s.index.Logger); err != nil {
		return exitError(exitUsage, fmt.Errorf("--keys-file: %w", err), "correct the file, or create it with `tally apikey new --file`")
	}
	if s.listen == "" {
		return nil
	}
	return checkPlaintextKeys(s.listen, s.server.TrustedProxies())
}

// checkKeyless refuses to serve the ledger without keys to more clients than the operator may expect.
func (s explorerService) checkKeyless(source client.Options, urls []string) error {
	const hint = "pass --keys-file, or --no-keys if everyone who can reach the explorer may read the ledger"
	switch {
	case s.listen == "" || s.noKeys:
	case usesAPIKey(source, urls):
		return exitError(exitUsage, errors.New("the explorer reads its nodes with an API key, but would show the whole ledger without one"), hint)
	case !config.IsLoopback(s.listen):
		return exitError(exitUsage, fmt.Errorf("--listen %s would show the whole ledger to other machines without an API key", s.listen), hint)
	}
	return nil
}

// open opens the database and connects to the nodes. A migration cannot be undone, so it starts only after connect
// has compared the database's network with that of a reachable node.
func (s explorerService) open(ctx context.Context, f *nodeFlags, o client.Options) (db *store.Store, nodes *client.Client, err error) {
	var connectErr error
	connect := func(db *store.Store) error {
		nodes, connectErr = s.connect(ctx, db, f, o)
		return connectErr
	}
	db, err = store.OpenWith(ctx, s.database, store.MigrationOptions{Logger: s.index.Logger, Check: connect})
	switch {
	case connectErr != nil:
		return nil, nil, explorerError(connectErr)
	case err != nil:
		if nodes != nil {
			nodes.Close()
		}
		return nil, nil, explorerDatabaseError(ctx, err)
	case nodes == nil: // there was no migration
		if err := connect(db); err != nil {
			db.Close()
			return nil, nil, explorerError(err)
		}
	}
	return db, nodes, nil
}

// explorerDatabaseError adds a hint to an error in opening the database.
func explorerDatabaseError(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, store.ErrNewer):
		return exitError(exitUsage, err, "use the release that created the database, or pass another --db")
	case errors.Is(err, store.ErrBusy):
		return explorerError(err)
	case errors.Is(err, store.ErrSharedSession):
		return exitError(exitConfig, err, "")
	case ctx.Err() != nil:
		return exitError(exitFailed, fmt.Errorf("interrupted: %w", err), "no data is lost; run the command again")
	}
	return exitError(exitFailed, err, "check the path or URL in --db")
}

// connect dials the nodes. If they are temporarily unreachable and the database already has blocks,
// connect still succeeds, so that those blocks can be served with a warning.
func (s explorerService) connect(ctx context.Context, db *store.Store, f *nodeFlags, o client.Options) (*client.Client, error) {
	var err error
	if o.Network, err = db.Network(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := f.newTimeout(ctx)
	defer cancel()
	nodes, err := client.DialWith(ctx, o, f.urls...)
	if err != nil {
		return nil, err
	}
	source := remote.New(nodes)
	if o.Network != nil {
		_, err = source.Height(ctx)
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Temporary() {
		s.index.Logger.Warn("no node is reachable; serving the indexed blocks and retrying", "error", err)
		return nodes, nil
	}
	if err == nil {
		err = source.CheckKey(ctx)
	}
	if err != nil {
		nodes.Close()
	}
	return nodes, err
}

// explorerError adds a hint to a permanent error.
func explorerError(err error) error {
	return cmp.Or(
		exitErrorIf(err, store.ErrBusy, exitFailed, "stop the other tally explorer, or pass another --db; "+
			"if its host has died, PostgreSQL releases the lock in about 30 seconds"),
		exitErrorIf(err, index.ErrOtherNetwork, exitFailed, "pass another --db, or set --rpc to a node of the database's network"),
		exitErrorIf(err, remote.ErrBoundKey, exitUsage, "give the explorer an unbound key with the read scope, and list its users' keys in --keys-file"),
		exitErrorIf(err, explorer.ErrPruned, exitFailed, "set --rpc to a node with full history, or --archive to an archive that contains the pruned blocks"),
		err)
}
