package devnet

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// Description has everything that a client needs to use a devnet. It is printed if Options.JSON is set.
type Description struct {
	NetworkID string    `json:"networkId"`
	ChainID   uint64    `json:"chainId"`
	Protocol  uint64    `json:"-"`       // the active protocol version, for Options.Ready
	RPC       []string  `json:"rpc"`     // a URL for each validator
	Metrics   []string  `json:"metrics"` // a URL for each validator
	Explorer  string    `json:"explorer"`
	Accounts  []Account `json:"accounts"`
	Assets    []Asset   `json:"assets"` // the settlement asset first
}

// Account is a funded account.
type Account struct {
	Address    crypto.Address `json:"address"`
	PrivateKey string         `json:"privateKey"` // 0x and 64 hexadecimal digits
}

// Asset is an asset that every funded account holds.
type Asset struct {
	Asset    crypto.Address `json:"asset"`
	Symbol   string         `json:"symbol"`
	Decimals uint8          `json:"decimals"`
}

// describe builds the network's Description.
func describe(o Options, network *ledger.Network) Description {
	d := Description{NetworkID: network.ID, ChainID: network.ChainID, Explorer: "http://" + o.Address(0, layout.ExplorerPort)}
	for i := range o.Validators {
		d.RPC = append(d.RPC, "http://"+o.Address(i, 0))
		d.Metrics = append(d.Metrics, "http://"+o.Address(i, layout.MetricsPorts)+"/metrics")
	}
	for _, key := range layout.Keys() {
		d.Accounts = append(d.Accounts, Account{key.Address(), "0x" + hex.EncodeToString(key.Bytes())})
	}
	for i, a := range layout.Assets {
		d.Assets = append(d.Assets, Asset{
			network.AssetAddress(crypto.Address{}, ledger.Nonce(i)), a.Symbol, a.Decimals,
		})
	}
	return d
}

// print writes the JSON line or the welcome screen.
func (d Description) print(o Options) error {
	if o.JSON {
		return json.NewEncoder(o.Out).Encode(d)
	}
	_, err := o.Out.Write([]byte(d.screen(o)))
	return err
}

// screen returns the welcome screen, which ends with the explorer's URL. It fits an 80×24 terminal
// unless the directory's path is long.
func (d Description) screen(o Options) string {
	var b strings.Builder
	fmt.Fprintf(&b,
		"Tallystick devnet: network %s, chain ID %d\nData directory: %s\nCtrl-C stops the network. "+
			"The next start resumes it; --reset starts over.\n\n", d.NetworkID, d.ChainID, o.Dir)
	fmt.Fprintf(&b, "JSON-RPC  %s%s\nMetrics   %s%s\n", d.RPC[0], o.ports(0), d.Metrics[0], o.ports(layout.MetricsPorts))
	for _, a := range d.Assets {
		fmt.Fprintf(&b, "Asset     %-6s %2d decimals  %s\n", a.Symbol, a.Decimals, a.Asset)
	}
	fmt.Fprintf(&b, "Accounts  %d, with a million of each asset. First address and private key:\n  %s\n  %s\n"+
		"These keys come from a public mnemonic. Never use them for real value.\n\n",
		len(d.Accounts), d.Accounts[0].Address, d.Accounts[0].PrivateKey)
	fmt.Fprintf(&b, "Try it in another terminal (use ./tally if you built it from source):\n  %s\n\n", strings.Join(d.examples(), "\n  "))
	more := ""
	if !o.Demo {
		more = "  (add --demo for example transactions)"
	}
	fmt.Fprintf(&b, "Explorer%s\n  %s\n", more, d.Explorer)
	return b.String()
}

// ports describes the port range of one kind of server, or returns "" for a single validator.
func (o Options) ports(first int) string {
	if o.Validators == 1 {
		return ""
	}
	return fmt.Sprintf("  (ports %d to %d)", o.BasePort+first, o.BasePort+first+o.Validators-1)
}

// examples returns commands for a transfer from the first account to the second. They pass --rpc because
// $TALLY_RPC may point to another node.
func (d Description) examples() []string {
	return []string{
		"echo " + layout.Mnemonic + " > words.txt",
		"tally key import words.txt",
		"tally transfer --rpc " + d.RPC[0] + " --asset USD --amount 12.34 \\",
		"  --from " + d.Accounts[0].Address.String() + " \\",
		"  --to " + d.Accounts[1].Address.String(),
	}
}
