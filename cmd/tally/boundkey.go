package main

import (
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
)

// The texts for an API key that is bound to a customer's accounts.
const (
	// partialText marks an answer from which the node has removed other customers' data.
	partialText = "only the parts that concern the API key's accounts are shown"
	// notSimulatedText replaces the prediction of a rejection if the node denies the simulation.
	notSimulatedText = "whether the ledger would accept this transaction; the API key can simulate only its own accounts' payments"
	otherKeyHint     = "check the address, or use an API key that is bound to this account"
)

// notBound returns the failure of a command that needs an API key for account. role is the account's role in the
// command, such as "sender".
func notBound(role string, account crypto.Address, hint string) error {
	return &failure{code: exitConfig, name: client.NameNotPermitted, hint: hint, payment: paymentReport{Address: &account},
		err: fmt.Errorf("the API key is not bound to the %s %s", role, account)}
}
