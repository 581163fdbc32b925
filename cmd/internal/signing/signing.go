// Package signing implements the remote signer's commands. Two binaries provide them: the statically linked
// tally, under "tally signer", and tally-signer, which can also load HSM libraries.
package signing

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// binary describes the executable that provides the commands.
type binary struct {
	name    string // the command prefix, such as "tally signer"
	modules remotesigner.Modules
}

// Root returns the root command of tally-signer.
func Root(modules remotesigner.Modules, open OpenAccountKey) *cobra.Command {
	root := &cobra.Command{Use: "tally-signer", Short: "Sign with a validator's consensus key or an account key in an HSM"}
	root.AddCommand(Commands("tally-signer", modules)...)
	root.AddCommand(AccountCommands(open))
	return root
}

// Commands returns the signer's commands. The name argument is their prefix in help and messages, such as "tally
// signer". The modules argument is nil if the binary does not support HSMs.
func Commands(name string, modules remotesigner.Modules) []*cobra.Command {
	p := binary{name, modules}
	return []*cobra.Command{p.init(), p.start(), p.prove(), p.invite(), p.send(), p.receive()}
}

// withHome adds --home to c, and makes c call action with that directory.
func withHome(c *cobra.Command, action func(home string, arguments []string) error) *cobra.Command {
	home := c.Flags().String("home", nodehome.UserPath("signer"), "the signer's home `DIR`")
	c.RunE = func(_ *cobra.Command, arguments []string) error { return action(*home, arguments) }
	return c
}

// moduleFlags locate a key in an HSM.
type moduleFlags struct{ remotesigner.Module }

func (p binary) moduleFlags(c *cobra.Command) *moduleFlags {
	if p.modules == nil {
		return new(moduleFlags)
	}
	f := addModuleFlags(c, "validator")
	c.Flags().Lookup("module").Usage += "; if omitted, the key is stored in a file"
	return f
}

func addModuleFlags(c *cobra.Command, defaultLabel string) *moduleFlags {
	f := new(moduleFlags)
	c.Flags().StringVar(&f.Library, "module", "", "the HSM's PKCS #11 library `FILE`")
	c.Flags().StringVar(&f.Token, "token", "", "the `LABEL` of the HSM's token")
	c.Flags().StringVar(&f.Label, "key-label", defaultLabel, "the `LABEL` of the key on the token")
	c.Flags().StringVar(&f.PINFile, "pin-file", "", "a `FILE` whose first line is the token's PIN; read at every start")
	helptext.HSM.Mark(c, "module", "token", "key-label", "pin-file")
	return f
}

// module returns the key's location in an HSM, or nil if the key is in a file.
func (f *moduleFlags) module() (*remotesigner.Module, error) {
	if f.Library == "" {
		if f.Token != "" || f.PINFile != "" {
			return nil, program.Error(program.ExitUsage, errors.New("--token and --pin-file require --module"), "")
		}
		return nil, nil
	}
	if f.Token == "" || f.PINFile == "" {
		return nil, program.Error(program.ExitUsage, errors.New("--module requires both --token and --pin-file"), "")
	}
	for _, file := range []*string{&f.Library, &f.PINFile} {
		absolute, err := filepath.Abs(*file)
		if err != nil {
			return nil, err
		}
		*file = absolute
	}
	return &f.Module, nil
}

func (p binary) init() *cobra.Command {
	c := &cobra.Command{
		Use:   "init",
		Short: "Create a signer with a new consensus key",
		Long: "Create a remote signer in --home, with a validator's consensus key and an identity key " +
			"that authenticates the signer to its node. The consensus key leaves this machine only through `" +
			p.name + " send`. The output shows how to configure the node.",
		Example: "  " + p.name + " init --home /srv/signer",
	}
	module := p.moduleFlags(c)
	signed := int64(remotesigner.Unknown)
	if p.modules != nil {
		c.Example += "\n  " + p.name + " init --home /srv/signer --module /usr/lib/softhsm/libsofthsm2.so --token tally --pin-file /srv/pin"
		c.Flags().Int64Var(&signed, "signed-up-to", signed,
			"use the existing key on the token, which has signed nothing above this `HEIGHT`; pass 0 if it has never signed")
	}
	return withHome(c, func(home string, _ []string) error {
		m, err := module.module()
		if err != nil {
			return err
		}
		identity, err := remotesigner.Init(remotesigner.Home(home), m, p.modules, signed)
		if errors.Is(err, remotesigner.ErrKeyExists) {
			return program.Error(program.ExitConfig, err, "choose another --key-label, "+
				"or reuse this key by passing --signed-up-to with the greatest height that it may have signed")
		}
		if err != nil {
			return homeFailure(err)
		}
		return p.showIdentity(c, home, identity)
	})
}

// showIdentity prints the signer's identity and the commands that connect it to a node.
func (p binary) showIdentity(c *cobra.Command, home string, i remotesigner.Identity) error {
	return show(c, i, fmt.Sprintf(`Created a signer in %s

  consensus key  %s
  signer ID      %s

Next, create the node (or edit an existing node's config.toml) and start the signer:

  tally init --home DIR --signer-listen HOST:PORT --signer-key %s --signer-id %s

  %s start --home %s --network NETWORK --node NODEID@HOST:PORT
`, home, i.ConsensusKey, i.ID, i.ConsensusKey, i.ID, p.name, home))
}

func (p binary) start() *cobra.Command {
	c := &cobra.Command{
		Use:   "start",
		Short: "Run the signer for a node",
		Long: "Connect to the node's signer.listen address and sign for it until Ctrl-C, " +
			"reconnecting whenever the connection is lost. " +
			"The signer connects only to the nodes given with --node, and signs for one at a time.\n\n" +
			"To prevent double signing, the last-sign state is written to disk before the node receives each signature.",
		Example: "  " + p.name + " start --home /srv/signer --network eu-clearing --node 3b5ac5d0a9d4d1d8e2d9b1f0b2f5d7f3a1c2e4f6@10.0.0.2:26659",
	}
	network := c.Flags().String("network", "", "the `ID` of the network to sign for; if omitted, only member cards are signed and the validator cannot vote")
	nodes := c.Flags().StringArray("node", nil, "the node's ID and signer.listen address, as `ID@HOST:PORT`; may be repeated")
	signed := c.Flags().Int64("signed-up-to", 0, "refuse to sign at or below this `HEIGHT`; "+
		"if the last-sign state is lost, pass the greatest height that the key may have signed")
	return withHome(c, func(home string, _ []string) error {
		program.IgnoreSIGHUP()
		if len(*nodes) == 0 {
			return program.Error(program.ExitUsage, errors.New("--node: missing"),
				"pass the node's ID, which `tally init` prints, and the signer.listen address from its config.toml")
		}
		var serve []remotesigner.Node
		for _, text := range *nodes {
			n, err := remotesigner.ParseNode(text)
			if err != nil {
				return program.Error(program.ExitUsage, fmt.Errorf("--node %w", err), "")
			}
			serve = append(serve, n)
		}
		o, err := remotesigner.Open(remotesigner.Home(home), p.modules, *signed)
		if err != nil {
			return homeFailure(err)
		}
		log := slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil))
		log.Info("signer started", "consensusKey", o.ConsensusKey, "signer", o.ID, "network", *network, "signedHeight", o.Keeper.Last())
		if *signed > 0 {
			log.Warn("omit --signed-up-to at the next start: this height would be unsafe if the last-sign state were lost again", "height", *signed)
		}
		s := remotesigner.Server{Keeper: o.Keeper, Key: o.Key.PrivKey, ChainID: *network, Log: log}
		return program.Error(program.ExitFailed, errors.Join(s.Run(c.Context(), serve), o.Close()), "")
	})
}

func (p binary) prove() *cobra.Command {
	c := &cobra.Command{
		Use:   "prove",
		Short: "Print a proof of possession of a consensus key",
		Long: "Print the public consensus key with a signature by that key, for `tally member rotate-key --proof`. " +
			"--home is the home of a signer, or of a node that holds its own key. The proof contains no secrets.",
		Example: "  " + p.name + " prove --home /srv/signer-next > proof.json",
	}
	return withHome(c, func(home string, _ []string) error {
		proof, err := remotesigner.Prove(remotesigner.Home(home), p.modules)
		if errors.Is(err, fs.ErrNotExist) {
			return program.Error(program.ExitConfig, err, "run this command on the machine that has the key, with --home set to the key's signer or node")
		}
		if err != nil {
			return homeFailure(err)
		}
		return json.NewEncoder(c.OutOrStdout()).Encode(proof)
	})
}

// homeFailure adds an exit code and a hint to an error from using a signer's home.
func homeFailure(err error) error {
	switch {
	case errors.Is(err, remotesigner.ErrInUse), errors.Is(err, remotesigner.ErrHSMUnavailable): // temporary
		return program.Error(program.ExitFailed, err, "")
	case errors.Is(err, remotesigner.ErrNoSignState):
		return program.Error(program.ExitConfig, err, "the signer cannot start without its last-sign state: "+
			"restore the file if your copy is the latest, or wait until the network "+
			"is beyond every height that this key may have signed, then pass the network's height with --signed-up-to")
	case errors.Is(err, nodehome.ErrMoved):
		return program.Error(program.ExitConfig, err, "start the signer on the machine to which the key was sent")
	}
	return program.Error(program.ExitConfig, err, "")
}

func (p binary) invite() *cobra.Command {
	c := &cobra.Command{
		Use:   "invite",
		Short: "Start moving a key to this machine",
		Long: "Prepare a new signer's home to receive a validator's key from another machine, and print an invitation. " +
			"Moving a key takes three steps, which ensure that only one machine can sign at a time:\n\n" +
			"  1. On the new machine, run `" + p.name + " invite`.\n" +
			"  2. On the old machine, stop the signer or node, and run `" + p.name + " send`.\n" +
			"  3. On the new machine, run `" + p.name + " receive` on the output of step 2.",
		Example: "  " + p.name + " invite --home /srv/signer",
	}
	return withHome(c, func(home string, _ []string) error {
		invitation, err := remotesigner.Invite(remotesigner.Home(home))
		if err != nil {
			return program.Error(program.ExitConfig, err, "")
		}
		checksum := remotesigner.InvitationChecksum(invitation)
		return show(c, map[string]string{"invitation": invitation, "checksum": checksum},
			fmt.Sprintf("Next, on the machine that has the key, stop the signer or node, "+
				"and run this command, with DIR set to that signer's or node's home:\n\n"+
				"  tally signer send --home DIR --to %s --checksum %s > key.json\n", invitation, checksum))
	})
}

func (p binary) send() *cobra.Command {
	c := &cobra.Command{
		Use:   "send",
		Short: "Export this machine's key to another machine",
		Long: "Print the validator's key and last-sign state, encrypted for the machine that created the invitation. " +
			"--home is the home of a stopped signer, or of a stopped node that holds its own key.\n\n" +
			"Afterwards, the key can no longer sign on this machine. Repeating the command prints the same output.",
		Example: "  " + p.name + " send --home /srv/signer " +
			"--to 0x8a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c --checksum a305eaef > key.json",
	}
	to := c.Flags().String("to", "", "the `INVITATION` printed by "+p.name+" invite on the new machine")
	checksum := c.Flags().String("checksum", "", "the `CHECKSUM` printed with the invitation (required)")
	return withHome(c, func(home string, _ []string) error {
		if *to == "" {
			return program.Error(program.ExitUsage, errors.New("--to: missing"), "run `"+p.name+" invite` on the new machine to get an invitation")
		}
		// A key that is encrypted for a mistyped invitation is lost.
		copyAgain := "run `" + p.name + " invite` on the new machine again, and copy both values"
		if *checksum == "" {
			return program.Error(program.ExitUsage, errors.New("--checksum: missing, so nothing was sent"), copyAgain)
		}
		if !strings.EqualFold(*checksum, remotesigner.InvitationChecksum(*to)) {
			return program.Error(program.ExitUsage, errors.New("--to does not match --checksum, so nothing was sent"), copyAgain)
		}
		sealed, err := remotesigner.Send(nodehome.Dir(home), *to, slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil)))
		if err != nil {
			return homeFailure(err)
		}
		return json.NewEncoder(c.OutOrStdout()).Encode(sealed)
	})
}

func (p binary) receive() *cobra.Command {
	c := &cobra.Command{
		Use:     "receive FILE",
		Short:   "Import a key sent from another machine",
		Long:    "Import the key and last-sign state that `" + p.name + " send` encrypted for this machine.",
		Example: "  " + p.name + " receive --home /srv/signer key.json",
		Args:    cobra.ExactArgs(1),
	}
	module := p.moduleFlags(c)
	return withHome(c, func(home string, files []string) error {
		m, err := module.module()
		if err != nil {
			return err
		}
		data, err := textfile.Read(files[0], textfile.MaxBytes)
		if err != nil {
			return program.Error(program.ExitConfig, err, "")
		}
		sealed, err := remotesigner.ParseSealed(textfile.Plain(data))
		if err != nil {
			return program.Error(program.ExitConfig, fmt.Errorf("%s: %w", files[0], err), "")
		}
		received, err := remotesigner.Receive(remotesigner.Home(home), sealed, m, p.modules)
		if err != nil {
			return homeFailure(err)
		}
		return p.showIdentity(c, home, received)
	})
}

// show prints v as JSON if --json is set, and otherwise prints the text argument.
func show(c *cobra.Command, v any, text string) error {
	if asJSON, _ := c.Flags().GetBool("json"); asJSON {
		return json.NewEncoder(c.OutOrStdout()).Encode(v)
	}
	_, err := fmt.Fprint(c.OutOrStdout(), text)
	return err
}
