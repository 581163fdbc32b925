package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

func newAccountHistory() *cobra.Command {
	return historyCommand(&cobra.Command{
		Use:   "history ADDRESS",
		Short: "List an account's transactions and events",
		Long: "List the transactions that an account sent, including refused ones, " +
			"and all events that affected it, newest first. ADDRESS can also be a hold or a member. " + pageHelp,
		Example: "  tally account history 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf --limit 50",
	}, func(text string) (wire.Subject, error) {
		address, err := parseAddress(text)
		return wire.Subject{Account: &address}, err
	})
}

func newAssetHistory() *cobra.Command {
	return historyCommand(&cobra.Command{
		Use:     "history SYMBOL|ADDRESS",
		Short:   "List an asset's movements and changes",
		Long:    "List all movements of an asset and all changes to it, newest first. " + pageHelp,
		Example: "  tally asset history EUR",
	}, func(text string) (wire.Subject, error) {
		if !strings.HasPrefix(text, "0x") && !ledger.ValidSymbol(text) {
			return wire.Subject{}, exitError(exitUsage, fmt.Errorf("asset %q: neither a symbol nor an address", text), "")
		}
		return wire.Subject{Asset: text}, nil
	})
}

func newTxFind() *cobra.Command {
	return historyCommand(&cobra.Command{
		Use:     "find REFERENCE",
		Short:   "Find transactions by reference",
		Long:    "List the transactions that contain this reference, newest first. Refused transactions are not included. " + pageHelp,
		Example: "  tally tx find 'invoice 7'",
	}, func(text string) (wire.Subject, error) {
		if !wire.PossibleReference(text) {
			return wire.Subject{}, exitError(exitUsage, fmt.Errorf("a reference must be 1 to %d bytes long, not %d", ledger.MaxReferenceBytes, len(text)), "")
		}
		return wire.Subject{Reference: text}, nil
	})
}

const pageHelp = `With --json, the output is {"items", "next"}, and the items include complete receipts.`

// addPageFlags adds the flags that select a page of a list.
func addPageFlags(c *cobra.Command) *wire.Page {
	page := &wire.Page{}
	c.Flags().IntVar(&page.Limit, "limit", 20, "show at most `N` items, up to 1000")
	c.Flags().StringVar(&page.Cursor, "cursor", "", "continue from the `CURSOR` that the previous page returned")
	return page
}

func checkLimit(limit int) error {
	if limit < 1 || limit > 1000 {
		return exitError(exitUsage, fmt.Errorf("--limit %d: must be from 1 to 1000", limit), "")
	}
	return nil
}

// nextPageText shows how to request the next page, if there is one.
func nextPageText(next *string) string {
	if next == nil {
		return ""
	}
	return fmt.Sprintf("more with --cursor %s\n", *next)
}

// historyCommand makes c list the history of the subject that the parse function returns.
func historyCommand(c *cobra.Command, parse func(string) (wire.Subject, error)) *cobra.Command {
	p := addPageFlags(c)
	parseSubject := func(text string) (wire.Subject, error) {
		subject, err := parse(text)
		return subject, cmp.Or(err, checkLimit(p.Limit))
	}
	return queryCommand(c, parseSubject, func(ctx context.Context, node *client.Client, subject wire.Subject) error {
		page, err := node.History(ctx, subject, *p)
		if err != nil && subject.Reference != "" {
			return unknownReference(err)
		} else if err != nil {
			return err
		}
		if asJSON(c) {
			return show(c, page, "")
		}
		d := clearsign.Online(ctx, node)
		items := joinItems(page.Items, "", func(h wire.HistoryItem) string { return historyItemText(d, &h) })
		text := cmp.Or(items, "no results\n") + nextPageText(page.Next)
		if page.Next == nil {
			text += earlierHistoryText(ctx, node)
		}
		return show(c, page, text)
	})
}

// maxEventsShown limits the events per item in text output.
const maxEventsShown = 10

// historyItemText returns a line for a transaction or block, and a line for each event.
func historyItemText(d clearsign.Describer, h *wire.HistoryItem) string {
	var t strings.Builder
	events := h.Events
	switch {
	case h.Receipt != nil:
		events = h.Receipt.Events
		fmt.Fprintf(&t, "%d/%d  %s  %s %s  %s\n", h.Height, h.Receipt.Index, describe.UTC(h.BlockTime), h.Receipt.Kind, h.Receipt.Status, h.Receipt.Hash)
		if h.Receipt.Message != "" {
			fmt.Fprintf(&t, "  %s\n", h.Receipt.Message)
		}
	case h.Height == 0:
		fmt.Fprintf(&t, "0  %s  genesis\n", describe.UTC(h.BlockTime))
	default:
		fmt.Fprintf(&t, "%d  %s  block events\n", h.Height, describe.UTC(h.BlockTime))
	}
	if h.Receipt != nil && h.Receipt.Partial {
		t.WriteString("  partial: " + partialText + "\n")
	}
	for i := range events[:min(len(events), maxEventsShown)] {
		fmt.Fprintf(&t, "  %s\n", d.Event(&events[i].Event))
	}
	if rest := len(events) - maxEventsShown; rest > 0 {
		fmt.Fprintf(&t, "  and %d more\n", rest)
	}
	return t.String()
}

func newTxPending() *cobra.Command {
	c := &cobra.Command{
		Use:   "pending [SENDER]",
		Short: "List a node's pending transactions",
		Long: "List the transactions in a node's mempool in order of arrival, with the reason why each is still pending. " +
			"With SENDER, list only that account's transactions. Other nodes may have different pending transactions.",
		Example: "  tally tx pending\n  tally tx pending 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf --json",
	}
	p := addPageFlags(c)
	parseFilter := func(text string) (wire.PendingFilter, error) {
		if text == "" {
			return wire.PendingFilter{}, checkLimit(p.Limit)
		}
		sender, err := parseAddress(text)
		return wire.PendingFilter{Account: &sender}, cmp.Or(err, checkLimit(p.Limit))
	}
	return lookupCommand(c, parseFilter, func(node *client.Client, ctx context.Context, filter wire.PendingFilter) (*wire.PendingPage, error) {
		return node.Pending(ctx, filter, *p)
	}, pendingText)
}

func pendingText(page *wire.PendingPage) string {
	var t strings.Builder
	for _, w := range page.Items {
		fmt.Fprintf(&t, "%s  %s from %s, nonce %d, pending for %s\n  %s: %s\n",
			w.Hash, w.Kind, w.Sender, w.Nonce, elapsedText(w.WaitingMs), w.Reason, w.Message)
	}
	scope := "in total"
	if page.Partial {
		scope = "from this account"
	}
	fmt.Fprintf(&t, "%d pending %s; the latest block is %d, at %s\n", page.Total, scope, page.Height, describe.UTC(page.BlockTime))
	if page.Halted != "" {
		fmt.Fprintf(&t, "the node is halted and rejects transactions: %s\n", page.Halted)
	}
	return t.String() + nextPageText(page.Next)
}

// elapsedText formats milliseconds, rounded to whole seconds above one second.
func elapsedText(ms uint64) string {
	d := time.Duration(min(ms, 1<<43)) * time.Millisecond
	if d > time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}

func newPeers() *cobra.Command {
	c := &cobra.Command{
		Use:     "peers",
		Short:   "List a node's peers and the validators' releases",
		Long:    "List a node's peers and the validators' releases. The exit code is 4 if a configured peer is not connected.",
		Example: "  tally peers\n  tally peers --rpc http://node1:8545 --json",
	}
	f := addNodeFlags(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		return f.with(c.Context(), func(ctx context.Context, node *client.Client) error {
			list, err := readPeers(node, ctx)
			if err != nil {
				return err
			}
			if err := show(c, list, peersText(list)); err != nil || len(list.Missing) == 0 {
				return err
			}
			return exitError(exitUnhealthy, fmt.Errorf("the node is not connected to %d of its configured peers", len(list.Missing)),
				"check those peers, or remove a retired one with `tally config remove-peers`")
		})
	})
}

// peerList is the output of `tally peers`.
type peerList struct {
	*wire.Peers
	Support    *upgrade.Support `json:"support,omitempty"`
	supportErr error            // a node that has no state yet still lists its peers
}

func readPeers(node *client.Client, ctx context.Context) (list peerList, err error) {
	if list.Peers, err = node.Peers(ctx); err == nil {
		list.Support, list.supportErr = upgrade.ReadSupport(ctx, node, 0)
	}
	return list, err
}

// supportText describes the result of upgrade.ReadSupport.
func supportText(s *upgrade.Support, err error) string {
	if err != nil {
		return fmt.Sprintf("support     the validators' releases are unknown: %v\n", err)
	}
	return s.Text()
}

func peersText(peers peerList) string {
	var t strings.Builder
	for _, p := range peers.Items {
		height, owner := "height unknown", "not a member node"
		if p.Height != nil {
			height = fmt.Sprintf("height %d", *p.Height)
		}
		if p.MemberName != "" {
			owner = p.MemberName
		}
		fmt.Fprintf(&t, "%s  %s  %s  %s, %s, %s, connected for %s  (%s)\n", p.NodeID, p.Moniker, p.Address,
			p.Direction, height, upgrade.ReleaseText(p.Release), elapsedText(p.ConnectedMs), owner)
	}
	return cmp.Or(t.String(), "no peers\n") + "\n" + missingPeersText(peers.Missing) + supportText(peers.Support, peers.supportErr)
}

func missingPeersText(missing []wire.MissingPeer) string {
	if missing == nil {
		return "missing     unknown, because the node's release does not report missing peers\n"
	}
	var t strings.Builder
	for _, p := range missing {
		fmt.Fprintf(&t, "missing     %s@%s  (%s): %s\n", p.NodeID, p.Address, cmp.Or(p.MemberName, "no known member"), cmp.Or(p.Reason, "not connected"))
	}
	return t.String()
}
