package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

// actionBuilder builds the proposal actions that one flag specifies. It runs after the command has connected
// to a node.
type actionBuilder func(o *operationBuilder) ledger.ActionList

// actionFlags collect a proposal's actions in command-line order.
type actionFlags []actionBuilder

// actionFlag is a flag that adds to actionFlags.
type actionFlag struct {
	all   *actionFlags
	form  string
	parse func(text string) (actionBuilder, error)
}

func (f *actionFlag) Type() string { return f.form }

func (*actionFlag) String() string { return "" }

func (f *actionFlag) Set(text string) error { return f.Append(text) }

// Append adds an action. Having this method makes the flag repeatable.
func (f *actionFlag) Append(text string) error {
	builder, err := f.parse(text)
	if err != nil {
		return err
	}
	*f.all = append(*f.all, builder)
	return nil
}

func (f *actionFlags) add(c *cobra.Command) {
	c.Flags().SortFlags = false
	add := func(name, form, usage string, parse func(string) (actionBuilder, error)) {
		c.Flags().Var(&actionFlag{f, form, parse}, name, usage)
	}
	add("admit", "FILE", "admit a member from the file that 'tally member card' wrote, "+
		"or from JSON {admin, name, roles, consensusKey, power, nodeIds}", fileActions(parseAdmission))
	add("suspend", "MEMBER", "suspend a member's vote, voting power and rights until it is reinstated",
		addressAction(func(m crypto.Address) ledger.Action { return &ledger.SuspendMemberAction{Member: m} }))
	add("reinstate", "MEMBER", "reinstate a suspended member",
		addressAction(func(m crypto.Address) ledger.Action { return &ledger.ReinstateMemberAction{Member: m} }))
	add("remove", "MEMBER", "remove a member permanently", addressAction(func(m crypto.Address) ledger.Action { return &ledger.RemoveMemberAction{Member: m} }))
	add("set-roles", "MEMBER=ROLE,…", "replace a member's roles; the roles are validator, issuer, registrar and auditor", fixedAction(parseSetRoles))
	add("set-power", "MEMBER=POWER", "set a validator's voting power to 0, or to at least 1000000; "+
		"from protocol 3, the power must be even", fixedAction(parseSetPower))
	add("set-parameter", "NAME=VALUE", "set a parameter: "+strings.Join(ledger.AllParameterNames(), ", "), fixedAction(parseSetParameter))
	add("set-threshold", "ACTION=N/D",
		"require more than N/D of the active members to approve a kind of action, such as setPower",
		fixedAction(parseSetThreshold))
	add("freeze", "ACCOUNT[:REFERENCE]", "freeze an account, overriding its sponsor",
		referenceAction(func(account crypto.Address, reference string) ledger.Action {
			return &ledger.FreezeAccountAction{Account: account, Reference: reference}
		}))
	add("unfreeze", "ACCOUNT[:REFERENCE]", "lift a freeze imposed by vote", referenceAction(func(account crypto.Address, reference string) ledger.Action {
		return &ledger.UnfreezeAccountAction{Account: account, Reference: reference}
	}))
	add("pause", "ASSET", "pause an asset, overriding its issuer",
		assetAction(func(a crypto.Address) ledger.Action { return &ledger.PauseAssetAction{Asset: a} }))
	add("resume", "ASSET", "lift a pause imposed by vote", assetAction(func(a crypto.Address) ledger.Action { return &ledger.ResumeAssetAction{Asset: a} }))
	add("schedule-upgrade", "VERSION@HEIGHT:NAME", "activate a protocol version at a height; NAME is the release that supports it", fixedAction(parseUpgrade))
	add("cancel-upgrade", "VERSION", "cancel the scheduled upgrade to this version", fixedAction(func(text string) (ledger.Action, error) {
		version, err := parseJSONInteger(text)
		return &ledger.CancelUpgradeAction{Version: version}, err
	}))
	add("resolution", "TEXT", "record a resolution of the members",
		fixedAction(func(text string) (ledger.Action, error) { return &ledger.ResolutionAction{Text: text}, nil }))
	add("file", "FILE", "read actions from a JSON list such as [{\"setPower\": {…}}, …]; - for standard input", fileActions(parseActions))
}

// fixedAction parses an action that needs neither a node nor a file.
func fixedAction(parse func(text string) (ledger.Action, error)) func(string) (actionBuilder, error) {
	return func(text string) (actionBuilder, error) {
		action, err := parse(text)
		return func(*operationBuilder) ledger.ActionList { return ledger.ActionList{action} }, err
	}
}

func addressAction(action func(crypto.Address) ledger.Action) func(string) (actionBuilder, error) {
	return fixedAction(func(text string) (ledger.Action, error) {
		address, err := pasted.Address(text)
		return action(address), err
	})
}

// assetAction builds an action for an asset, which the node looks up by symbol or address.
func assetAction(action func(crypto.Address) ledger.Action) func(string) (actionBuilder, error) {
	return func(text string) (actionBuilder, error) {
		return func(o *operationBuilder) ledger.ActionList { return ledger.ActionList{action(o.asset(text))} }, nil
	}
}

func fileActions(parse func(data []byte, network *ledger.Network) (ledger.ActionList, error)) func(string) (actionBuilder, error) {
	return func(name string) (actionBuilder, error) {
		return func(o *operationBuilder) ledger.ActionList {
			list, err := parseInput(o.c, name, name, "see `tally proposal create --help` for the format", func(data []byte) (ledger.ActionList, error) {
				if c, err := card.Parse(data); err == nil {
					o.proven = append(o.proven, c.ConsensusKey)
				}
				return parse(data, o.node.Network())
			})
			o.fail(err)
			return list
		}, nil
	}
}

// parseActions parses a list of actions in a transaction's JSON format.
func parseActions(data []byte, _ *ledger.Network) (ledger.ActionList, error) {
	if containsRecovery(data) {
		return nil, errRecoveryInFile
	}
	return parseActionsAt("%s", "", data)
}

// parseActionsAt is like parseOperation, but template and path are relative to a proposal's list of actions.
func parseActionsAt(template, path string, data []byte) (ledger.ActionList, error) {
	op, err := parseOperation(`"propose":{"votingPeriod":60,"delay":0,"actions":`+template+`}`, "propose.actions"+path, data)
	if err != nil {
		return nil, err
	}
	return op.(*ledger.Propose).Actions, nil
}

// parseAdmission parses one admitMember action. The input is either a member card, whose
// signatures are verified, or the action's fields without signatures.
func parseAdmission(data []byte, network *ledger.Network) (ledger.ActionList, error) {
	var signed struct{ AdminSignature json.RawMessage }
	if json.Unmarshal(data, &signed) == nil && signed.AdminSignature != nil {
		c, err := card.Parse(data)
		switch {
		case err != nil:
			return nil, err
		case c.NetworkID != "" && c.NetworkID != network.ID:
			return nil, fmt.Errorf("networkId: the card is for the network %q, but the node is on %q", c.NetworkID, network.ID)
		}
		if data, err = json.Marshal(c.Member()); err != nil {
			return nil, err
		}
	}
	return parseActionsAt(`[{"admitMember":%s}]`, "[0].admitMember", data)
}

// parseJSONInteger parses a whole number that JSON can represent exactly.
func parseJSONInteger(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > ledger.MaxJSONInteger {
		return 0, fmt.Errorf("%q is not a whole number from 0 to 2^53 - 1", text)
	}
	return n, nil
}

// cut splits text of the form "A<separator>B".
func cut(text, separator, form string) (before, after string, err error) {
	before, after, found := strings.Cut(text, separator)
	if !found || before == "" || after == "" {
		err = fmt.Errorf("expected %s", form)
	}
	return before, after, err
}

// parseMemberValue parses MEMBER=VALUE.
func parseMemberValue(text, form string) (member crypto.Address, value string, err error) {
	name, value, formErr := cut(text, "=", form)
	member, err = pasted.Address(name)
	return member, value, cmp.Or(formErr, err)
}

func parseSetRoles(text string) (ledger.Action, error) {
	member, names, memberErr := parseMemberValue(text, "MEMBER=ROLE,…")
	roles, rolesErr := ledger.ParseRoles(strings.Split(names, ","))
	return &ledger.SetRolesAction{Member: member, Roles: ledger.RoleNames(roles)}, cmp.Or(memberErr, rolesErr)
}

func parseSetPower(text string) (ledger.Action, error) {
	member, value, memberErr := parseMemberValue(text, "MEMBER=POWER")
	power, powerErr := parseJSONInteger(value)
	return &ledger.SetPowerAction{Member: member, Power: power}, cmp.Or(memberErr, powerErr)
}

// policies are the names of the accountPolicy values, indexed by value.
var policies = []string{"", "admitted", "open"}

func parseSetParameter(text string) (ledger.Action, error) {
	name, value, err := cut(text, "=", "NAME=VALUE")
	if err != nil {
		return nil, err
	}
	if !slices.Contains(ledger.AllParameterNames(), name) {
		return nil, fmt.Errorf("unknown parameter %q: expected one of %s", name, strings.Join(ledger.AllParameterNames(), ", "))
	}
	if policy := slices.Index(policies, value); name == "accountPolicy" && policy > 0 {
		return &ledger.SetParameterAction{Name: name, Value: uint64(policy)}, nil
	}
	n, err := parseJSONInteger(value)
	return &ledger.SetParameterAction{Name: name, Value: n}, err
}

func parseSetThreshold(text string) (ledger.Action, error) {
	const form = "ACTION=N/D, such as setPower=2/3"
	action, fraction, err := cut(text, "=", form)
	if err != nil {
		return nil, err
	}
	if _, known := ledger.ParseActionKind(action); !known {
		return nil, fmt.Errorf("unknown action %q: expected one of %s", action, joinItems(ledger.ActionKinds(), ", ", ledger.ActionKind.String))
	}
	n, d, err := cut(fraction, "/", form)
	numerator, err1 := parseJSONInteger(n)
	denominator, err2 := parseJSONInteger(d)
	return &ledger.SetThresholdAction{Action: action, Numerator: numerator, Denominator: denominator}, cmp.Or(err, errors.Join(err1, err2))
}

// referenceAction parses ACCOUNT or ACCOUNT:REFERENCE.
func referenceAction(action func(crypto.Address, string) ledger.Action) func(string) (actionBuilder, error) {
	return fixedAction(func(text string) (ledger.Action, error) {
		name, reference, _ := strings.Cut(text, ":")
		account, err := pasted.Address(name)
		return action(account, reference), err
	})
}

func parseUpgrade(text string) (ledger.Action, error) {
	const form = "VERSION@HEIGHT:NAME"
	version, rest, atErr := cut(text, "@", form)
	height, name, colonErr := cut(rest, ":", form)
	v, versionErr := parseJSONInteger(version)
	h, heightErr := parseJSONInteger(height)
	return &ledger.ScheduleUpgradeAction{Name: name, Version: v, Height: h}, cmp.Or(atErr, colonErr, versionErr, heightErr)
}
