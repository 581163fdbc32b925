package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/card"
)

// actionMaker makes the actions of one flag.
type actionMaker func(ctx context.Context, c *cobra.Command, node *client.Client) (ledger.ActionList, error)

// actionFlags collect the actions of the command line in its order.
type actionFlags struct{ makers []actionMaker }

// actionFlag is one of them.
type actionFlag struct {
	all   *actionFlags
	form  string
	parse func(text string) (actionMaker, error)
}

func (f *actionFlag) Type() string { return f.form }

func (*actionFlag) String() string { return "" }

func (f *actionFlag) Set(text string) error { return f.Append(text) }

// Append adds an action. Having this method makes the flag repeatable.
func (f *actionFlag) Append(text string) error {
	maker, err := f.parse(text)
	if err != nil {
		return err
	}
	f.all.makers = append(f.all.makers, maker)
	return nil
}

func (f *actionFlags) make(ctx context.Context, c *cobra.Command, node *client.Client) (list ledger.ActionList, err error) {
	for _, maker := range f.makers {
		actions, err := maker(ctx, c, node)
		if err != nil {
			return nil, err
		}
		list = append(list, actions...)
	}
	return list, nil
}

func (f *actionFlags) add(c *cobra.Command) {
	c.Flags().SortFlags = false
	for _, a := range []struct {
		name, form, usage string
		parse             func(string) (actionMaker, error)
	}{
		{"admit", "FILE", "admit a member: its card, of `tally member card`, or JSON {admin, name, roles, consensusKey, power, nodeIds}", fromFile(parseAdmission)},
		{"suspend", "MEMBER", "take a member's vote, power and rights until it is reinstated", ofAddress(func(m crypto.Address) ledger.Action { return &ledger.SuspendMemberAction{Member: m} })},
		{"reinstate", "MEMBER", "end a suspension", ofAddress(func(m crypto.Address) ledger.Action { return &ledger.ReinstateMemberAction{Member: m} })},
		{"remove", "MEMBER", "end a membership for ever", ofAddress(func(m crypto.Address) ledger.Action { return &ledger.RemoveMemberAction{Member: m} })},
		{"set-roles", "MEMBER=ROLE,…", "give a member these roles, of validator, issuer, registrar, auditor, and no others", fixedAction(parseSetRoles)},
		{"set-power", "MEMBER=POWER", "move the power of a member's validator there: 0, or from 1000000 on", fixedAction(parseSetPower)},
		{"set-parameter", "NAME=VALUE", "set a parameter: " + strings.Join(ledger.ParameterNames(), ", "), fixedAction(parseSetParameter)},
		{"set-threshold", "ACTION=N/D", "let a kind of action, such as setPower, need more than N/D of the active members", fixedAction(parseSetThreshold)},
		{"freeze", "ACCOUNT[:REFERENCE]", "freeze an account whatever its member says", fixedAction(func(text string) (ledger.Action, error) {
			account, reference, err := accountAndReason(text)
			return &ledger.FreezeAccountAction{Account: account, Reference: reference}, err
		})},
		{"unfreeze", "ACCOUNT[:REFERENCE]", "end a freeze by the members", fixedAction(func(text string) (ledger.Action, error) {
			account, reference, err := accountAndReason(text)
			return &ledger.UnfreezeAccountAction{Account: account, Reference: reference}, err
		})},
		{"pause", "ASSET", "stop every movement of an asset whatever its issuer says", ofAsset(func(a crypto.Address) ledger.Action { return &ledger.PauseAssetAction{Asset: a} })},
		{"resume", "ASSET", "end a pause by the members", ofAsset(func(a crypto.Address) ledger.Action { return &ledger.ResumeAssetAction{Asset: a} })},
		{"schedule-upgrade", "VERSION@HEIGHT:NAME", "switch to the rules of a version at a height; NAME is the release that knows them", fixedAction(parseUpgrade)},
		{"cancel-upgrade", "VERSION", "take back the scheduled upgrade to this version", fixedAction(func(text string) (ledger.Action, error) {
			version, err := number(text)
			return &ledger.CancelUpgradeAction{Version: version}, err
		})},
		{"resolution", "TEXT", "record what the members agree upon", fixedAction(func(text string) (ledger.Action, error) { return &ledger.ResolutionAction{Text: text}, nil })},
		{"file", "FILE", "a JSON list of actions, [{\"setPower\": {…}}, …]; - for standard input", fromFile(parseActions)},
	} {
		c.Flags().Var(&actionFlag{f, a.form, a.parse}, a.name, a.usage)
	}
}

// fixedAction makes a flag's action from its text alone.
func fixedAction(parse func(text string) (ledger.Action, error)) func(string) (actionMaker, error) {
	return func(text string) (actionMaker, error) {
		action, err := parse(text)
		return func(context.Context, *cobra.Command, *client.Client) (ledger.ActionList, error) {
			return ledger.ActionList{action}, nil
		}, err
	}
}

func ofAddress(action func(crypto.Address) ledger.Action) func(string) (actionMaker, error) {
	return fixedAction(func(text string) (ledger.Action, error) {
		address, err := pasted.Address(text)
		return action(address), err
	})
}

// ofAsset makes an action about an asset, which a node may have to find.
func ofAsset(action func(crypto.Address) ledger.Action) func(string) (actionMaker, error) {
	return func(text string) (actionMaker, error) {
		return func(ctx context.Context, _ *cobra.Command, node *client.Client) (ledger.ActionList, error) {
			asset, err := findAsset(ctx, node, text)
			if err != nil {
				return nil, err
			}
			return ledger.ActionList{action(asset.Asset)}, nil
		}, nil
	}
}

func fromFile(parse func(data []byte, network *ledger.Network) (ledger.ActionList, error)) func(string) (actionMaker, error) {
	return func(name string) (actionMaker, error) {
		return func(_ context.Context, c *cobra.Command, node *client.Client) (ledger.ActionList, error) {
			data, err := readLimited(c, name)
			if err != nil {
				return nil, err
			}
			list, err := parse(data, node.Network())
			if err != nil {
				return nil, fails(exitConfig, fmt.Errorf("%s: %w", name, err), "see `tally proposal create --help` for its form")
			}
			return list, nil
		}, nil
	}
}

// parseActions reads a list of actions in JSON, as a transaction has them.
func parseActions(data []byte, _ *ledger.Network) (ledger.ActionList, error) {
	return parseActionsAt("%s", "", data)
}

// parseActionsAt is parseOperation for a template and path within a list of actions.
func parseActionsAt(template, path string, data []byte) (ledger.ActionList, error) {
	op, err := parseOperation(`"propose":{"votingPeriod":60,"delay":0,"actions":`+template+`}`, "propose.actions"+path, data)
	if err != nil {
		return nil, err
	}
	return op.(*ledger.Propose).Actions, nil
}

// parseAdmission reads one admitMember action: a member's card, whose signatures
// it checks, or the action's fields, for which nobody vouches.
func parseAdmission(data []byte, network *ledger.Network) (ledger.ActionList, error) {
	var signed struct{ AdminSignature json.RawMessage }
	if json.Unmarshal(data, &signed) == nil && signed.AdminSignature != nil {
		c, err := card.Parse(data)
		switch {
		case err != nil:
			return nil, err
		case c.NetworkID != "" && c.NetworkID != network.ID:
			return nil, fmt.Errorf("networkId: the card is for the network %q, and this is %q", c.NetworkID, network.ID)
		}
		if data, err = json.Marshal(c.Member()); err != nil {
			return nil, err
		}
	}
	return parseActionsAt(`[{"admitMember":%s}]`, "[0].admitMember", data)
}

// number reads a whole number that JSON can carry.
func number(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > ledger.MaxJSONInteger {
		return 0, fmt.Errorf("%q is not a whole number up to 2^53 - 1", text)
	}
	return n, nil
}

// cut splits text of the form "A<separator>B".
func cut(text, separator, form string) (before, after string, err error) {
	before, after, found := strings.Cut(text, separator)
	if !found || before == "" || after == "" {
		err = fmt.Errorf("want %s", form)
	}
	return before, after, err
}

// memberAnd reads MEMBER=VALUE.
func memberAnd(text, form string) (member crypto.Address, value string, err error) {
	name, value, err := cut(text, "=", form)
	if err != nil {
		return member, "", err
	}
	member, err = pasted.Address(name)
	return member, value, err
}

func parseSetRoles(text string) (ledger.Action, error) {
	member, names, err := memberAnd(text, "MEMBER=ROLE,…")
	if err != nil {
		return nil, err
	}
	roles, err := ledger.ParseRoles(strings.Split(names, ","))
	return &ledger.SetRolesAction{Member: member, Roles: ledger.RoleNames(roles)}, err
}

func parseSetPower(text string) (ledger.Action, error) {
	member, value, err := memberAnd(text, "MEMBER=POWER")
	if err != nil {
		return nil, err
	}
	power, err := number(value)
	return &ledger.SetPowerAction{Member: member, Power: power}, err
}

// policies are the values of the parameter accountPolicy by their names.
var policies = []string{"", "admitted", "open"}

func parseSetParameter(text string) (ledger.Action, error) {
	name, value, err := cut(text, "=", "NAME=VALUE")
	if err != nil {
		return nil, err
	}
	if !slices.Contains(ledger.ParameterNames(), name) {
		return nil, fmt.Errorf("%q is none of the parameters %s", name, strings.Join(ledger.ParameterNames(), ", "))
	}
	if policy := slices.Index(policies, value); name == "accountPolicy" && policy > 0 {
		return &ledger.SetParameterAction{Name: name, Value: uint64(policy)}, nil
	}
	n, err := number(value)
	return &ledger.SetParameterAction{Name: name, Value: n}, err
}

func parseSetThreshold(text string) (ledger.Action, error) {
	const form = "ACTION=N/D, such as setPower=2/3"
	action, fraction, err := cut(text, "=", form)
	if err != nil {
		return nil, err
	}
	if _, known := ledger.ParseActionKind(action); !known {
		var names []string
		for _, k := range ledger.ActionKinds() {
			names = append(names, k.String())
		}
		return nil, fmt.Errorf("%q is none of the actions %s", action, strings.Join(names, ", "))
	}
	n, d, err := cut(fraction, "/", form)
	if err != nil {
		return nil, err
	}
	numerator, err1 := number(n)
	denominator, err2 := number(d)
	return &ledger.SetThresholdAction{Action: action, Numerator: numerator, Denominator: denominator}, errors.Join(err1, err2)
}

// accountAndReason reads ACCOUNT or ACCOUNT:REFERENCE.
func accountAndReason(text string) (account crypto.Address, reference string, err error) {
	name, reference, _ := strings.Cut(text, ":")
	account, err = pasted.Address(name)
	return account, reference, err
}

func parseUpgrade(text string) (ledger.Action, error) {
	const form = "VERSION@HEIGHT:NAME"
	version, rest, err := cut(text, "@", form)
	if err != nil {
		return nil, err
	}
	height, name, err := cut(rest, ":", form)
	if err != nil {
		return nil, err
	}
	a := &ledger.ScheduleUpgradeAction{Name: name}
	a.Version, err = number(version)
	if err == nil {
		a.Height, err = number(height)
	}
	return a, err
}
