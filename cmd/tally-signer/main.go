// Command tally-signer provides the tally signer commands for consensus keys held in an HSM, and is a signer program
// for account keys. It is a separate binary because loading an HSM's library requires dynamic linking, and tally
// is static.
package main

import (
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/cmd/internal/signing"
	"github.com/tallystick/tallystick/cmd/internal/strictflags"
	"github.com/tallystick/tallystick/node/validator/pkcs11"
)

func main() {
	root := signing.Root(pkcs11.Modules{}, pkcs11.OpenAccountKey)
	program.Run(root, strictflags.Rules{AllowEmpty: []string{"start --network"}})
}
