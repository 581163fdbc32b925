package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// warnOfAllowances lists the sender's allowances if body replaces the sender's keys or revokes all its allowances.
// It also checks the expiry of a grant. node is nil if the command is offline.
func warnOfAllowances(ctx context.Context, c *cobra.Command, node *client.Client, body *ledger.Body) {
	switch op := body.Op.(type) {
	case *ledger.SetKeys:
		warnOfSurvivingAllowances(ctx, c, node, body.Sender, op.Keys)
	case *ledger.RevokeAllAllowances:
		previewRevokeAll(ctx, c, node, body.Sender)
	case *ledger.GrantAllowance:
		if now := time.Now().UTC(); expiresInFirstPeriod(op, now) {
			warn(c, "the allowance expires in %s, before its first period ends; in a duration, m means minutes, and a year is 365d",
				clearsign.RoundDuration(time.Unix(int64(op.Expiry), 0).Sub(now)))
		}
	}
}

// expiresInFirstPeriod reports whether a periodic allowance that starts now, in UTC, would end without renewing.
func expiresInFirstPeriod(op *ledger.GrantAllowance, now time.Time) bool {
	start := ledger.UnixTime(now.Unix())
	end := start + ledger.UnixTime(op.Period)
	if op.Monthly {
		end = ledger.UnixTime(time.Date(now.Year(), now.Month()+1, 1, 0, 0, 0, 0, time.UTC).Unix())
	}
	return start < op.Expiry && op.Expiry <= end
}

// warnOfSurvivingAllowances exists because a user who replaces a stolen key would otherwise assume that the thief has
// lost all access.
func warnOfSurvivingAllowances(ctx context.Context, c *cobra.Command, node *client.Client, owner crypto.Address, newKeys []ledger.Key) {
	if node != nil {
		if params, err := node.Params(ctx); err == nil && params.Protocol < ledger.ProtocolAllowances {
			return
		}
	}
	advice := "If a key was stolen, change the keys and then run `" + revokeAllCommand(owner, newKeys) + "`."
	if lines, err := grantedAllowances(ctx, node, owner); err != nil {
		warn(c, "allowances stay valid after a change of keys, and this account's allowances could not be read (%v); "+
			"check them with `tally allowance list --owner %s`. %s", err, owner, advice)
	} else if len(lines) > 0 {
		warn(c, "changing the keys does not revoke the account's %s:\n%sRevoke any that you no longer trust with `tally allowance revoke`. %s",
			countOf(len(lines), "allowance"), strings.Join(lines, ""), advice)
	}
}

// revokeAllCommand returns the command that revokes owner's allowances once it has the given keys.
func revokeAllCommand(owner crypto.Address, keys []ledger.Key) string {
	command, separator := "tally allowance revoke --all --from "+owner.String(), " --also-sign "
	for _, key := range keys {
		if key.Address != owner { // the --from key signs automatically
			command, separator = command+separator+key.Address.String(), ","
		}
	}
	return command
}

// previewRevokeAll shows which allowances a revocation ends. An empty list is only a warning, because the revocation
// also ends any allowance that is committed before it.
func previewRevokeAll(ctx context.Context, c *cobra.Command, node *client.Client, owner crypto.Address) {
	switch lines, err := grantedAllowances(ctx, node, owner); {
	case err != nil:
		warn(c, "the allowances of %s could not be read (%v)", owner, err)
	case len(lines) == 0:
		warn(c, "%s has no allowances to revoke; if this key signs for another account, pass that account with --from and the key with --also-sign", owner)
	case !asJSON(c):
		fmt.Fprint(c.ErrOrStderr(), safetext.Escape(fmt.Sprintf("revokes     %s of %s:\n%s", countOf(len(lines), "allowance"), owner, strings.Join(lines, ""))))
	}
}

// grantedAllowances returns one line for each allowance of owner. It fails if node is nil.
func grantedAllowances(ctx context.Context, node *client.Client, owner crypto.Address) (lines []string, err error) {
	if node == nil {
		return nil, errors.New("--rpc was not given")
	}
	list, err := node.Allowances(ctx, wire.AllowanceFilter{Owner: &owner})
	d := clearsign.Online(ctx, node)
	for i := range list {
		a := list[i].Record()
		terms := d.AllowanceTerms(&a.AllowanceTerms)
		if d.Dormant(&list[i]) {
			terms += " (dormant unless the asset is handed back)"
		}
		lines = append(lines, fmt.Sprintf("  %s can %s\n", a.Spender, terms))
	}
	return lines, err
}
