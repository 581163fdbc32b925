package consequence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Harm is a kind of irreversible damage that a signer must accept by name. The names are stable.
type Harm string

// The harms.
const (
	ChainHalt           Harm = "chainHalt"
	CommittedReserve    Harm = "committedReserve"
	LongExpiry          Harm = "longExpiry"
	RemovedPayee        Harm = "removedPayee"
	ReplacedFreeze      Harm = "replacedFreeze"
	RevivedKeys         Harm = "revivedKeys"
	ShortHistory        Harm = "shortHistory" // found by the duplicate checks, and not by this package
	StrandedAccounts    Harm = "strandedAccounts"
	StrandedAssets      Harm = "strandedAssets"
	StrandedDeposits    Harm = "strandedDeposits"
	SurvivingAllowances Harm = "survivingAllowances"
	SurvivingChoices    Harm = "survivingChoices"
	SurvivingHolds      Harm = "survivingHolds"
	UnsafeKey           Harm = "unsafeKey"
)

// risks completes the sentence "The transaction could …" for every harm.
var risks = map[Harm]string{
	ChainHalt:           "halt the chain",
	CommittedReserve:    "spend reserves on which customers' holds rely",
	LongExpiry:          "be sent long after you have signed it",
	RemovedPayee:        "pay an account that cannot spend or refund the funds",
	ReplacedFreeze:      "replace an amount that is already frozen",
	RevivedKeys:         "let the keys of a removed member's admin account or issuer act again",
	ShortHistory:        "repeat a payment that is in missing blocks",
	StrandedAccounts:    "leave customers and assets without a member",
	StrandedAssets:      "leave an asset permanently unusable",
	StrandedDeposits:    "permanently stop deposit assets from converting",
	SurvivingAllowances: "leave allowances usable that were granted earlier",
	SurvivingChoices:    "leave payments going to a bank that the old keys chose",
	SurvivingHolds:      "leave funds that should be frozen free to be captured",
	UnsafeKey:           "make a signer of a replaced key, or of an address that has no key",
}

// Harms returns every harm, sorted by name.
func Harms() []Harm { return slices.Sorted(maps.Keys(risks)) }

// ParseHarm returns the harm with the given name.
func ParseHarm(name string) (Harm, error) {
	if _, known := risks[Harm(name)]; !known {
		return "", fmt.Errorf("unknown name %q: must be one of %v", name, Harms())
	}
	return Harm(name), nil
}

// Risk completes the sentence "The transaction could …".
func (h Harm) Risk() string { return risks[h] }

// A Finding is something that a signer should know.
type Finding struct {
	Harm     Harm   // empty if the finding does not prevent signing
	Text     string // one or more lines; it can quote a node, so escape it for display
	FollowUp string // if not empty, what a signer who accepts Harm should do once the transaction is applied

	label string // replaces "warning" if the finding only informs
}

// Label returns the word that precedes the text of a finding that only informs, such as "revokes", or "".
func (f Finding) Label() string { return f.label }

// Findings are the result of an assessment.
type Findings []Finding

// Unaccepted returns the findings of harms that are not in accepted. The transaction must not be signed if there are any.
func (f Findings) Unaccepted(accepted []Harm) Findings {
	return slices.DeleteFunc(slices.Clone(f), func(x Finding) bool { return x.Harm == "" || slices.Contains(accepted, x.Harm) })
}

// Harms returns the distinct harms of the findings, in order of first appearance.
func (f Findings) Harms() (harms []Harm) {
	for _, x := range f {
		if x.Harm != "" && !slices.Contains(harms, x.Harm) {
			harms = append(harms, x.Harm)
		}
	}
	return harms
}

// Texts returns the text of each finding.
func (f Findings) Texts() (texts []string) {
	for _, x := range f {
		texts = append(texts, x.Text)
	}
	return texts
}

// Text formats the findings like the lines of a clearsign statement.
func (f Findings) Text() string {
	var t strings.Builder
	for _, x := range f {
		fmt.Fprintf(&t, "%-12s%s\n", cmp.Or(x.label, "warning"), strings.ReplaceAll(x.Text, "\n", "\n            "))
	}
	return t.String()
}
