package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// recoveryFlags are the flags with which `tally proposal create` proposes the recovery of an admin account.
type recoveryFlags struct {
	member    string
	keys      []string
	threshold uint64
}

const recoveryUsage = "use --recover-admin MEMBER --threshold WEIGHT --key ADDRESS=WEIGHT, with one --key for each new key"

// errRecoveryInFile reports a recoverAdmin action in the list that --file reads.
var errRecoveryInFile = errors.New("recoverAdmin cannot be read from a file or combined with other actions: " + recoveryUsage)

func (f *recoveryFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.member, "recover-admin", "",
		"replace the lost keys of this `MEMBER`'s admin account after 7 days; cannot be combined with other actions")
	c.Flags().StringArrayVar(&f.keys, "key", nil, "with --recover-admin, add a new key, as `ADDRESS=WEIGHT`; can be repeated for up to 16 keys")
	c.Flags().Uint64Var(&f.threshold, "threshold", 0, "with --recover-admin, the total `WEIGHT` that signatures of the new keys must reach")
}

// operation builds the proposal. others are the actions that the remaining flags specify.
func (f *recoveryFlags) operation(o *operationBuilder, others actionFlags, period, delay uint64) ledger.Operation {
	switch {
	case f.member == "":
		o.fail(exitError(exitUsage, errors.New("--key and --threshold apply only to --recover-admin"),
			"use --from to select the signing key, and --set-threshold to change a voting threshold"))
	case len(others) > 0:
		o.fail(exitError(exitUsage, errors.New("--recover-admin cannot be combined with other actions"), "put the other actions in a separate proposal"))
	case len(f.keys) == 0 || f.threshold == 0:
		o.fail(exitError(exitUsage, errors.New("a recovery needs the new keys, and a threshold of at least 1"), recoveryUsage))
	}
	member := o.address(f.member)
	keys, err := parseKeys(f.keys)
	o.fail(err)
	o.fail(exitError(exitUsage, checkNewKeys(member, ledger.Authority{Keys: keys, Threshold: f.threshold}), recoveryUsage))
	return &ledger.ProposeRecovery{Member: member, Threshold: f.threshold, Keys: keys, VotingPeriod: period, Delay: delay}
}

// checkNewKeys is Authority.Check with the messages that apply to a recovery.
func checkNewKeys(member crypto.Address, a ledger.Authority) error {
	if len(a.Keys) == 1 && a.Keys[0] == (ledger.Key{Address: member, Weight: 1}) && a.Threshold == 1 {
		return errors.New("the only new key is the admin account's own key: give the address of a newly generated key")
	}
	for i := 1; i < len(a.Keys); i++ {
		if a.Keys[i].Address == a.Keys[i-1].Address { // parseKeys has sorted them
			return fmt.Errorf("the key %s is given twice", a.Keys[i].Address)
		}
	}
	return a.Check(member)
}

// recoveryIn returns the recoverAdmin action among actions, or nil if there is none.
func recoveryIn(actions ledger.ActionList) *ledger.RecoverAdminAction {
	for _, action := range actions {
		if recovery, ok := action.(*ledger.RecoverAdminAction); ok {
			return recovery
		}
	}
	return nil
}

// containsRecovery reports whether data is a JSON list of actions that includes recoverAdmin.
func containsRecovery(data []byte) bool {
	var actions ledger.ActionList
	return jsonfile.Unmarshal(data, &actions) == nil && recoveryIn(actions) != nil
}

// recoveryText returns the lines of `tally member show` that concern the recovery of the member's admin account.
func recoveryText(m *wire.Member) string {
	var t strings.Builder
	if m.Unconfirmed {
		t.WriteString("unconfirmed    the admin account cannot be recovered until it has signed a governance operation, such as a vote\n")
	}
	if r := m.Recovery; r != nil {
		fmt.Fprintf(&t, "recovery       pending since %s; the current keys can cancel it with `tally member cancel-recovery`\n", describe.UTC(r.Started))
		fmt.Fprintf(&t, "keys change at %s, or later if the chain halts\nnew threshold  %d\n", describe.UTC(r.Effect), r.Threshold)
		for _, k := range r.Keys {
			fmt.Fprintf(&t, "new key        %s  weight %d\n", k.Address, k.Weight)
		}
	}
	return t.String()
}

// recoveryNote is the short form of recoveryText, for the end of a line of `tally member list`.
func recoveryNote(m *wire.Member) string {
	switch {
	case m.Recovery != nil:
		return "  recovery pending until " + describe.UTC(m.Recovery.Effect)
	case m.Unconfirmed:
		return "  unconfirmed"
	}
	return ""
}

func newMemberCancelRecovery() *cobra.Command {
	return sendCommand(&cobra.Command{
		Use:   "cancel-recovery",
		Short: "Cancel a pending recovery of your member's admin account",
		Long: "Cancel the pending recovery of your member's admin account, so that the account keeps its current keys. " +
			"The sender must be the admin account, and its current keys must sign.\n\n" +
			"A recovery is pending for 7 days after its proposal takes effect, and `tally member show` shows it. " +
			"While the proposal is still open, vote no on it instead. See docs/recover/admin-keys.md.",
		Example: "  tally member cancel-recovery --from 0x90F79bf6EB2c4f870365E785982E1f101E93b906",
	}, func(*operationBuilder) ledger.Operation { return &ledger.CancelRecovery{} })
}
