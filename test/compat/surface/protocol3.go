package surface

import (
	"fmt"
	"strings"
)

// protocol3Changes lists the operations, action and events that protocol 3 adds to closed lists.
func protocol3Changes() (changes []allowance) {
	add := func(area Area, format string, arguments ...any) {
		changes = append(changes, allowance{area, fmt.Sprintf(format, arguments...), "it appears only on a network that has chosen protocol 3"})
	}
	for _, name := range []string{
		"grantAllowance", "revokeAllowance", "revokeAllAllowances", "approve", "transferFrom", "issueFor", "admitFor", "proposeRecovery", "cancelRecovery",
	} {
		title := strings.ToUpper(name[:1]) + name[1:]
		if name != "transferFrom" { // whose message has the same fields as that of transfer
			add(JSONRPC, "TypedMessage: may now be Typed%s", title)
		}
		add(JSONRPC, "UnsignedTransaction.%s: the field is new, and readers refuse what they do not know", name)
		add(JSONRPC, `UnsignedTransaction: may now be {"required":[%q],"title":"UnsignedTransactionWith%s"}`, name, title)
	}
	for _, name := range []string{"allowanceGranted", "allowanceUsed", "allowanceEnded", "recoveryStarted", "recoveryPostponed", "recoveryEnded"} {
		add(JSONRPC, "Event: may now be Event_%s", name)
		add(REST, "ReceiptProof.events[].type: may now be %q", name)
	}
	add(JSONRPC, `ActionList[]: may now be {"additionalProperties":false,`+
		`"properties":{"recoverAdmin":{"$ref":"#/components/schemas/RecoverAdminAction"}},`+
		`"required":["recoverAdmin"],"title":"ActionListItemWithRecoverAdmin","type":"object"}`)
	return changes
}
