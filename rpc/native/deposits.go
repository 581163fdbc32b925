package native

import (
	"cmp"
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// getDeposit returns nil unless the asset is a deposit asset. Only the issuer's bound keys get the position, because
// its changes reveal the payments of the bank's customers.
func (a *API) getDeposit(_ context.Context, req *jsonrpc.Request, address crypto.Address) (*wire.Deposit, error) {
	state, err := a.node.State()
	if err != nil {
		return nil, err
	}
	d, ok, err := ledger.ReadDeposit(state, address)
	if err != nil || !ok {
		return nil, err
	}
	asset, err := readRecord(state, ledger.KeyAsset(address), ledger.DecodeAsset)
	if err != nil {
		return nil, err
	}
	member, _, err := ledger.ReadMember(state, d.Member)
	if err != nil {
		return nil, err
	}
	out := &wire.Deposit{Asset: address, Issuer: asset.Issuer, Member: d.Member, MemberName: member.Name, ReserveAsset: d.ReserveAsset}
	if req.Binding().Allows(asset.Issuer) {
		out.Position, err = readPosition(state, &asset, &d)
	}
	return out, err
}

func readPosition(state ledger.Reader, asset *ledger.Asset, d *ledger.Deposit) (*wire.BankPosition, error) {
	balance, err := readRecord(state, ledger.KeyBalance(asset.Issuer, d.ReserveAsset), ledger.DecodeBalance)
	if err != nil {
		return nil, err
	}
	holder, err := readRecord(state, ledger.KeyHolder(d.ReserveAsset, asset.Issuer), ledger.DecodeHolder)
	if err != nil {
		return nil, err
	}
	out := &wire.BankPosition{Supply: asset.Supply, Committed: d.Committed}
	out.Reserve, _ = balance.Available.Add(balance.Held) // the sum is at most the reserve asset's supply
	if !holder.Frozen {
		out.Uncommitted = remainder(remainder(balance.Available, holder.FrozenAmount), d.Committed)
	}
	return out, nil
}

// remainder returns total minus part, or zero if part is larger.
func remainder(total, part ledger.Amount) ledger.Amount {
	if rest, ok := total.Sub(part); ok {
		return rest
	}
	return ledger.Amount{}
}

// listDepositChoices lists an account's choices. The cursor is a reserve asset.
func (a *API) listDepositChoices(account crypto.Address, p page[crypto.Address]) (*wire.DepositChoicePage, error) {
	state, err := a.node.State()
	if err != nil {
		return nil, err
	}
	out, prefix := &wire.DepositChoicePage{Items: []wire.DepositChoice{}}, ledger.KeyChoices(account)
	var corrupt error
	err = state.Scan(prefix, ledger.KeyChoice(account, p.after), func(key, value []byte) bool {
		if len(out.Items) == p.limit {
			out.Next = new(out.Items[p.limit-1].ReserveAsset.String())
			return false
		}
		choice := wire.DepositChoice{ReserveAsset: crypto.Address(key[len(prefix):])}
		choice.Asset, corrupt = ledger.DecodeChoice(value)
		out.Items = append(out.Items, choice)
		return corrupt == nil
	})
	return out, cmp.Or(err, corrupt)
}
