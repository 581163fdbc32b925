package query

import (
	"encoding/json"
	"testing"
)

// A stored cursor contains a digest of this JSON, so it would be rejected after any change.
func TestFiltersKeepTheEncodingThatCursorsDependOn(t *testing.T) {
	const want = `[{"Member":null,"Status":""},{"Owner":null,"Spender":null},{"Issuer":null,"Status":""},` +
		`{"From":null,"To":null,"Proposer":null,"NonEmpty":false},{"Account":null,"Asset":null,"Status":""},{"Height":null,"Time":null},` +
		`{"Account":null,"Asset":null,"Reference":"","Type":"","Kind":"","From":null,"To":null},` +
		`{"Asset":null,"Payer":null,"Payee":null,"Account":null,"Min":null,"Max":null,"Reference":"","Type":"","From":null,"To":null,"Blocks":null},` +
		`{"Status":"","Proposer":null},` +
		`{"Account":"0x0000000000000000000000000000000000000000","Asset":"0x0000000000000000000000000000000000000000","From":null,"To":null},` +
		`{"Height":null,"Account":null,"Sender":null,"Kind":"","Refused":null,"Code":null,"From":null,"To":null}]`
	got, err := json.Marshal([]any{AccountFilter{}, AllowanceFilter{}, AssetFilter{}, BlockFilter{}, HoldFilter{}, Moment{},
		MovementFilter{}, PaymentFilter{}, ProposalFilter{}, StatementFilter{}, TransactionFilter{}})
	if err != nil || string(got) != want {
		t.Errorf("the filters are encoded as\n%s (%v)", got, err)
	}
}
