package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/card"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

// createFlags say what is agreed upon besides the cards.
type createFlags struct {
	networkID, time    string
	chainID            uint64
	policy, settlement string
	file, output       string
}

func newGenesisCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create CARD...",
		Short: "Make a network's genesis document from its members' cards",
		Long: "Make the genesis document of a network whose members are those of the cards. The same cards in any\n" +
			"order and the same flags give the same bytes, on any machine and at any time, so any founder can\n" +
			"make it, and all can. Nothing that exists is replaced.\n\n" +
			"--settlement names the asset that a wallet's Send button moves, and who may issue it: a member's\n" +
			"name or admin address. --file is a JSON object of what else the network starts with: params,\n" +
			"settlement, assets, accounts and balances, as in app_state.",
		Example: "  tally genesis create --network-id eu-clearing --settlement EUR:2:Euro:\"Bank A\" bank-a.json bank-b.json bank-c.json bank-d.json\n" +
			"  tally genesis create --network-id eu-clearing --time 2026-03-01T08:00:00Z --file start.json --output genesis.json cards/*.json",
		Args: cobra.ArbitraryArgs,
	}
	f := createFlags{}
	c.Flags().StringVar(&f.networkID, "network-id", "", "the network's `ID`: 1 to 50 letters, digits, dots, hyphens, underscores; never used again for another")
	c.Flags().Uint64Var(&f.chainID, "chain-id", 0, "the `number` by which Ethereum wallets know the network; left out, it follows from the ID")
	c.Flags().StringVar(&f.time, "time", "", "the genesis `time`, such as 2026-03-01T08:00:00Z; left out, when the latest card was made")
	c.Flags().StringVar(&f.policy, "policy", "", "who may hold an account: `admitted` (those whom a member admits) or open (who receives); left out, admitted")
	c.Flags().StringVar(&f.settlement, "settlement", "", "the settlement asset, `SYMBOL:DECIMALS:NAME:ISSUER`")
	c.Flags().StringVar(&f.file, "file", "", "a JSON `file` of what else the network starts with")
	c.Flags().StringVar(&f.output, "output", "genesis.json", "the `file` to write; - for standard output")
	return running(c, func(c *cobra.Command, arguments []string) error { return f.create(c, arguments) })
}

func (f *createFlags) create(c *cobra.Command, files []string) error {
	if f.networkID == "" {
		return fails(exitUsage, errors.New("--network-id is missing"), "choose an ID that no network ever had, such as eu-clearing-1")
	}
	cards, err := readCards(files)
	if err != nil {
		return err
	}
	founding, err := f.founding(cards)
	if err != nil {
		return err
	}
	document, err := founding.Document()
	if err != nil {
		return fails(exitConfig, err, "")
	}
	if f.output == "-" {
		warnOfFoundingPowers(c, cards)
		_, err := c.OutOrStdout().Write(document)
		return err
	}
	if err := writeNew(f.output, document); err != nil {
		return fails(exitConfig, err, "choose another --output, or remove that file")
	}
	report, err := genesis.Describe(f.output)
	if err != nil {
		return err
	}
	return show(c, report, genesisWords(report)+fmt.Sprintf("\n%s is written. Every founder: compare the hash with the others over another\nchannel, and then\n\n"+
		"  tally genesis install --home HOME %s\n", f.output, shellWord(f.output)))
}

// writeNew durably creates a file. It accepts an existing file only if it has the same content.
func writeNew(path string, data []byte) error {
	err := atomicfile.WriteNew(path, 0o644, atomicfile.Bytes(data))
	if errors.Is(err, os.ErrExist) {
		if have, read := os.ReadFile(path); read == nil && bytes.Equal(have, data) {
			return nil
		}
		return fmt.Errorf("%s already exists, and says something else", path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func (f *createFlags) founding(cards []*card.Card) (genesis.Founding, error) {
	founding := genesis.Founding{NetworkID: f.networkID, ChainID: f.chainID, Cards: cards, Params: ledger.NewGenesisParams(ledger.DefaultParams())}
	if f.file != "" {
		if err := readStart(f.file, &founding); err != nil {
			return founding, fails(exitConfig, err, "")
		}
	}
	if f.policy != "" {
		founding.Params.AccountPolicy = f.policy
	}
	if f.time != "" {
		at, err := time.Parse(time.RFC3339, f.time)
		if err != nil {
			return founding, fails(exitUsage, fmt.Errorf("--time %q is no time", f.time), "write it like 2026-03-01T08:00:00Z")
		}
		founding.Time = at
	}
	if f.settlement != "" {
		asset, err := parseSettlement(f.settlement, cards)
		if err != nil {
			return founding, fails(exitUsage, fmt.Errorf("--settlement %q: %w", f.settlement, err), "write it like EUR:2:Euro:\"Bank A\"")
		}
		founding.Settlement, founding.Assets = asset.Symbol, append([]ledger.GenesisAsset{asset}, founding.Assets...)
	}
	if founding.Settlement == "" {
		return founding, fails(exitUsage, errors.New("the network needs a settlement asset"),
			"give --settlement SYMBOL:DECIMALS:NAME:ISSUER, such as EUR:2:Euro:\"Bank A\", or settlement and assets in --file")
	}
	return founding, nil
}

// parseSettlement reads SYMBOL:DECIMALS:NAME:ISSUER. The issuer may be left out
// where only one member has that role: who may make money is not for this program
// to choose.
func parseSettlement(text string, cards []*card.Card) (a ledger.GenesisAsset, err error) {
	parts := strings.SplitN(text, ":", 4)
	if len(parts) < 3 {
		return a, errors.New("it has fewer than three parts")
	}
	decimals, err := strconv.ParseUint(parts[1], 10, 8)
	if err != nil {
		return a, fmt.Errorf("%q is no number of decimals", parts[1])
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
		a.Issuer, err = issuerCalled(parts[3], cards)
		return a, err
	}
	if len(issuers) != 1 {
		return a, fmt.Errorf("it must say who issues it, one of %s", strings.Join(issuers, ", "))
	}
	return a, nil
}

func issuerCalled(name string, cards []*card.Card) (crypto.Address, error) {
	address, notAddress := pasted.Address(name)
	var names []string
	for _, c := range cards {
		if c.Name == name || notAddress == nil && c.Admin == address {
			return c.Admin, nil
		}
		names = append(names, fmt.Sprintf("%q", c.Name))
	}
	return crypto.Address{}, fmt.Errorf("the issuer %q is none of the members: %s", name, strings.Join(names, ", "))
}

func newGenesisVerify() *cobra.Command {
	c := &cobra.Command{
		Use:     "verify [FILE] [CARD...]",
		Aliases: []string{"show"},
		Short:   "Check a genesis document and its cards, and say what it means",
		Long: "Check the genesis document FILE, or that in --home, as a node does before it starts: every field, and\n" +
			"the three signatures of each member's card. Then print its hash, which all founders compare over\n" +
			"another channel before they start, and say in words what network it makes. Each CARD that is given\n" +
			"must be in the document, unchanged. The hash is the SHA-256 of the file, as `sha256sum` prints it.",
		Example: "  tally genesis verify genesis.json\n  tally genesis verify genesis.json my-card.json\n  tally genesis verify --home /srv/tally --json",
		Args:    cobra.ArbitraryArgs,
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		path := nodehome.Dir(*home).GenesisFile()
		if len(arguments) > 0 {
			path, arguments = arguments[0], arguments[1:]
		}
		report, err := genesis.Describe(path)
		if err != nil {
			return fails(exitConfig, err, "")
		}
		cards, err := readCards(arguments)
		if err != nil {
			return err
		}
		for i, given := range cards {
			if err := report.Includes(given); err != nil {
				return fails(exitConfig, fmt.Errorf("%s and %s: %w", path, arguments[i], err), "do not start from this document before it is clear why")
			}
		}
		return show(c, report, genesisWords(report))
	})
}

func newGenesisInstall() *cobra.Command {
	c := &cobra.Command{
		Use:   "install FILE",
		Short: "Put a verified genesis document into a node's directory",
		Long: "Check the genesis document FILE, put it into --home, and add the other founders' nodes to p2p.peers\n" +
			"in its config.toml, where nothing else changes. The node in --home must be a founder's, or join the\n" +
			"network later, with --join. A home that has another network's document is left as it is.",
		Example: "  tally genesis install --home /srv/tally genesis.json",
	}
	home := homeFlag(c)
	joins := c.Flags().Bool("join", false, "the node's organisation is no founder, and joins the network that runs")
	return running(c, func(c *cobra.Command, arguments []string) error {
		if _, err := loadConfig(*home); err != nil {
			return err
		}
		done, err := genesis.Install(nodehome.Dir(*home), arguments[0], *joins)
		if errors.Is(err, genesis.ErrNoFounder) {
			return fails(exitConfig, err, "who joins the network later says so with --join")
		}
		if err != nil {
			return fails(exitConfig, err, "")
		}
		text := fmt.Sprintf("%s is a node of %q now, one of the %s founders of %s.\n\n  hash    %s\n", done.Home, done.Member,
			strconv.Itoa(len(done.Report.Members)), done.Report.NetworkID, done.Hash)
		next := "when all founders have the same hash"
		if done.Member == "" {
			text = fmt.Sprintf("%s is a node of %s now.\n\n  hash    %s\n", done.Home, done.Report.NetworkID, done.Hash)
			next = "when a member has told you the same hash over another channel, and its network has admitted you"
		}
		for _, peer := range done.Peers {
			text += "  peer    " + peer + "\n"
		}
		return show(c, done, text+fmt.Sprintf("\nNext, %s:\n\n  tally start --home %s\n", next, shellWord(string(done.Home))))
	})
}

// maxStartBytes bounds what a network starts with.
const maxStartBytes = 64 << 20

// readStart reads what a network starts with besides its members. What the file
// leaves out stays as it is.
func readStart(path string, f *genesis.Founding) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxStartBytes+1))
	if err == nil && len(data) > maxStartBytes {
		err = fmt.Errorf("more than %d bytes", maxStartBytes)
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return fmt.Errorf("--file %s: %w", path, err)
	}
	return f.ParseStartFile("--file "+path, data)
}

func genesisWords(r *genesis.Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "hash        %s\nnetwork     %s (chain %d)\nbegins      %s\n", r.Hash, r.NetworkID, r.ChainID, describe.UTC(r.Time))
	signed := "each proved by a card with three good signatures"
	if !r.Signed {
		signed = "without cards"
	}
	if len(r.Members) > 0 {
		fmt.Fprintf(&b, "\nMembers: %d, %s\n", len(r.Members), signed)
	}
	for _, m := range r.Members {
		fmt.Fprintf(&b, "  %s\n    admin     %s\n    roles     %s\n", m.Name, m.Admin, strings.Join(m.Roles, ", "))
		if m.Power > 0 {
			fmt.Fprintf(&b, "    power     %d, %s%% of the whole\n", m.Power, m.PowerPercent)
		}
		fmt.Fprintf(&b, "    key       %s\n", m.ConsensusKey)
		for _, id := range m.NodeIDs {
			fmt.Fprintf(&b, "    node      %s", id)
			if m.Address != "" {
				fmt.Fprintf(&b, "@%s", m.Address)
			}
			b.WriteByte('\n')
		}
	}
	are := "are"
	if r.StoppedBy == 1 {
		are = "is"
	}
	fmt.Fprintf(&b, "\nThe network stops while %d of its %d validators %s away (those with the most power).\n", r.StoppedBy, r.Validators, are)
	thresholdWords(&b, r.Thresholds)
	policy := "Only accounts that a member has admitted may act or receive."
	if r.AccountPolicy == "open" {
		policy = "Anybody may receive, and has an account then."
	}
	fmt.Fprintf(&b, "\nAccounts: %d at the start, %d balances. %s\n", r.Accounts, r.Balances, policy)
	for _, a := range r.Assets {
		issuer := a.IssuerName
		if issuer == "" {
			issuer = a.Issuer.String()
		}
		settlement := ""
		if a.Settlement {
			settlement = "; what a wallet's Send button moves"
		}
		fmt.Fprintf(&b, "  %s, %q, %d decimals, issued by %s%s\n", a.Symbol, a.Name, a.Decimals, issuer, settlement)
	}
	if left := time.Until(time.Unix(int64(r.Time), 0)); left > 0 {
		fmt.Fprintf(&b, "\nIt begins in %s: nodes that are started wait until then.\n", left.Round(time.Second))
	}
	for _, w := range r.Warnings {
		fmt.Fprintf(&b, "\nWarning: %s.\n", w)
	}
	return b.String()
}

func thresholdWords(b *strings.Builder, thresholds []genesis.ThresholdReport) {
	if len(thresholds) == 0 {
		return
	}
	fmt.Fprintf(b, "Votes that a proposal needs:\n")
	done := map[int]bool{}
	for _, t := range thresholds {
		if done[t.Needs] {
			continue
		}
		done[t.Needs] = true
		var actions []string
		for _, other := range thresholds {
			if other.Needs == t.Needs {
				actions = append(actions, other.Action)
			}
		}
		head := fmt.Sprintf("  %d of %d  ", t.Needs, t.Of)
		fmt.Fprintf(b, "%s%s\n", head, wrapped(actions, len(head)))
	}
}

// wrapped joins names with commas, in lines of helpColumns that begin after an
// indent.
func wrapped(names []string, indent int) string {
	var b strings.Builder
	column := indent
	for i, name := range names {
		if i > 0 {
			b.WriteByte(',')
			if column+len(name)+2 > helpColumns {
				b.WriteString("\n" + strings.Repeat(" ", indent))
				column = indent
			} else {
				b.WriteByte(' ')
			}
		}
		b.WriteString(name)
		column += len(name) + 2
	}
	return b.String()
}
