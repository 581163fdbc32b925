package main

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/textfile"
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
