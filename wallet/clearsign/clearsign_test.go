package clearsign

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	usd  = crypto.Address{19: 1}
	gold = crypto.Address{19: 2}
)

// informed is a Describer that knows one asset, one hold, one proposal and its proposer.
var informed = Describer{
	findAllowance: Offline.findAllowance,
	findChoices:   Offline.findChoices,
	findAsset: func(a crypto.Address) *wire.Asset {
		if a != usd {
			return nil
		}
		return &wire.Asset{Asset: usd, Symbol: "USD", Name: "US Dollar", Decimals: 2, Issuer: crypto.Address{19: 9}}
	},
	findHold: func(id crypto.Address) *wire.OpenHold {
		if id != (crypto.Address{19: 5}) {
			return nil
		}
		return &wire.OpenHold{
			Expiry: ledger.MaxJSONInteger,
			Hold:   id,
			From:   crypto.Address{19: 6},
			To:     crypto.Address{19: 7},
			Asset:  usd,
			Amount: ledger.NewAmount(5000),
		}
	},
	findMember: func(a crypto.Address) *wire.Member {
		if a != (crypto.Address{19: 8}) {
			return nil
		}
		return &wire.Member{Member: a, Name: "Bank\u202e \"A\""}
	},
	FindProposal: func(id ledger.ProposalID) *wire.Proposal {
		if id != 3 {
			return nil
		}
		return &wire.Proposal{Proposal: 3, Proposer: crypto.Address{19: 8}, Actions: ledger.ActionList{&ledger.ResolutionAction{Text: "We meet."}}}
	},
}

// Changing any field of any operation or action changes the statement, so the signer sees everything that is signed.
func TestChangingAnyFieldChangesTheTextShownToTheSigner(t *testing.T) {
	network, err := ledger.NewNetwork("test-net", 7077, usd, 2)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1_700_000_000, 0).UTC()
	body := ledger.Body{Sender: crypto.Address{19: 1}, Nonce: 1, ValidUntil: 1_700_000_600, Memo: "memo",
		Op: &ledger.PauseAsset{Asset: usd}}
	everyChange(t, "body", reflect.ValueOf(&body).Elem(), func() string { return Offline.Statement(network, &body, now) })
	for _, kind := range ledger.Kinds() {
		op := ledger.NewOperation(kind)
		fill(reflect.ValueOf(op).Elem(), 1)
		everyChange(t, kind.String(), reflect.ValueOf(op).Elem(), func() string { return Offline.Operation(usd, op) })
	}
	for _, kind := range ledger.AllActionKinds() {
		action := ledger.NewAction(kind)
		fill(reflect.ValueOf(action).Elem(), 1)
		everyChange(t, kind.String(), reflect.ValueOf(action).Elem(), func() string { return offlineAction(action) })
	}
}

// fill recursively sets every field of v to a value derived from seed. Lists get two items.
func fill(v reflect.Value, seed byte) {
	switch v.Kind() {
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[ledger.Amount]() {
			v.Set(reflect.ValueOf(ledger.NewAmount(1000 + uint64(seed))))
			return
		}
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				fill(v.Field(i), seed+byte(i))
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range v.Len() {
			fill(v.Index(i), seed+byte(i))
		}
	case reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), seed)
		}
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(seed % 3))
		if v.Type() == reflect.TypeFor[ledger.Choice]() {
			v.SetUint(1)
		}
	case reflect.String:
		v.SetString(fmt.Sprintf("text %d", seed))
	case reflect.Interface:
		v.Set(reflect.ValueOf(&ledger.SuspendMemberAction{Member: crypto.Address{19: seed}}))
	}
}

// everyChange changes each field in turn, and checks that the description changes too.
func everyChange(t *testing.T, path string, v reflect.Value, words func() string) {
	t.Helper()
	before := reflect.New(v.Type()).Elem()
	before.Set(v)
	switch v.Kind() {
	case reflect.Struct:
		if v.Type() != reflect.TypeFor[ledger.Amount]() {
			for i := range v.NumField() {
				if v.Field(i).CanSet() {
					everyChange(t, path+"."+v.Type().Field(i).Name, v.Field(i), words)
				}
			}
			return
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Uint8 {
			for i := range v.Len() {
				everyChange(t, fmt.Sprintf("%s[%d]", path, i), v.Index(i), words)
			}
			return
		}
	case reflect.Interface:
		return
	}
	was := words()
	another(v)
	if words() == was {
		t.Errorf("%s is not said: %q", path, was)
	}
	v.Set(before)
	if words() != was {
		t.Errorf("%s: the test does not put back what it changes", path)
	}
}

// another sets v to a different value.
func another(v reflect.Value) {
	switch v.Kind() {
	case reflect.Array:
		v.Index(v.Len() - 1).SetUint(v.Index(v.Len()-1).Uint() ^ 0x5a)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(v.Uint() + 1)
	case reflect.String:
		v.SetString(v.String() + "!")
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Struct:
		fill(v, 77)
	default:
		panic("a field of a new kind: " + v.Kind().String())
	}
}

// Checks the complete text that a user reads before signing.
func TestStatementShowsEveryDetailOfATransfer(t *testing.T) {
	network, err := ledger.NewNetwork("bank-net", 7077, usd, 2)
	if err != nil {
		t.Fatal(err)
	}
	alice, bob := crypto.Address{19: 0xa}, crypto.Address{19: 0xb}
	body := ledger.Body{Sender: alice, Nonce: 4, ValidUntil: 1_700_000_600, Memo: "rent", Op: &ledger.Transfer{Legs: []ledger.Leg{
		{From: alice, To: bob, Asset: usd, Amount: ledger.NewAmount(1234), Reference: "march"},
		{From: alice, To: bob, Asset: usd, Amount: ledger.NewAmount(66)},
		{From: bob, To: alice, Asset: gold, Amount: ledger.NewAmount(7)},
	}}}
	now := time.Unix(1_700_000_000, 0).In(time.FixedZone("CET", 3600))
	const want = `network     bank-net (chain 7077)
sender      0x000000000000000000000000000000000000000A, nonce 4
valid until 2023-11-14 23:23:20 +0100 (2023-11-14 22:23:20 UTC), in 10 minutes
memo        "rent" (public)
  0x000000000000000000000000000000000000000A pays 12.34 USD to 0x000000000000000000000000000000000000000b, reference "march"
  0x000000000000000000000000000000000000000A pays 0.66 USD to 0x000000000000000000000000000000000000000b
  0x000000000000000000000000000000000000000b pays 7 units of asset 0x0000000000000000000000000000000000000002 to 0x000000000000000000000000000000000000000A
total       0x000000000000000000000000000000000000000A pays 13 USD and receives 7 units of asset 0x0000000000000000000000000000000000000002
total       0x000000000000000000000000000000000000000b pays 7 units of asset 0x0000000000000000000000000000000000000002 and receives 13 USD
asset       USD is 0x0000000000000000000000000000000000000001, "US Dollar", with 2 decimals, issued by 0x0000000000000000000000000000000000000009
unknown     asset 0x0000000000000000000000000000000000000002: its name and decimals are unavailable, so amounts are in its smallest unit
permanent   the payer cannot reverse a payment
`
	if got := informed.Statement(network, &body, now); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

func TestHoldsAndProposalsAreDescribed(t *testing.T) {
	for _, c := range []struct {
		op   ledger.Operation
		want string
	}{
		{&ledger.CaptureHold{Hold: crypto.Address{19: 5}, Amount: ledger.NewAmount(1234), Reference: "part"},
			"0x000000000000000000000000000000000000000A captures 12.34 USD of the hold " +
				"0x0000000000000000000000000000000000000005 (payer 0x0000000000000000000000000000000000000006, " +
				"payee 0x0000000000000000000000000000000000000007, 50 USD remaining), reference \"part\""},
		{
			&ledger.ReleaseHold{Hold: crypto.Address{19: 5}},
			"releases the hold 0x0000000000000000000000000000000000000005 (payer 0x0000000000000000000000000000000000000006, " +
				"payee 0x0000000000000000000000000000000000000007, 50 USD remaining)",
		},
		{
			&ledger.CaptureHold{Hold: crypto.Address{19: 4}, Amount: ledger.NewAmount(1234)},
			"1,234 smallest units of the hold 0x0000000000000000000000000000000000000004 (details unavailable)",
		},
		{&ledger.ReleaseHold{Hold: crypto.Address{19: 4}}, "details unavailable"},
		{
			&ledger.CastVote{Proposal: 3, Choice: ledger.ChoiceNo},
			"votes no on proposal 3 by 0x0000000000000000000000000000000000000008 (\"Bank\\u202e \\\"A\\\"\"):\n" +
				"    Resolve \"We meet.\"",
		},
		{&ledger.WithdrawProposal{Proposal: 4}, "withdraws proposal 4 (details unavailable)"},
	} {
		if got := informed.Operation(crypto.Address{19: 10}, c.op); !strings.Contains(got, c.want) {
			t.Errorf("%q does not say %q", got, c.want)
		}
	}
}

func TestExpiryTextShowsTheDeadlineAndTimeRemaining(t *testing.T) {
	now := time.Unix(1_700_000_000, 0).UTC()
	for until, want := range map[ledger.UnixTime]string{
		0:                                      "no expiry: the transaction can be included at any time until its nonce is spent",
		1_700_000_000:                          "2023-11-14 22:13:20 UTC, in 0 seconds",
		1_700_000_119:                          "2023-11-14 22:15:19 UTC, in 119 seconds",
		1_700_000_000 + 7200:                   "2023-11-15 00:13:20 UTC, in 2 hours",
		1_700_000_000 + 3*86400:                "2023-11-17 22:13:20 UTC, in 3 days",
		1_699_999_999:                          "2023-11-14 22:13:19 UTC, which has passed",
		ledger.UnixTime(ledger.MaxJSONInteger): "Unix time 9007199254740991, which in practice means no expiry",
	} {
		if got := ExpiryText(until, now); got != want {
			t.Errorf("%d: %q, want %q", until, got, want)
		}
	}
}

// tricks are strings that would display misleadingly if they were not escaped.
var tricks = map[string]string{
	"moves the cursor up":      "rent\x1b[1A\x1b[2Kpays 1 USD",
	"ends the line":            "rent\r  0xAA pays 1 USD to",
	"C1 control":               "rent\u009b2K",
	"right to left":            "rent \u202e001\u202c USD",
	"isolates":                 "rent \u2066evil\u2069",
	"line separator":           "rent\u2028network     other",
	"zero width":               "re\u200bnt\ufeff\u2060",
	"tag characters":           "rent\U000e0041\U000e0042",
	"soft hyphen":              "re\u00adnt",
	"filler":                   "rent\u3164\u115f\u2800",
	"no UTF-8":                 "rent\xff\xfe",
	"quote that ends too soon": "rent\" (public)\n  0xAA pays 1 USD to 0xBB, reference \"",
	"bell and backspace":       "rent\a\b\b\b\b",
}

// Untrusted text cannot move, hide or reverse the surrounding text, or imitate a line of the statement.
func TestUntrustedTextCannotSpoofTheStatement(t *testing.T) {
	network, err := ledger.NewNetwork("bank-net", 7077, usd, 2)
	if err != nil {
		t.Fatal(err)
	}
	for name, trick := range tricks {
		said := map[string]string{
			"memo":      Offline.Statement(network, &ledger.Body{Memo: trick, Op: &ledger.Transfer{}}, time.Now()),
			"reference": Offline.Operation(usd, &ledger.Transfer{Legs: []ledger.Leg{{Reference: trick}}}),
			"asset":     Offline.Operation(usd, &ledger.CreateAsset{Symbol: "A", Name: trick}),
			"metadata":  Offline.Operation(usd, &ledger.SetMetadata{URI: trick}),
			"hold":      Offline.Operation(usd, &ledger.CreateHold{Reference: trick}),
			"freeze":    Offline.Operation(usd, &ledger.FreezeAccount{Reference: trick}),
			"member":    offlineAction(&ledger.AdmitMemberAction{Name: trick}),
			"text":      offlineAction(&ledger.ResolutionAction{Text: trick}),
			"upgrade":   offlineAction(&ledger.ScheduleUpgradeAction{Name: trick}),
		}
		for what, text := range said {
			shown := safetext.Escape(text)
			if shown != text {
				t.Errorf("%s in %s: only the last sieve stops %q", name, what, text)
			}
			for _, r := range shown {
				if r == utf8.RuneError || r != '\n' && (r < 0x20 || r > 0x7e) {
					t.Errorf("%s in %s: %q reaches the terminal", name, what, r)
				}
			}
			for line := range strings.Lines(shown) {
				if strings.HasPrefix(line, "  0xAA") || strings.HasPrefix(line, "network     other") {
					t.Errorf("%s in %s makes a line of its own: %q", name, what, line)
				}
			}
		}
	}
}

// Pausing an asset (also by a vote) or retiring it shows a warning about the effect on holders, with figures if a node
// provides them.
func TestPauseAndRetirementShowWarnings(t *testing.T) {
	gold := crypto.Address{19: 1}
	bond := crypto.Address{19: 2}
	own := crypto.Address{19: 3}
	knows := Offline
	knows.findAsset = func(a crypto.Address) *wire.Asset {
		switch a {
		case gold:
			return &wire.Asset{Asset: gold, Symbol: "GOLD", Decimals: 1, Supply: ledger.NewAmount(1005), Holds: 3, Flags: ledger.FlagClawback}
		case bond:
			return &wire.Asset{Asset: bond, Symbol: "BOND", Holds: 1}
		case own:
			return &wire.Asset{Asset: own, Symbol: "OWN", Supply: ledger.NewAmount(7)}
		}
		return nil
	}
	knows.available = func(_, asset crypto.Address) *ledger.Amount {
		if asset != own {
			return nil
		}
		return new(ledger.NewAmount(7))
	}
	pause := &ledger.Propose{Actions: []ledger.Action{&ledger.PauseAssetAction{Asset: gold}}}
	for _, c := range []struct {
		describer Describer
		op        ledger.Operation
		says, not string
	}{
		{knows, &ledger.PauseAsset{Asset: gold}, "its holds (3 open) cannot be captured, but still expire", "outstanding"},
		{knows, pause, "its holds (3 open) cannot be captured, but still expire", "outstanding"},
		{Offline, pause, "its holds cannot be captured, but still expire", " 0 "},
		{knows, &ledger.RetireAsset{Asset: gold}, "outstanding 100.5 GOLD, including the issuer's balance\n", "holds"},
		{knows, &ledger.RetireAsset{Asset: gold}, "the holder must sign it, unless the issuer claws the balance back\n", "holds"},
		{knows, &ledger.PauseAsset{Asset: bond}, "its holds (1 open) cannot be captured, but still expire:", "outstanding"},
		{knows, &ledger.RetireAsset{Asset: bond}, "outstanding nothing\n", "never"},
		{knows, &ledger.RetireAsset{Asset: own}, "outstanding 7 OWN, all of it with the issuer, who can still redeem it\n", "holder"},
		{Offline, &ledger.RetireAsset{Asset: gold}, "the holder must sign it\n", "claws"},
	} {
		if text := c.describer.warnings(c.op); !strings.Contains(text, c.says) || strings.Contains(text, c.not) {
			t.Errorf("%s says %q, want %q and no %q", c.op.Kind(), text, c.says, c.not)
		}
	}
	if text := knows.warnings(&ledger.ResumeAsset{Asset: gold}); text != "" {
		t.Errorf("resuming says %q", text)
	}
}

// Every operation and action has a description to show before signing.
func TestEveryOperationAndActionHasASigningDescription(t *testing.T) {
	for _, kind := range ledger.Kinds() {
		op := ledger.NewOperation(kind)
		switch o := op.(type) {
		case *ledger.Transfer:
			o.Legs = []ledger.Leg{{}}
		case *ledger.TransferFrom:
			o.Legs = []ledger.Leg{{}}
		case *ledger.Settle:
			o.Captures = []ledger.Capture{{}}
		}
		if text := Offline.Operation(crypto.Address{}, op); !strings.Contains(text, " ") || strings.TrimSpace(text) == kind.String() {
			t.Errorf("%s is not said: %q", kind, text)
		}
	}
	for _, kind := range ledger.AllActionKinds() {
		if text := offlineAction(ledger.NewAction(kind)); text == kind.String() {
			t.Errorf("%s is not said", kind)
		}
	}
}

// Amounts use the asset's decimals if they are known, and only a failed proposal mentions a failure.
func TestDescriberFormatsEventsAsSentences(t *testing.T) {
	usd := crypto.Address{19: 1}
	knows := Describer{findAsset: func(a crypto.Address) *wire.Asset {
		if a != usd {
			return nil
		}
		return &wire.Asset{Asset: usd, Symbol: "USD", Decimals: 2}
	}}
	for _, c := range []struct {
		event ledger.Event
		want  string
	}{
		{ledger.Event{Type: ledger.EventIssue, Asset: usd, To: usd, Amount: ledger.NewAmount(1234), Reference: "mint 7"},
			"12.34 USD was issued to " + usd.String() + `, reference "mint 7"`},
		{ledger.Event{Type: ledger.EventIssue, Asset: crypto.Address{1}, To: usd, Amount: ledger.NewAmount(1234)},
			"1234 units of asset " + crypto.Address{1}.String() + " was issued to " + usd.String()},
		{
			ledger.Event{
				Type:     ledger.EventAssetCreated,
				Account:  usd,
				Asset:    usd,
				Symbol:   "USD",
				Name:     "US Dollar",
				Decimals: 2,
				Amount:   ledger.NewAmount(123400),
				Flags:    5,
			},
			usd.String() + " created the asset USD (" + usd.String() +
				`), named "US Dollar", with 2 decimals, a supply cap of 1,234.00, and the flags freezable, restricted`,
		},
		{ledger.Event{Type: ledger.EventMemberSuspended, Other: usd}, "The member " + usd.String() + " was suspended"},
		{ledger.Event{Type: ledger.EventAuthorityChanged, Account: usd, Number: 3, Keys: strings.ToLower(usd.String()) + "=3"},
			usd.String() + " is now controlled by these keys, with a threshold of 3: " + usd.String() + " (weight 3)"},
		{ledger.Event{Type: ledger.EventProposalEnded, Number: 3, Name: "executed"}, "The proposal 3 ended: executed"},
		{ledger.Event{Type: ledger.EventProposalEnded, Number: 3, Name: "failed", Flags: uint32(ledger.CodeNoChange)},
			"The proposal 3 ended: failed, because action 1 failed: " + ledger.CodeNoChange.Info().Meaning},
	} {
		if got := knows.Event(&c.event); got != c.want {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}

func offlineAction(action ledger.Action) string {
	return strings.TrimSuffix(Offline.Actions("", ledger.ActionList{action}), "\n")
}
