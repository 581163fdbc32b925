package openrpc

import (
	"maps"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// addAllowances adds the schemas of the fields of allowances and recoveries.
func addAllowances() {
	expiry := fixed(append(integer(0, ledger.MaxJSONInteger),
		member{"description", "The block time (Unix seconds) at which the allowance expires; at most 3660 days ahead"}))
	maps.Copy(fieldSchemas, map[string]func(*schemas) schema{
		"*.purpose":             fixed(enumOf(ledger.Purposes()...)),
		"*.period":              fixed(integer(0, ledger.MaxAllowancePeriod)),
		"Allowance.expiry":      expiry,
		"GrantAllowance.expiry": expiry,
		"GrantAllowance.payees": func(g *schemas) schema {
			return append(listOf[crypto.Address](g), member{"maxItems", ledger.MaxPayees})
		},
		"TransferFrom.legs": fieldSchemas["Transfer.legs"],

		"Event_allowanceGranted.monthly": fixed(integer(0, 1)),
		"Event_allowanceGranted.payees": fixed(pattern("The permitted payees, comma-separated, in ascending order; `any` if every payee is permitted",
			"^(any|(0x[0-9a-f]{40}(,|$))+)$")),
		"Event_allowanceEnded.cause": fixed(enumOf(ledger.AllowanceRevoked, ledger.AllowanceExpired, ledger.AllowanceExhausted, ledger.AllowanceRecovered)),
		"Event_recoveryEnded.cause": fixed(enumOf(
			ledger.RecoveryCompleted, ledger.RecoveryCancelled, ledger.RecoveryKeysChanged, ledger.RecoveryMemberInactive)),
	})
}

func enumOf[T ~string](values ...T) schema { return schema{{"type", "string"}, {"enum", values}} }
