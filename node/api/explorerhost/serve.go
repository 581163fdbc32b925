package explorerhost

import (
	"context"
	"net"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/server"
	"github.com/tallystick/tallystick/node/api"
)

// serve serves the pages and the API until ctx ends. When a reload names another key file, serve replaces the server,
// which ends every session and stream.
func (h *Host) serve(ctx context.Context, queries *query.Reader) error {
	o := h.serverOptions(queries)
	for listener := net.Listener(h.listener); ; {
		serving, stop := context.WithCancel(ctx)
		next := make(chan string, 1)
		go func(current string) {
			defer stop()
			next <- h.awaitOtherKeysFile(serving, current)
		}(o.KeysFile)
		err := server.New(o).Serve(serving, listener)
		stop()
		if o.KeysFile = <-next; err != nil || ctx.Err() != nil {
			return err
		}
		_ = listener.Close() // a server that has only just started may not have closed it yet
		if listener, err = api.Listen("explorer.listen", h.Address()); err != nil {
			return err
		}
	}
}

// awaitOtherKeysFile returns the path of the explorer's key file once a reload changes it, or "" if ctx ends. A reload
// never turns keys off.
func (h *Host) awaitOtherKeysFile(ctx context.Context, current string) string {
	for {
		select {
		case <-ctx.Done():
			return ""
		case c := <-h.o.Reloaded:
			switch path, _ := api.ExplorerKeys(c, h.o.Home); path {
			case current:
			case "":
				h.o.Log.Warn("a reload never turns API keys off, so the explorer still requires them", "inEffect", current)
			default:
				h.rememberKeys(c)
				return path
			}
		}
	}
}

// rememberKeys records whether the explorer has its own keys. The keys of JSON-RPC have their own marker.
func (h *Host) rememberKeys(c config.Config) {
	api.KeySetting{Home: h.o.Home, Section: "explorer", File: c.Explorer.KeysFile}.Remember(h.o.Log)
}

// serverOptions converts the node's settings, which have been validated.
func (h *Host) serverOptions(queries *query.Reader) server.Options {
	c := h.o.Config.Explorer
	o := server.Options{
		Queries: queries, Proofs: h.o.Source, TrustedProxies: h.o.TrustedProxies, Version: h.o.Version, Log: h.o.Log,
		KeysFile: h.keysFile, KeysRequired: h.keysRequired, AllowedOrigins: c.AllowedOrigins,
		AddressBook: config.In(string(h.o.Home), c.AddressBook), OperatorName: c.OperatorName, Mempool: h.o.Source,
		NetworkID: h.o.Source.Network().ID, WalletRPC: c.WalletRPC, AccessLog: h.o.AccessLog, Memory: h.o.Memory,
	}
	o.BasePath, _ = config.ParseBasePath(c.BasePath)
	if h.closed(config.ServiceAddressBook) {
		o.AddressBook = ""
	}
	for _, text := range c.AddressBookViewers {
		network, _ := config.ParseNetwork(text)
		o.AddressBookViewers = append(o.AddressBookViewers, network)
	}
	return o
}
