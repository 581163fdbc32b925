package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"slices"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// checkHomeFiles finds the files that this release cannot parse, while the node's old process is still running. A
// file can be missing, because settings are also checked before a network exists, and without access to the keys.
func checkHomeFiles(c config.Config, home nodehome.Dir) error {
	_, nodeKey := nodehome.ReadNodeKey(home)
	_, validatorKey := nodehome.ReadValidatorKey(home)
	_, document := genesis.Read(home.GenesisFile())
	_, lastCopy := datadir.ReadLastCopy(home)
	// The validator's records are not parsed, because a read can be torn while it signs. The TLS library's errors name no cause.
	encodings := textfile.CheckNoZeroBytes(home.ValidatorStateFile(), home.ValidatorLockFile(),
		config.In(string(home), c.RPC.TLSCert), config.In(string(home), c.RPC.TLSKey))
	return errors.Join(slices.DeleteFunc([]error{nodeKey, validatorKey, document, lastCopy, encodings}, func(err error) bool {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, nodehome.ErrMoved)
	})...)
}

// checkWebhookStarts names the webhooks that would stop when the node starts. Other checks report the files that it cannot read.
func checkWebhookStarts(c config.Config, home nodehome.Dir) error {
	hooks, err := webhook.LoadConfigured(c.Webhooks, string(home), slog.New(slog.DiscardHandler))
	if err != nil || len(hooks) == 0 {
		return nil
	}
	o := webhook.Options{Dir: home.WebhooksDir()}
	if document, err := genesis.Read(home.GenesisFile()); err == nil {
		o.NetworkID = document.Network.ID
	}
	if key, err := nodehome.ReadNodeKey(home); err == nil {
		o.NodeID = string(key.ID())
	}
	return webhook.CheckStarts(hooks, o)
}
