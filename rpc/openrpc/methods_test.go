package openrpc

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// documentedTable returns a method table that agrees with methodDocs.
func documentedTable() (table []*jsonrpc.Method) {
	for name, doc := range methodDocs {
		m := &jsonrpc.Method{Name: name}
		for _, p := range doc.params {
			m.Params = append(m.Params, jsonrpc.Required(p.name, ""))
		}
		table = append(table, m)
	}
	return table
}

func TestOpenRPCGenerationFailsIfMethodsAndDocsDisagree(t *testing.T) {
	if _, err := Document(documentedTable(), "dev"); err != nil {
		t.Fatal(err)
	}
	const differ = "describes different ones"
	for _, c := range []struct {
		name   string
		change func(*jsonrpc.Method)
		want   string
	}{
		{"undocumented method", func(m *jsonrpc.Method) { m.Name = "ledger_new" }, "ledger_new lacks a summary"},
		{"removed method", func(m *jsonrpc.Method) { *m = jsonrpc.Method{Name: "ledger_status"} }, "ledger_getBalance is described"},
		{"added parameter", func(m *jsonrpc.Method) { m.Params = append(m.Params, jsonrpc.Optional("more", "")) }, differ},
		{"removed parameter", func(m *jsonrpc.Method) { m.Params = m.Params[:2] }, differ},
		{"renamed parameter", func(m *jsonrpc.Method) { m.Params[0].Name = "other" }, differ},
		{"reordered parameters", func(m *jsonrpc.Method) { slices.Reverse(m.Params) }, differ},
	} {
		table := documentedTable()
		c.change(jsonrpc.MethodIndex(table)["ledger_getBalance"])
		if _, err := Document(table, "dev"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", c.name, err, c.want)
		}
	}
}
