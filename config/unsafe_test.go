package config

import (
	"maps"
	"testing"
)

func TestUnsafeSettingsAreValidAndCloseOnlyTheirService(t *testing.T) {
	clearEnvironment(t)
	type closed = map[string]Service
	const rpc, explorer = "rpc.listen = '0.0.0.0:1'\n", "explorer.listen = 'node.example:2'\n"
	const keys, proxy = "rpc.keys_file = 'k'\n", "rpc.trusted_proxies = ['192.0.2.1']\n"
	const tls = "rpc.tls_cert = 'c'\nrpc.tls_key = 'k'\n"
	for text, want := range map[string]closed{
		"# defaults": nil,
		"rpc.listen = '[::1]:1'\nexplorer.listen = 'localhost:2'": nil,

		rpc + explorer:                              {"rpc.listen": ServiceRPC, "explorer.listen": ServiceExplorerServer},
		rpc + explorer + "rpc.public = true":        {"explorer.listen": ServiceExplorerServer},
		rpc + explorer + "explorer.public = true":   {"rpc.listen": ServiceRPC},
		rpc + explorer + "explorer.keys_file = 'k'": {"rpc.listen": ServiceRPC, "explorer.listen": ServiceExplorerServer},
		rpc + explorer + proxy:                      {"rpc.listen": ServiceRPC, "explorer.listen": ServiceExplorerServer},

		keys + "explorer.listen = 'localhost:2'":               nil,
		keys + rpc + explorer:                                  {"rpc.listen": ServiceRPC, "explorer.listen": ServiceExplorerServer},
		keys + rpc + "rpc.public = true":                       {"rpc.listen": ServiceRPC},
		keys + rpc + explorer + proxy:                          nil,
		keys + rpc + explorer + tls:                            {"explorer.listen": ServiceExplorerServer},
		keys + rpc + explorer + tls + "explorer.public = true": nil,

		keys + rpc + "rpc.trusted_proxies = ['127.0.0.1', '::1', '127.0.0.0/8']": {"rpc.listen": ServiceRPC},
		keys + rpc + "rpc.trusted_proxies = ['127.0.0.1', '192.0.2.1']":          nil,
		keys + rpc + "rpc.trusted_proxies = ['0.0.0.0/0', '::/0']":               {"rpc.listen": ServiceRPC, "rpc.trusted_proxies": ""},

		"log.access = 'OFF'":    {"log.access": ""},
		"log.access = 'stderr'": {"log.access": ""},
		"log.access = 'off'":    nil,
		"log.access = './none'": nil,

		"comet.rpc.laddr = 'tcp://127.0.0.1:3, unix:///run/comet'":                                nil,
		"comet.rpc.laddr = 'tcp://127.0.0.1:3, tcp://:4'\nrpc = {keys_file = 'k', public = true}": {"comet.rpc.laddr": ServiceCometRPC},
		"comet.rpc.laddr = 'tcp://0.0.0.0:3'\nrpc.public = true":                                  nil,
		"comet.rpc = {laddr = 'tcp://127.0.0.1:3', grpc_laddr = 'tcp://0.0.0.0:4'}":               {"comet.rpc.grpc_laddr": ServiceCometRPC},

		"comet.p2p = {dial_timeout = 100, handshake_timeout = 0.5, send_rate = 9}": {"comet.p2p.dial_timeout": "", "comet.p2p.handshake_timeout": ""},
		"comet.p2p = {dial_timeout = '100ms', flush_throttle_timeout = 0}":         nil,

		"storage.keep = '1m'":   {"storage.keep": ServicePruning},
		"storage.keep = '1m0s'": nil,
		"storage.keep = '30d'":  nil,

		"storage.archive = 's3://bucket/x'":   {"storage.archive": ServiceArchive},
		"storage.archive = '~/archive'":       {"storage.archive": ServiceArchive},
		"storage.archive = './s3://bucket/x'": nil,
		"explorer.database = 'host=db'":       nil, // the explorer is disabled

		"explorer = {listen = 'localhost:2', database = 'host=db'}":                         {"explorer.database": ServiceExplorer},
		"explorer = {listen = 'localhost:2', keys_file = 'k', address_book = '~/book.csv'}": {"explorer.address_book": ServiceAddressBook},
	} {
		c, err := Load(fileOf(t, text))
		if err != nil {
			t.Fatal(err)
		}
		got := closed{}
		for _, u := range c.UnsafeSettings(t.TempDir()) {
			got[u.Key] = u.Closes
		}
		if !maps.Equal(got, want) {
			t.Errorf("%s\ngot %v, want %v", text, got, want)
		}
	}
}
