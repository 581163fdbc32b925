package genesis

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// startSchema is the part of app_state that a start file may set. Fields with a natural default
// are optional; nothing may be null.
var startSchema = jsonfile.Schema{}.Optional("settlement").
	OptionalObject("params", jsonfile.Schema{}.
		Optional("accountPolicy", "maxNewAccounts", "maxMultiPartyLifetime", "maxBlockSignatures", "maxBlockLegs",
			"maxBlockBytes", "minProposalDelay", "keyRotationCooldown").
		OptionalObject("thresholds", jsonfile.Required("action", "numerator", "denominator"))).
	OptionalObject("assets", jsonfile.Required("symbol", "name", "decimals", "issuer").Optional("cap", "flags")).
	OptionalObject("accounts", jsonfile.Required("address").Optional("threshold", "member").
		OptionalObject("keys", jsonfile.Required("address", "weight"))).
	OptionalObject("balances", jsonfile.Required("account", "symbol", "amount"))

// startFile is a parsed start file. It is kept so that validation errors can cite line numbers.
type startFile struct {
	name   string
	data   []byte
	assets int // the number of assets in the file, which come last in Founding.Assets
}

// ParseStartFile sets the parameters, assets, accounts and balances that a start file lists. Fields that the file
// omits keep their current values in f. The name argument identifies the file in errors from this method and from
// Document.
func (f *Founding) ParseStartFile(name string, data []byte) error {
	fields := struct {
		Params     *ledger.GenesisParams    `json:"params"`
		Settlement *string                  `json:"settlement"`
		Assets     *[]ledger.GenesisAsset   `json:"assets"`
		Accounts   *[]ledger.GenesisAccount `json:"accounts"`
		Balances   *[]ledger.GenesisBalance `json:"balances"`
	}{&f.Params, &f.Settlement, &f.Assets, &f.Accounts, &f.Balances}
	if err := jsonfile.UnmarshalStrict(data, startSchema, &fields); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	f.start = startFile{name, data, len(f.Assets)}
	return nil
}

// appStatePrefix precedes the field name in the ledger's validation errors.
const appStatePrefix = "genesis app_state: "

var (
	// fieldPath matches the field that a validation error starts with.
	fieldPath = regexp.MustCompile(`^[\w.\[\]]*`)
	listItem  = regexp.MustCompile(`^(\w+)\[(\d+)\]`)
)

// inStartFile rewrites a validation error to name a line of the start file, if the invalid field came from that
// file. It adjusts list indexes, because the genesis document's lists have extra entries before those from the
// start file.
func (f Founding) inStartFile(err error) error {
	_, problem, _ := strings.Cut(err.Error(), appStatePrefix)
	if m := listItem.FindStringSubmatch(problem); m != nil {
		added := map[string]int{"accounts": len(f.Cards), "assets": len(f.Assets) - f.start.assets}
		i, _ := strconv.Atoi(m[2]) // the pattern matched digits
		problem = fmt.Sprintf("%s[%d]%s", m[1], i-added[m[1]], problem[len(m[0]):])
	}
	if line := jsonfile.Line(f.start.data, fieldPath.FindString(problem)); line > 0 {
		return fmt.Errorf("%s: line %d: %s", f.start.name, line, problem)
	}
	return err
}
