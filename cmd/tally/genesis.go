package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// createFlags are the flags of `tally genesis create`.
type createFlags struct {
	networkID, time    string
	chainID, protocol  uint64
	policy, settlement string
	settlementFlags    []string
	file, output       string
}

func newGenesisCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create CARD...",
		Short: "Create a genesis document from the founders' cards",
		Long: "Create the genesis document of a network whose founding members are described by the cards. " +
			"The same flags and cards, in any order, always produce identical bytes, " +
			"so every founder can create the document independently. An existing file is never replaced.\n\n" +
			"By default, the network starts with the latest protocol version, and its chain ID is derived from the network ID and the cards. " +
			"Founders with different releases should pass the same --chain-id, and the same --protocol as a number that every release supports.\n\n" +
			"--settlement defines the settlement asset, which is the asset that a wallet's Send button transfers. " +
			"Its ISSUER is a member's name or admin address, and is optional if only one member has the issuer role.\n\n" +
			"--settlement-flags gives that issuer powers, which can never be added or removed later. " +
			"Without clawback, nobody can recover the funds of a lost or stolen key. With it, the issuer can take any balance. " +
			"See docs/network/founding.md#choosing-the-issuers-powers.\n\n" +
			"--file reads the rest of the initial state from a JSON object with any of params, settlement, assets, accounts and balances, as in app_state.",
		Example: "  tally genesis create --network-id eu-clearing --settlement EUR:2:Euro:\"Bank A\" bank-a.json bank-b.json bank-c.json bank-d.json\n" +
			"  tally genesis create --network-id eu-clearing --time 2026-03-01T08:00:00Z --file start.json --output genesis.json cards/*.json",
		Args: cobra.ArbitraryArgs,
	}
	f := createFlags{}
	c.Flags().StringVar(&f.networkID, "network-id", "",
		"the network's `ID`: 1 to 50 letters, digits, dots, hyphens or underscores; never reuse the ID of another network")
	chainIDFlag(c, &f.chainID)
	protocolFlag(c, &f.protocol)
	c.Flags().StringVar(&f.time, "time", "", "the genesis `TIME`, such as 2026-03-01T08:00:00Z; defaults to the time of the latest card")
	c.Flags().StringVar(&f.policy, "policy", "", "the account `POLICY`: admitted (the default; "+
		"a member must admit each account) or open (any address can receive funds)")
	c.Flags().StringVar(&f.settlement, "settlement", "", "the settlement asset, as `SYMBOL:DECIMALS:NAME:ISSUER`")
	c.Flags().StringSliceVar(&f.settlementFlags, "settlement-flags", nil,
		"the settlement asset's permanent `FLAGS`: any of "+strings.Join(describe.AssetFlags, ", ")+"; defaults to none")
	c.Flags().StringVar(&f.file, "file", "", "a JSON `FILE` with the rest of the initial state")
	c.Flags().StringVar(&f.output, "output", "genesis.json", "the `FILE` to write; - for standard output")
	return withAction(c, f.create)
}

func (f *createFlags) create(c *cobra.Command, files []string) error {
	if f.networkID == "" {
		return exitError(exitUsage, errors.New("--network-id is missing"), "choose an ID that no other network has used, such as eu-clearing-1")
	}
	if f.settlement == "" && len(f.settlementFlags) > 0 {
		return exitError(exitUsage, errors.New("--settlement-flags needs --settlement"),
			"for an asset in --file, set its flags in that file: see docs/reference/start-file.md")
	}
	cards, err := tryMapItems(files, readCard)
	if err != nil {
		return err
	}
	founding, err := f.founding(cards)
	if err != nil {
		return err
	}
	if err := f.write(c, founding); err != nil {
		return err
	}
	warnOfLargeGenesis(c, founding)
	return nil
}

// chainIDFlag adds --chain-id to a command that creates a genesis document. If the flag is omitted, id stays 0.
func chainIDFlag(c *cobra.Command, id *uint64) {
	c.Flags().Uint64Var(id, "chain-id", 0, "the new network's permanent chain `ID` for Ethereum wallets, which no other network may use; "+
		"defaults to a 31-bit number that is derived from the network ID and the cards")
}

// write writes the document to --output, and describes it unless the output is a stream.
func (f *createFlags) write(c *cobra.Command, founding genesis.Founding) error {
	document, err := founding.Document()
	if err != nil {
		return exitError(exitConfig, err, "")
	}
	if isStream(f.output) {
		warnOfFoundingPowers(c, founding.Cards)
		return writeStream(c, f.output, atomicfile.Bytes(document))
	}
	if err := writeNew(f.output, document); err != nil {
		return exitError(exitConfig, err, "choose another --output, or remove that file")
	}
	report, err := genesis.Describe(f.output)
	if err != nil {
		return err
	}
	return show(c, report, genesisText(report)+fmt.Sprintf("\nWrote %s. "+
		"Each founder should compare the hash with the others over a\nseparate channel, and then run:\n\n"+
		"  tally genesis install --home HOME %s\n", f.output, program.ShellWord(f.output)))
}

// largeGenesisEntries is the number of accounts, or of balances, above which a genesis document approaches the
// capacity of the Helm chart.
const largeGenesisEntries = 3000

// warnOfLargeGenesis advises against listing many customers in the start file.
func warnOfLargeGenesis(c *cobra.Command, f genesis.Founding) {
	if max(len(f.Accounts), len(f.Balances)) > largeGenesisEntries {
		fmt.Fprintf(c.ErrOrStderr(), `
WARNING: --file lists %s and %s.
A large genesis document may not fit in the Helm chart, and is copied into every
full receipt proof. Consider admitting and funding customers after the start:
see docs/reference/start-file.md#adding-many-customers.
`, english.Plural(len(f.Accounts), "account", ""), english.Plural(len(f.Balances), "balance", ""))
	}
}

// writeNew durably creates a file. If the file exists with different content, writeNew fails.
func writeNew(path string, data []byte) error {
	err := atomicfile.WriteNew(path, 0o644, atomicfile.Bytes(data))
	if errors.Is(err, os.ErrExist) {
		if existing, err := textfile.Read(path, int64(len(data))); err == nil && bytes.Equal(existing, data) {
			return nil
		}
		return fmt.Errorf("%s already exists with different content", path)
	}
	return prefixError("write "+path, err)
}

func (f *createFlags) founding(cards []*card.Card) (genesis.Founding, error) {
	founding := genesis.Founding{
		NetworkID: f.networkID,
		ChainID:   f.chainID,
		Protocol:  f.protocol,
		Cards:     cards,
		Params:    ledger.NewGenesisParams(ledger.DefaultParams()),
	}
	if f.file != "" {
		if err := readStartFile(f.file, &founding); err != nil {
			return founding, exitError(exitConfig, err, "")
		}
	}
	founding.Params.AccountPolicy = cmp.Or(f.policy, founding.Params.AccountPolicy)
	var err error
	if founding.Time, err = parseGenesisTime(f.time); err != nil {
		return founding, err
	}
	if f.settlement != "" {
		asset, err := parseSettlement(f.settlement, cards)
		if err != nil {
			return founding, exitError(exitUsage, fmt.Errorf("--settlement %q: %w", f.settlement, err),
				"use SYMBOL:DECIMALS:NAME:ISSUER, such as EUR:2:Euro:\"Bank A\"")
		}
		if asset.Flags, err = parseAssetFlags("--settlement-flags", f.settlementFlags); err != nil {
			return founding, err
		}
		founding.Settlement, founding.Assets = asset.Symbol, append([]ledger.GenesisAsset{asset}, founding.Assets...)
	}
	if founding.Settlement == "" {
		return founding, exitError(exitUsage, errors.New("the network needs a settlement asset"),
			"pass --settlement SYMBOL:DECIMALS:NAME:ISSUER, such as EUR:2:Euro:\"Bank A\", or set settlement and assets in --file")
	}
	return founding, nil
}

// parseGenesisTime parses the value of --time. It returns the zero time for an empty value.
func parseGenesisTime(text string) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil && text != "" {
		return at, exitError(exitUsage, fmt.Errorf("--time %q is not a valid time", text), "use the format 2026-03-01T08:00:00Z")
	}
	return at, nil
}

// parseSettlement parses SYMBOL:DECIMALS:NAME:ISSUER. ISSUER is optional only if exactly one member
// has the issuer role, because the command must not guess who may create money.
func parseSettlement(text string, cards []*card.Card) (a ledger.GenesisAsset, err error) {
	parts := strings.SplitN(text, ":", 4)
	if len(parts) < 3 {
		return a, errors.New("the value has fewer than three parts")
	}
	decimals, err := strconv.ParseUint(parts[1], 10, 8)
	if err != nil {
		return a, fmt.Errorf("%q is not a valid number of decimals", parts[1])
	}
	a = ledger.GenesisAsset{Symbol: parts[0], Name: parts[2], Decimals: uint8(decimals)}
	var issuers []string
	for _, c := range cards {
		if roles, err := ledger.ParseRoles(c.Roles); err == nil && roles.Has(ledger.RoleIssuer) {
			issuers = append(issuers, fmt.Sprintf("%q", c.Name))
			a.Issuer = c.Admin
		}
	}
	if len(parts) == 4 {
		a.Issuer, err = findIssuer(parts[3], cards)
		return a, err
	}
	if len(issuers) != 1 {
		return a, fmt.Errorf("the issuer is missing: choose one of %s", strings.Join(issuers, ", "))
	}
	return a, nil
}

func findIssuer(name string, cards []*card.Card) (crypto.Address, error) {
	address, notAddress := pasted.Address(name)
	var names []string
	for _, c := range cards {
		if c.Name == name || notAddress == nil && c.Admin == address {
			return c.Admin, nil
		}
		names = append(names, fmt.Sprintf("%q", c.Name))
	}
	return crypto.Address{}, fmt.Errorf("the issuer %q is not a member: choose one of %s", name, strings.Join(names, ", "))
}

func newGenesisVerify() *cobra.Command {
	c := &cobra.Command{
		Use:     "verify [FILE] [CARD...]",
		Aliases: []string{"show"},
		Short:   "Verify and summarise a genesis document",
		Long: "Verify the genesis document FILE, or the one in --home, as a node does at startup: every field, " +
			"and the three signatures on each member's card. Each CARD must appear in the document unchanged.\n\n" +
			"The output shows the members, the assets with their largest balances, the accounts with other keys than their own, " +
			"the parameters that differ from the defaults, and the file's SHA-256 hash, as printed by `sha256sum`. " +
			"All founders should compare the hash over a separate channel before starting their nodes.\n\n" +
			"With --from, the document of a successor network is also compared with the old chain, " +
			"by repeating `tally genesis export`. The exit code is 9 if they differ. " +
			"Like the export, this needs --accept strandedDeposits if the successor stops deposit assets from converting.",
		Example: "  tally genesis verify genesis.json\n  tally genesis verify successor/genesis.json --last-block 811 --from /mnt/archive\n" +
			"  tally genesis verify genesis.json my-card.json\n  tally genesis verify --home /srv/tally --json",
	}
	home := nodecmd.HomeFlag(c)
	sources := sourceFlags(c, "for a successor: the home `DIR` of a stopped node of the old network, or its archive; can be repeated")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		path := nodehome.Dir(*home).GenesisFile()
		if len(arguments) > 0 {
			path, arguments = arguments[0], arguments[1:]
		}
		report, err := genesis.Describe(path)
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		cards, err := tryMapItems(arguments, readCard)
		if err != nil {
			return err
		}
		for i, given := range cards {
			if err := report.Includes(given); err != nil {
				return exitError(exitConfig, fmt.Errorf("%s and %s: %w", path, arguments[i], err), "do not use this document until the difference is explained")
			}
		}
		if len(sources.Sources) > 0 || sources.LastBlock > 0 {
			return verifySuccessor(c, path, *sources)
		}
		return show(c, report, genesisText(report))
	})
}

func newGenesisInstall() *cobra.Command {
	c := &cobra.Command{
		Use:   "install FILE",
		Short: "Verify a genesis document and install it in a node's home",
		Long: "Verify the genesis document FILE, copy it into --home, " +
			"and add the other founders' nodes to p2p.peers in config.toml. Other settings are unchanged.\n\n" +
			"The node must belong to a founder, unless --join is set. Another network's genesis document is never replaced.",
		Example: "  tally genesis install --home /srv/tally genesis.json",
	}
	joins := c.Flags().Bool("join", false, "join an existing network as an organisation that is not a founder")
	return localCommand(c, func(n localNode, arguments []string) error {
		done, err := genesis.Install(n.dir(), arguments[0], *joins)
		if errors.Is(err, genesis.ErrNotFounder) {
			return exitError(exitConfig, err, "to join an existing network, add --join")
		}
		if errors.Is(err, genesis.ErrSecondNode) {
			return exitError(exitConfig, err, "only one node can use a consensus key; for a second node, create a replica with "+
				"`tally init` in a new directory, without the --signer flags, and install the document there with --join. "+
				"To move the validator to it later, see docs/operate/remote-signers.md#moving-a-validator-to-a-replica")
		}
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		text := fmt.Sprintf("%s is now a node of %q, a founder of %s.\n\n  hash    %s\n", done.Home, done.Member,
			done.Report.NetworkID, done.Hash)
		next := "when all founders have the same hash"
		if done.Member == "" {
			text = fmt.Sprintf("%s is now a node of %s.\n\n  hash    %s\n", done.Home, done.Report.NetworkID, done.Hash)
			next = "when a member has confirmed this hash over a separate channel and the network has admitted you"
		}
		for _, peer := range done.Peers {
			text += "  peer    " + peer + "\n"
		}
		return show(c, done, text+fmt.Sprintf("\nNext, %s:\n\n  tally start --home %s\n", next, program.ShellWord(string(done.Home))))
	})
}

// maxStartFileBytes limits the size of a start file: the initial state given with --file.
const maxStartFileBytes = 64 << 20

// readStartFile reads a start file into f. Fields that the file omits are unchanged.
func readStartFile(path string, f *genesis.Founding) error {
	data, err := textfile.Read(path, maxStartFileBytes)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	if data, err = textfile.Decode(data); err != nil {
		return fmt.Errorf("--file %s: %w", path, err)
	}
	return f.ParseStartFile("--file "+path, data)
}
