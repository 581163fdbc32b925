package surface

import "fmt"

// protocol5 lists the changes that protocol 5 brings. A client meets them only after the members have voted for it, and
// someone has used its additions.
func protocol5() []allowance {
	const (
		voted  = "the members' vote for protocol 5 activates it"
		hidden = "a deposit asset's supply and holds would reveal other customers' payments to a bound key"
	)
	list := []allowance{
		{GoPackages, "ledger.Protocol: value changed from 4 to 5", "it is the latest version"},
		{JSONRPC, "TypedMessage: may now be TypedCreateDeposit", voted},
		{JSONRPC, "Asset.holds: the field was always there, and now may be missing", hidden},
		{JSONRPC, "Asset.supply: the field was always there, and now may be missing", hidden},
		{REST, "Asset.supply: the field was always there, and now may be missing", hidden},
		{REST, `Asset.supply: may now be {"type":"null"}`, hidden},
	}
	add := func(area Area, format string, args ...any) {
		list = append(list, allowance{area, fmt.Sprintf(format, args...), voted})
	}
	for operation, title := range map[string]string{"createDeposit": "CreateDeposit", "chooseDeposit": "ChooseDeposit"} {
		add(JSONRPC, "UnsignedTransaction.%s: the field is new, and readers refuse what they do not know", operation)
		add(JSONRPC, `UnsignedTransaction: may now be {"required":[%q],"title":"UnsignedTransactionWith%s"}`, operation, title)
	}
	for _, event := range []string{"depositCreated", "depositChosen", "paidOut", "holdPaidOut", "reservesMoved", "paidIn", "holdCommitted"} {
		add(JSONRPC, "Event: may now be Event_%s", event)
		add(REST, "ReceiptProof.events[].type: may now be %q", event)
	}
	for _, purpose := range []string{"redeem", "approve", "freeze", "unfreeze"} {
		for _, component := range []string{
			"Event_allowanceGranted", "Event_allowanceUsed", "Event_allowanceEnded",
			"GrantAllowance", "RevokeAllowance", "TypedGrantAllowance", "TypedRevokeAllowance",
		} {
			add(JSONRPC, "%s.purpose: may now be %q", component, purpose)
		}
	}
	return list
}
