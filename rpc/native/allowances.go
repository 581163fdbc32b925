package native

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

func takeAllowanceID(req *jsonrpc.Request) (id ledger.AllowanceID) {
	if req.Object(req.Take(), &id) && !id.Valid() {
		req.Fail("does not identify an allowance")
	}
	req.About(id.Owner, id.Spender, id.Asset)
	return id
}

// takeOwnAllowanceID denies the call unless one of the key's accounts is the owner or the spender.
func takeOwnAllowanceID(req *jsonrpc.Request) ledger.AllowanceID {
	id := takeAllowanceID(req)
	if req.Err == nil && !visible.Allowance(req.Binding(), id) {
		req.Err = jsonrpc.KindBound.Plain()
	}
	return id
}

func takeAllowanceFilter(req *jsonrpc.Request) (f wire.AllowanceFilter) {
	if req.Object(req.Take(), &f) && f.Owner == nil && f.Spender == nil {
		req.Fail("has neither an owner nor a spender")
	}
	req.AboutOptional(f.Owner, f.Spender)
	return f
}

// takeOwnAllowanceFilter denies the call unless the filter names one of the key's accounts.
func takeOwnAllowanceFilter(req *jsonrpc.Request) wire.AllowanceFilter {
	f := takeAllowanceFilter(req)
	own := func(account *crypto.Address) bool { return account != nil && req.Binding().Allows(*account) }
	if req.Err == nil && !own(f.Owner) && !own(f.Spender) {
		req.Err = jsonrpc.KindBound.Plain()
	}
	return f
}

// allowanceCursor returns the cursor of a page that ends with the given allowance.
func allowanceCursor(id ledger.AllowanceID) string {
	return fmt.Sprintf("%s.%s.%s.%s", id.Owner, id.Spender, id.Asset, id.Purpose)
}

// takeAllowancePage takes a page, and converts its cursor to the allowance's state key.
func takeAllowancePage(req *jsonrpc.Request) page[[]byte] {
	return takePage(req, func(cursor string) ([]byte, bool) {
		parts := strings.SplitN(cursor, ".", 4)
		if len(parts) != 4 {
			return nil, false
		}
		id := ledger.AllowanceID{Purpose: ledger.Purpose(parts[3])}
		for i, address := range []*crypto.Address{&id.Owner, &id.Spender, &id.Asset} {
			*address, _ = crypto.ParseAddress(parts[i]) // an invalid address fails the comparison below
		}
		return ledger.KeyAllowance(id), id.Valid() && allowanceCursor(id) == cursor
	})
}

func (a *API) getAllowance(id ledger.AllowanceID) (*wire.Allowance, error) {
	state, time, err := a.node.StateAt(a.node.Height())
	if err != nil {
		return nil, err
	}
	return readAllowance(state, id, time)
}

// readAllowance returns an allowance, or nil if it does not exist or has expired.
func readAllowance(state ledger.Reader, id ledger.AllowanceID, time ledger.UnixTime) (*wire.Allowance, error) {
	allowance, ok, err := ledger.ReadAllowance(state, id, time)
	if err != nil || !ok {
		return nil, err
	}
	out := wire.AllowanceOf(allowance)
	if id.Purpose != ledger.PurposeIssue && !id.Purpose.Delegated() {
		return &out, nil
	}
	asset, err := readRecord(state, ledger.KeyAsset(id.Asset), ledger.DecodeAsset)
	out.Dormant = asset.Issuer != id.Owner
	return &out, err
}

// listAllowances counts expired records towards the page's limit, so that the work of one call is bounded even if
// the ledger has many of them still to remove.
func (a *API) listAllowances(f wire.AllowanceFilter, p page[[]byte]) (*wire.AllowancePage, error) {
	state, time, err := a.node.StateAt(a.node.Height())
	if err != nil {
		return nil, err
	}
	ids, err := allowanceIDs(state, f, p)
	if err != nil {
		return nil, err
	}
	out := &wire.AllowancePage{Items: []wire.Allowance{}}
	if len(ids) > p.limit {
		ids, out.Next = ids[:p.limit], new(allowanceCursor(ids[p.limit-1]))
	}
	for _, id := range ids {
		allowance, err := readAllowance(state, id, time)
		if err != nil {
			return nil, err
		}
		if allowance != nil {
			out.Items = append(out.Items, *allowance)
		}
	}
	return out, nil
}

// allowanceIDs lists the matching allowances after the page's cursor, in the order of their state keys. It returns
// more than p.limit IDs if another page follows.
func allowanceIDs(r ledger.Reader, f wire.AllowanceFilter, p page[[]byte]) (ids []ledger.AllowanceID, err error) {
	if f.Owner != nil {
		ids, err = ledger.ReadAllowanceIDs(r, *f.Owner)
		return slices.DeleteFunc(ids, func(id ledger.AllowanceID) bool {
			return f.Spender != nil && id.Spender != *f.Spender || bytes.Compare(ledger.KeyAllowance(id), p.after) <= 0
		}), err
	}
	var corrupt error
	err = r.Scan(ledger.KeyAllowancesTo(*f.Spender), p.after, func(_, value []byte) bool {
		var allowance ledger.Allowance
		allowance, corrupt = ledger.DecodeAllowance(value)
		ids = append(ids, allowance.ID())
		return corrupt == nil && len(ids) <= p.limit
	})
	return ids, cmp.Or(err, corrupt)
}
