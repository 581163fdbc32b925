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

// NSwag understands a list of types, and oneOf for a reference, but not anyOf.
func TestNullableFieldsHaveTheFormsThatNSwagUnderstands(t *testing.T) {
	document := harnessOf(t, nil, nil).Document()
	for form, want := range map[string]bool{`"anyOf"`: false, `"type":["string","null"]`: true, `"oneOf":[{"$ref"`: true} {
		if got := bytes.Contains(document, []byte(form)); got != want {
			t.Errorf("the document contains %s: got %t, want %t", form, got, want)
		}
	}
	if bytes.Count(document, []byte(`"oneOf"`)) != bytes.Count(document, []byte(`"oneOf":[{"$ref"`)) {
		t.Error("a schema that is not a reference uses oneOf")
	}
}
