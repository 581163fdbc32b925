package api

import (
	"bytes"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// closeObjects forbids undocumented fields in a document's schemas, except in those that explicitly allow them.
func closeObjects(document any) {
	for _, s := range document.(map[string]any)["components"].(map[string]any)["schemas"].(map[string]any) {
		if schema := s.(map[string]any); schema["additionalProperties"] == nil {
			schema["additionalProperties"] = false
		}
	}
}

func TestPublishedSchemasAllowNewResponseFields(t *testing.T) {
	h := harnessOf(t, nil, nil)
	if bytes.Contains(h.Document(), []byte(`"additionalProperties":false`)) {
		t.Error("a schema forbids additional fields")
	}
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(h.Document()))
	if err != nil {
		t.Fatal(err)
	}
	client := jsonschema.NewCompiler()
	if err := client.AddResource("https://document.test/", document); err != nil {
		t.Fatal(err)
	}
	const asOf = "https://document.test/#/components/schemas/AsOf"
	extended := map[string]any{"height": 1, "time": 2, "new": true}
	if err := client.MustCompile(asOf).Validate(extended); err != nil {
		t.Errorf("a client rejects a new field: %v", err)
	}
	if client.MustCompile(asOf).Validate(map[string]any{"height": 1}) == nil {
		t.Error("a client accepts a missing field")
	}
	if h.compiler.MustCompile(asOf).Validate(extended) == nil {
		t.Error("the contract tests accept an undocumented field")
	}
}
