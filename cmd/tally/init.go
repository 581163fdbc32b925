package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/consensuskey"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// initFlags are the flags of `tally init`.
type initFlags struct {
	name, moniker, address string
	memberFrom             string
	rpcListen, metrics     string
	rpcPublic              bool
	signer                 config.Signer
	keys                   keyFlags
	light                  *bool
}

func newInit() *cobra.Command {
	c := &cobra.Command{
		Use:   "init",
		Short: "Create a node's home directory, keys and configuration",
		Long: "Create a node in --home, with a node key, a consensus key and a config.toml that explains every setting. " +
			"Existing files are never replaced.\n\n" +
			"Use --name for an organisation that founds or joins a network. This flag also creates the organisation's encrypted admin key.\n\n" +
			"With --signer-listen and --signer-key, a remote signer holds the consensus key instead. " +
			"`tally signer init` creates a signer and prints these flags.",
		Example: "  tally init --home /srv/tally --name \"Bank A\" --address node.bank-a.example:26656\n" +
			"  tally init --home /srv/tally --moniker reader-1",
	}
	home := nodecmd.HomeFlag(c)
	f := initFlags{}
	c.Flags().StringVar(&f.name, "name", "", "the organisation's `NAME` on the ledger; also creates its admin key")
	c.Flags().StringVar(&f.memberFrom, "member-from", "", "instead of --name: "+
		"copy the organisation's name and encrypted account keys from the node in `DIR`, as for a successor network")
	c.Flags().StringVar(&f.moniker, "moniker", "", "the `NAME` that the node shows to its peers; defaults to --name, then the host name")
	c.Flags().StringVar(&f.address, "address", "", "the `HOST:PORT` at which peers reach the node; the node listens on that port")
	c.Flags().StringVar(&f.rpcListen, "rpc-listen", config.Default().RPC.Listen, "the `HOST:PORT` on which to serve JSON-RPC")
	c.Flags().BoolVar(&f.rpcPublic, "rpc-public", false, "let everyone who can reach --rpc-listen read the ledger; "+
		"otherwise an address other than loopback needs rpc.keys_file and TLS")
	c.Flags().StringVar(&f.metrics, "metrics-listen", config.Default().Metrics.Listen, "the `HOST:PORT` on which to serve metrics and health checks")
	c.Flags().StringVar(&f.keys.passphraseFile, "passphrase-file", "",
		"a `FILE` whose first line is the admin key's passphrase; if omitted, use $"+passphraseVariable+" or prompt")
	c.Flags().StringVar(&f.signer.Listen, "signer-listen", "", "the `HOST:PORT` on which to listen for the remote signer")
	c.Flags().StringVar(&f.signer.Key, "signer-key", "", "the remote signer's public consensus `KEY`")
	c.Flags().StringVar(&f.signer.ID, "signer-id", "", "the only signer `ID` to accept; omit it for Horcrux, whose ID changes at every start")
	f.light = lightFlag(c)
	return withAction(c, func(c *cobra.Command, _ []string) error { return f.create(c, nodehome.Dir(*home)) })
}

func (f *initFlags) create(c *cobra.Command, home nodehome.Dir) error {
	if f.memberFrom != "" {
		return f.createFrom(c, home, nodehome.Dir(f.memberFrom))
	}
	settings, err := f.settings(c, home)
	if err != nil {
		return err
	}
	if !c.Flags().Changed("name") {
		identity, err := nodehome.Init(home, settings)
		if err != nil {
			return initFailure(err)
		}
		return showIdentity(c, home, identity, settings.Signer)
	}
	if err := nodehome.CheckName(f.name); err != nil {
		return exitError(exitUsage, fmt.Errorf("--%w", err), "pass the organisation's name as other members should see it")
	}
	if _, err := os.Lstat(home.ConfigFile()); err == nil { // fail before prompting for a passphrase
		return initFailure(fmt.Errorf("init %s: %s: %w", home, home.ConfigFile(), fs.ErrExist))
	}
	admin, err := crypto.GenerateKey()
	if err != nil {
		return err
	}
	passphrase, err := f.keys.newPassphrase(c, "new passphrase for the admin key "+admin.Address().String())
	if err != nil {
		return err
	}
	organisation := nodehome.Organisation{Name: f.name, Admin: admin.Address()}
	identity, err := nodehome.InitMember(home, settings, organisation, func(dir string) error {
		_, err := keystore.Store(dir, admin, passphrase, *f.light)
		return err
	})
	if err != nil {
		return initFailure(err)
	}
	return showOrganisation(c, home, identity, organisation, f.address, settings.Signer)
}

// createFrom creates a node for the organisation that owns the node in `old`. The node and consensus keys are new.
func (f *initFlags) createFrom(c *cobra.Command, home, old nodehome.Dir) error {
	organisation, err := nodehome.ReadOrganisation(old)
	if err := cmp.Or(err, nodehome.CheckName(organisation.Name)); err != nil {
		return exitError(exitConfig, fmt.Errorf("--member-from: %w", err),
			"give a home that was created with --name; or omit the flag, and pass --name and --admin to `tally member card`")
	}
	f.name, f.keys.dir = organisation.Name, old.KeysDir()
	settings, err1 := f.settings(c, home)
	keys, skipped, err2 := f.keys.list()
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	identity, err := nodehome.InitMember(home, settings, organisation, func(dir string) error {
		for _, key := range keys {
			data, err := keystore.ReadFile(key.File)
			if err == nil {
				err = atomicfile.WriteNew(filepath.Join(dir, filepath.Base(key.File)), 0o600, atomicfile.Bytes(data))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return initFailure(err)
	}
	if !slices.ContainsFunc(keys, func(k keyFile) bool { return k.Address == organisation.Admin }) {
		skipped = append(skipped, fmt.Errorf("%s has no key for %s; "+
			"pass a current admin key to `tally member card` with --admin", old.KeysDir(), organisation.Admin))
	}
	for _, problem := range skipped {
		c.PrintErrf("Warning: a key was not copied: %v.\n", problem)
	}
	return showOrganisation(c, home, identity, organisation, f.address, settings.Signer)
}

func initFailure(err error) error {
	return cmp.Or(exitErrorIf(err, fs.ErrExist, exitConfig, "choose another --home, or remove the existing directory if its keys are no longer needed"), err)
}

func (f *initFlags) settings(c *cobra.Command, home nodehome.Dir) (config.Config, error) {
	s := config.Default()
	s.Moniker = defaultMoniker(f.name)
	if c.Flags().Changed("moniker") {
		s.Moniker = f.moniker
	}
	s.RPC.Listen, s.RPC.Public = f.rpcListen, f.rpcPublic
	s.Metrics.Listen = f.metrics
	s.Signer = f.signer
	if f.address != "" {
		if err := config.CheckAddress(f.address); err != nil {
			return s, exitError(exitUsage, fmt.Errorf("--address %w", err), "")
		}
		s.P2P.External, s.P2P.Listen = f.address, listenAddressFor(f.address)
	}
	if err := s.Validate(); err != nil {
		return s, exitError(exitUsage, err, "correct --moniker, --address, --rpc-listen, --metrics-listen or --signer-…")
	}
	for _, unsafe := range s.UnsafeSettings(string(home)) { // no error, because API keys are created after the home
		warn(c, "%v", unsafe)
	}
	if key := s.Signer.ConsensusKey(); key != nil {
		return s, exitError(exitUsage, prefixError("--signer-key", consensuskey.Check(ledger.ConsensusKey(key))), "copy the key from the signer again")
	}
	return s, nil
}

// listenAddressFor returns the listen address for an external address: the same port on all interfaces,
// or the address itself if it is a loopback address.
func listenAddressFor(address string) string {
	host, port, _ := net.SplitHostPort(address) // the caller has checked it
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsLoopback() {
		return address
	}
	return net.JoinHostPort("0.0.0.0", port)
}

// defaultMoniker converts name, or the host name if name is empty, to a valid moniker.
func defaultMoniker(name string) string {
	if name == "" {
		name, _ = os.Hostname() // an empty name falls back to the default below
	}
	plain := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '_'
		}
		return r
	}, name)
	return cmp.Or(strings.TrimSpace(plain[:min(len(plain), 64)]), config.Default().Moniker)
}

// initDocument is the JSON output of `tally init`. Organisation is nil without --name.
type initDocument struct {
	Home nodehome.Dir `json:"home"`
	nodehome.Identity
	*nodehome.Organisation
}

func showIdentity(c *cobra.Command, home nodehome.Dir, identity nodehome.Identity, signer config.Signer) error {
	return show(c, initDocument{home, identity, nil}, identityText(home, identity)+signerText(identity, signer)+fmt.Sprintf(`
Next, have a member list this node's ID with "tally member nodes set", or, on a
network without members, add it to the other nodes' p2p.peers. Then run:

  tally join --home %s --genesis genesis.json

To found or join a network as an organisation, use --name.
`, program.ShellWord(string(home))))
}

func identityText(home nodehome.Dir, identity nodehome.Identity) string {
	return fmt.Sprintf(`Created a node in %s

  node ID             %s
  consensus key       0x%x
  validator address   0x%s
`, home, identity.NodeID, identity.ConsensusKey, strings.ToLower(identity.ValidatorAddress))
}

// signerText explains how to start the node's remote signer. It is empty if the node has none.
func signerText(identity nodehome.Identity, signer config.Signer) string {
	if signer.Listen == "" {
		return ""
	}
	host, port, err := net.SplitHostPort(signer.Listen)
	if ip := net.ParseIP(host); err != nil || host == "" || ip != nil && ip.IsUnspecified() {
		host = "HOST"
	}
	return fmt.Sprintf(`
Start the signer and leave it running, because it must also sign the member card.
Replace NETWORK with the network's existing or planned ID:

  tally signer start --home SIGNER --network NETWORK --node %s@%s
`, identity.NodeID, net.JoinHostPort(host, port))
}

func showOrganisation(c *cobra.Command, home nodehome.Dir, identity nodehome.Identity, o nodehome.Organisation, address string, signer config.Signer) error {
	option := ""
	if address == "" {
		option = " --address HOST:PORT"
	}
	return show(c, initDocument{home, identity, &o}, identityText(home, identity)+fmt.Sprintf(`  organisation        %s
  admin account       %s

Keep a copy of %s, and the passphrase, in a safe place.
Anyone who has the admin key can act and vote as the organisation.
%s
Next, create the organisation's card. Send it to the other founders, or to the
member that will propose your admission:

  tally member card --home %s%s > card.json
`, o.Name, o.Admin, home.KeysDir(), signerText(identity, signer), program.ShellWord(string(home)), option))
}
