package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

func newMemberList() *cobra.Command {
	return listCommand(&cobra.Command{
		Use: "list", Short: "List all members, including removed ones", Example: "  tally member list --json",
		Long: "List all members, including removed ones. The list marks unconfirmed members, and pending recoveries of admin accounts.",
	}, (*client.Client).AllMembers, memberLine, "no members: the validators of this network are fixed\n")
}

func memberLine(m wire.Member) string {
	return fmt.Sprintf("%s  %s  power %d  %s  (%s)%s\n", m.Member, m.Status, m.Power, m.Name, strings.Join(m.Roles, ", "), recoveryNote(&m))
}

func newMemberShow() *cobra.Command {
	c := &cobra.Command{
		Use:     "show MEMBER",
		Short:   "Show a member, by the address of its admin account",
		Example: "  tally member show 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266",
	}
	return queryCommand(c, parseAddress, func(ctx context.Context, node *client.Client, admin crypto.Address) error {
		m, err := node.Member(ctx, admin)
		if err != nil {
			return err
		}
		text := memberText(m)
		if m.Recovery != nil && !asJSON(c) {
			text += clearsign.Online(ctx, node).RecoveryChoices(admin)
		}
		return show(c, m, text)
	})
}

func memberText(m *wire.Member) string {
	var t strings.Builder
	key, power := cmp.Or(textOf(m.ConsensusKey), "none"), fmt.Sprint(m.Power)
	if m.Power != m.Target {
		power += fmt.Sprintf(", changing to %d", m.Target)
	}
	fmt.Fprintf(&t, "member         %s\nname           %s\nstatus         %s\nroles          %s\nconsensus key  %s\npower          %s\n",
		m.Member, m.Name, m.Status, strings.Join(m.Roles, ", "), key, power)
	for _, id := range m.NodeIDs {
		fmt.Fprintf(&t, "node           %s\n", id)
	}
	fmt.Fprintf(&t, "open proposals %d\n", m.OpenProposals)
	return t.String() + recoveryText(m)
}

func newMemberValidators() *cobra.Command {
	return readCommand(&cobra.Command{
		Use:     "validators",
		Short:   "List the validators, their power and their recent signatures",
		Example: "  tally member validators",
	}, (*client.Client).Validators, validatorsText)
}

func validatorsText(v *wire.Validators) string {
	var t strings.Builder
	for _, item := range v.Items {
		name := item.Name
		if item.Member == nil {
			name = "(no member)"
		}
		fmt.Fprintf(&t, "0x%x  power %d of %d  signed %d of %d  %s\n", []byte(item.ConsensusAddress), item.Power, v.TotalPower, item.Signed, v.Window, name)
	}
	return t.String()
}

func newMemberNodesSet() *cobra.Command {
	c := &cobra.Command{
		Use:   "set NODEID…",
		Short: "Replace the list of your member's nodes that may connect",
		Long: "Replace the list of your member's nodes. Other nodes accept connections from the nodes on this list. " +
			"The list can have up to 16 node IDs. A node that is no longer listed is disconnected, " +
			"so omitting or mistyping your validator's ID can halt the chain permanently. " +
			"The sender must be the member's admin account.",
		Example: "  tally member nodes set 3b5ac5d0a9d4d1d8e2d9b1f0b2f5d7f3a1c2e4f6 9f0d2c4b6a8e1f3d5c7b9a0e2d4c6b8a1f3e5d7c",
		Args:    cobra.ArbitraryArgs,
	}
	none := c.Flags().Bool("none", false, "clear the list, so that none of the member's nodes may connect")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		if *none != (len(o.arguments) == 0) {
			o.fail(exitError(exitUsage, errors.New("pass either the IDs of all nodes that may connect, or --none"), ""))
		}
		op := &ledger.SetNodes{}
		for _, text := range o.arguments {
			var id ledger.NodeID
			o.fail(exitError(exitUsage, id.UnmarshalText([]byte(text)), "`tally init` prints a new node's ID, and `tally status` shows a running node's ID"))
			op.NodeIDs = append(op.NodeIDs, id)
		}
		slices.SortFunc(op.NodeIDs, func(a, b ledger.NodeID) int { return slices.Compare(a[:], b[:]) })
		return op
	})
}

func newMemberRotateKey() *cobra.Command {
	c := &cobra.Command{
		Use:   "rotate-key",
		Short: "Replace your validator's consensus key",
		Long: "Replace the consensus key of your member's validator with a key that has never been used. " +
			"The new key takes effect two blocks after the transaction. " +
			"Until then, the validator votes with the old key.\n\n" +
			"  1. Check that `tally health --can-stop` succeeds, or agree on a short halt.\n" +
			"  2. Create the key with `tally init --home NEXT`.\n" +
			"  3. Run `tally signer prove --home NEXT > proof.json`.\n" +
			"  4. Run this command with --proof proof.json.\n" +
			"  5. Wait until `tally member validators` lists the new key's address.\n" +
			"  6. Stop the node, replace its keys/priv_validator_key.json, and start it.\n" +
			"  7. Wait until `tally health --voting` succeeds on the node.\n\n" +
			"With a remote signer, create the key with `tally signer init --home NEXT`. " +
			"In step 6, stop the node and the old signer, set signer.key and signer.id, " +
			"and start the node and the new signer. For other signers, see docs/operate/remote-signers.md.\n\n" +
			"Never install the new key before step 5 is complete, because the network would still be waiting for votes " +
			"from the old key. Do not change data/priv_validator_state.json.",
		Example: "  tally member rotate-key --proof proof.json\n" +
			"  tally member rotate-key --key-file next/keys/priv_validator_key.json",
	}
	f, source := addSendFlags(c), addConsensusKeyFlags(c)
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		key, err := source.read(c)
		if err != nil {
			return err
		}
		cooldown := ""
		err = f.send(c, arguments, func(o *operationBuilder) ledger.Operation {
			if o.connected() {
				cooldown = cooldownHint(o.ctx, o.node, o.from.Address)
			}
			if source.bare == "" {
				o.proven = append(o.proven, key)
			}
			return &ledger.RotateValidatorKey{ConsensusKey: key}
		})
		if err != nil {
			return withHint(err, ledger.CodeKeyCooldown.String(), cooldown)
		}
		if f.out == "" && !asJSON(c) {
			address := key.Address()
			fmt.Fprintf(c.OutOrStdout(), "\nNext, when `tally member validators` lists 0x%x, stop the node,\n"+
				"install the new key, and start the node. Do not stop another validator until\n"+
				"`tally health --voting` succeeds on this one. See `tally member rotate-key --help` for details.\n", address[:])
		}
		return nil
	})
}

// cooldownHint describes when a member's key rotation cooldown ends. It returns "" if the member
// has never rotated its key, or if a query fails.
func cooldownHint(ctx context.Context, n *client.Client, member crypto.Address) string {
	m, err := n.Member(ctx, member)
	if err != nil || m.RotatedAt == 0 {
		return ""
	}
	cooldown := readParameter(ctx, n, "keyRotationCooldown")
	if cooldown == 0 {
		return ""
	}
	return fmt.Sprintf("the key was last rotated at %s, and can be rotated again from %s (keyRotationCooldown is %d seconds)",
		describe.UTC(m.RotatedAt), describe.UTC(m.RotatedAt+cooldown), cooldown)
}

// cardFlags are the flags of `tally member card`.
type cardFlags struct {
	name, address, networkID string
	admin                    string
	roles                    []string
	power                    uint64
	keys                     *keyFlags
}

func newMemberCard() *cobra.Command {
	c := &cobra.Command{
		Use:   "card",
		Short: "Print the organisation's signed member card",
		Long: "Print the member card of the organisation whose node is in --home. The card lists its name, " +
			"admin account, public keys and node address, and is signed by each of those keys. It contains no secrets.\n\n" +
			"Send the card to the other founders for `tally genesis create`, or to a member that will propose your admission.",
		Example: "  tally member card --home /srv/tally > bank-a.json\n" +
			"  tally member card --home /srv/tally --address node.bank-a.example:26656 --network-id eu-clearing",
	}
	home := nodecmd.HomeFlag(c)
	f := cardFlags{}
	c.Flags().StringVar(&f.name, "name", "", "the organisation's `NAME`; defaults to the name given to tally init")
	c.Flags().StringVar(&f.address, "address", "", "the `HOST:PORT` at which peers reach the node; defaults to the address in its configuration")
	c.Flags().StringVar(&f.networkID, "network-id", "", "restrict the card to the network with this `ID`; if omitted, the card is valid for any network")
	c.Flags().StringSliceVar(&f.roles, "roles", []string{"validator", "issuer", "registrar"},
		"comma-separated `ROLES` to request: validator, issuer, registrar or auditor")
	c.Flags().Uint64Var(&f.power, "power", card.DefaultPower, "the consensus voting power, "+
		"a `NUMBER` of at least 1000000, or 0 if the member is not a validator; from protocol 3, it must be even")
	c.Flags().StringVar(&f.admin, "admin", "", "the admin `KEY`, by address or file; defaults to the signer program's key, or the key created by tally init")
	f.keys = addSigningFlags(c)
	c.Flags().Lookup("keys").DefValue = "" // the fill method sets the default: the home's key directory
	return withAction(c, func(c *cobra.Command, _ []string) error {
		signed, err := f.sign(c, nodehome.Dir(*home))
		if err != nil {
			return err
		}
		if asJSON(c) {
			return json.NewEncoder(c.OutOrStdout()).Encode(signed)
		}
		_, err = c.OutOrStdout().Write(signed.Text())
		return err
	})
}

func (f *cardFlags) sign(c *cobra.Command, home nodehome.Dir) (*card.Card, error) {
	settings, err := nodecmd.LoadConfig(string(home))
	if err != nil {
		return nil, err
	}
	if err := f.fill(c, home); err != nil {
		return nil, err
	}
	roles, err := ledger.ParseRoles(f.roles)
	if err != nil {
		return nil, exitError(exitUsage, fmt.Errorf("--roles: %w", err), "")
	}
	if !roles.Has(ledger.RoleValidator) && !c.Flags().Changed("power") {
		f.power = 0
	}
	unsigned := card.Card{
		Name: f.name, Address: cmp.Or(f.address, peerAddress(settings)), Roles: roles.Names(), Power: f.power,
		NetworkID: f.networkID, Time: ledger.UnixTime(time.Now().Unix()),
	}
	if unsigned.Address == "" {
		return nil, exitError(exitUsage, errors.New("the card needs the address at which peers reach the node, but none is configured"),
			"pass --address host:port, or set p2p.external in "+home.ConfigFile())
	}
	signer, err := f.keys.signer(c, f.admin)
	if err != nil {
		return nil, err
	}
	admin := cardAdmin{signer, c.Context()}
	if settings.Signer.Listen == "" {
		signed, err := nodehome.SignCardWith(home, unsigned, admin, nil)
		return signed, exitError(exitConfig, err, "")
	}
	return signCardRemotely(c, settings, home, unsigned, admin)
}

// signCardRemotely signs a card when a remote signer holds the consensus key.
func signCardRemotely(c *cobra.Command, settings config.Config, home nodehome.Dir, unsigned card.Card, admin card.AdminKey) (*card.Card, error) {
	fmt.Fprintf(c.ErrOrStderr(), "waiting for the validator's signer at %s\n", settings.Signer.Listen)
	key, closeSigner, err := validator.CardSigner(settings, home, node.NewLogger(c.ErrOrStderr(), config.Log{Format: "text", Level: "error"}))
	if err != nil {
		return nil, nodecmd.Failure(err)
	}
	signed, err := nodehome.SignCardWith(home, unsigned, admin, key)
	return signed, exitError(exitConfig, errors.Join(err, closeSigner()), "")
}

// fill reads the defaults of omitted flags from the node's home.
func (f *cardFlags) fill(c *cobra.Command, home nodehome.Dir) error {
	if !c.Flags().Changed("keys") {
		f.keys.dir = home.KeysDir()
	}
	o, err := nodehome.ReadOrganisation(home)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exitError(exitConfig, err, "")
	}
	f.name = cmp.Or(f.name, o.Name)
	if f.admin == "" && !f.keys.external.isSet() && !o.Admin.IsZero() {
		f.admin = o.Admin.String()
	}
	if f.name == "" {
		return exitError(exitUsage, fmt.Errorf("the node in %s was created without an organisation name", home),
			"pass --name, and the admin key with --admin (`tally key new` creates a key)")
	}
	return nil
}

// peerAddress returns the configured address at which peers reach the node, or "" if the node
// has only a wildcard listen address.
func peerAddress(s config.Config) string {
	for _, address := range []string{s.P2P.External, s.P2P.Listen} {
		if config.CheckAddress(address) == nil {
			return address
		}
	}
	return ""
}

func readCard(file string) (*card.Card, error) {
	c, err := genesis.ReadCard(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, exitError(exitConfig, err, "pass the founders' card files")
	}
	return c, exitError(exitConfig, err, "create the card with `tally member card`, and do not edit it")
}
