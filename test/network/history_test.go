//go:build long

package network

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

func TestLinearizabilityModelAcceptsOnlyConsistentHistories(t *testing.T) {
	t.Parallel()
	const here, there = 0, 1
	call := func(validator int, input, output any, began, ended int64) porcupine.Operation {
		return porcupine.Operation{ClientId: validator, Input: input, Output: output, Call: began, Return: ended}
	}
	pays := call(here, payment{0, 10}, applied, 1, 2)
	paid, before := account{1, funds - 10}, account{0, funds}
	for _, test := range []struct {
		name  string
		can   bool
		calls []porcupine.Operation
	}{
		{"who has a receipt sees the payment there", true, []porcupine.Operation{pays, call(here, read{}, paid, 3, 4)}},
		{"not any more", false, []porcupine.Operation{pays, call(here, read{}, before, 3, 4)}},
		{"it may be seen before the receipt is there", true, []porcupine.Operation{call(here, payment{0, 10}, applied, 1, 4), call(here, read{}, paid, 2, 3)}},
		{"not before it was sent", false, []porcupine.Operation{call(here, read{}, paid, 0, 0), pays}},
		{"another validator may see it later", true, []porcupine.Operation{pays, call(there, read{}, before, 3, 4), call(there, read{}, paid, 5, 6)}},
		{"and not forget it", false, []porcupine.Operation{pays, call(there, read{}, paid, 3, 4), call(there, read{}, before, 5, 6)}},
		{"paid twice", false, []porcupine.Operation{pays, call(there, read{}, account{1, funds - 20}, 3, 4)}},
		{"paid by nobody", false, []porcupine.Operation{call(here, read{}, paid, 3, 4)}},
		{"a nonce goes to one", true, []porcupine.Operation{pays, call(there, payment{0, 7}, taken, 1, 2)}},
		{"not to two", false, []porcupine.Operation{pays, call(there, payment{0, 7}, applied, 1, 2)}},
		{"nor to none", false, []porcupine.Operation{call(there, payment{0, 7}, taken, 1, 2)}},
		{
			"payments happen between call and receipt",
			false,
			[]porcupine.Operation{call(here, payment{1, 7}, applied, 1, 2), call(there, payment{0, 10}, applied, 3, 4)},
		},
		{"nobody pays what is not there", true, []porcupine.Operation{call(here, payment{0, funds + 1}, short, 1, 2), call(here, read{}, before, 3, 4)}},
		{"that is no payment", false, []porcupine.Operation{call(here, payment{0, funds + 1}, applied, 1, 2)}},
		{"what is there can be paid", false, []porcupine.Operation{call(here, payment{0, funds}, short, 1, 2)}},
	} {
		if view, _ := impossible(2, test.calls); (view == "") != test.can {
			t.Errorf("%s: can be is %v, want %v (%s)", test.name, view == "", test.can, view)
		}
	}
}
