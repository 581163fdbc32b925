package api

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Patterns and examples for the schemas.
const (
	addressPattern = "^0x[0-9a-fA-F]{40}$"
	hashPattern    = "^0x[0-9a-fA-F]{64}$"
	hexPattern     = "^0x([0-9a-f]{2})*$"
	decimalPattern = "^(0|[1-9][0-9]{0,38})$"
	nodeIDPattern  = "^[0-9a-f]{40}$"
	sampleAddress  = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
	sampleHash     = "0x4f5f5a2c0d5b3e0c8b5f0d1e6a7c9b8d3e2f1a0b9c8d7e6f5a4b3c2d1e0f9a8b"
)

// These types supply the schemas of types that have custom JSON encodings.
type (
	addressText struct{}
	hashText    struct{}
	bytesText   struct{}
	amountText  struct{}
	eventJSON   struct{}
	bodyJSON    struct{}
	actionsJSON struct{}
	nodesJSON   struct{}
)

func text(pattern, doc, example string) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, Pattern: pattern, Description: doc, Examples: []any{example}}
}

func (addressText) Schema(huma.Registry) *huma.Schema {
	return text(addressPattern, "An address: 0x and 40 hex digits, with the EIP-55 checksum", sampleAddress)
}

func (hashText) Schema(huma.Registry) *huma.Schema {
	return text(hashPattern, "32 bytes: 0x and 64 hex digits", sampleHash)
}

func (bytesText) Schema(huma.Registry) *huma.Schema {
	return text(hexPattern, "Bytes: 0x and hex digits", "0x54")
}

func (amountText) Schema(huma.Registry) *huma.Schema {
	return text(decimalPattern, "An integer below 2^128, in the asset's smallest unit", "1234")
}

func object(doc string, properties map[string]*huma.Schema, required ...string) *huma.Schema {
	return &huma.Schema{Type: huma.TypeObject, Description: doc, Properties: properties, Required: required, AdditionalProperties: true}
}

func (eventJSON) Schema(huma.Registry) *huma.Schema {
	return object("An event's type and the fields of that type, which docs/reference/formats.md lists",
		map[string]*huma.Schema{"type": enumOf(ledger.EventTypes())}, "type")
}

func (bodyJSON) Schema(huma.Registry) *huma.Schema {
	return object("A transaction's body in the JSON-RPC format: sender, nonce, validUntil, memo, and the operation in a field named after its kind", nil)
}

func (actionsJSON) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeArray, Description: "The proposal's actions, in order. Each is an object with one field, named after the kind of action",
		Items: &huma.Schema{Type: huma.TypeObject, AdditionalProperties: true}}
}

func (nodesJSON) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeArray, Items: text(nodeIDPattern, "A node's ID: 40 hex digits", "8b5f0d1e6a7c9b8d3e2f1a0b9c8d7e6f5a4b3c2d")}
}

// registerAliases maps the types that have custom JSON encodings to their schemas.
func registerAliases(r huma.Registry) {
	r.RegisterTypeAlias(reflect.TypeFor[crypto.Address](), reflect.TypeFor[addressText]())
	r.RegisterTypeAlias(reflect.TypeFor[crypto.Hash](), reflect.TypeFor[hashText]())
	r.RegisterTypeAlias(reflect.TypeFor[wire.Bytes](), reflect.TypeFor[bytesText]())
	r.RegisterTypeAlias(reflect.TypeFor[ledger.Amount](), reflect.TypeFor[amountText]())
	r.RegisterTypeAlias(reflect.TypeFor[wire.Event](), reflect.TypeFor[eventJSON]())
	r.RegisterTypeAlias(reflect.TypeFor[ledger.Body](), reflect.TypeFor[bodyJSON]())
	r.RegisterTypeAlias(reflect.TypeFor[ledger.ActionList](), reflect.TypeFor[actionsJSON]())
	r.RegisterTypeAlias(reflect.TypeFor[ledger.NodeIDs](), reflect.TypeFor[nodesJSON]())
}

// completeSchemas corrects the schemas that huma derives: a later release can add fields to any object, every
// pointer can be null, and lists are never null.
func completeSchemas(r huma.Registry) {
	for name, schema := range r.Map() {
		if schema.AdditionalProperties == false {
			schema.AdditionalProperties = nil
		}
		t := r.TypeFromRef("#/components/schemas/" + name)
		if t == nil || t.Kind() != reflect.Struct || !strings.HasPrefix(t.PkgPath(), "github.com/tallystick/") {
			continue
		}
		for _, f := range reflect.VisibleFields(t) {
			property := schema.Properties[nameOf(f)]
			if property == nil || f.Anonymous {
				continue
			}
			switch {
			case f.Type.Kind() == reflect.Pointer:
				schema.Properties[nameOf(f)] = orNull(*property)
			case f.Type.Kind() == reflect.Slice && property.Type == huma.TypeArray:
				property.Nullable = false
			}
		}
	}
}

// orNull returns a schema that also accepts null. It avoids anyOf, for which NSwag generates an empty class.
func orNull(s huma.Schema) *huma.Schema {
	if s.Ref != "" {
		return &huma.Schema{OneOf: []*huma.Schema{&s, {Type: "null"}}}
	}
	s.Nullable = true // written as a list of types
	return &s
}

// writeDocument marshals the OpenAPI document. Only a bug in this package can make it panic.
func writeDocument(o *huma.OpenAPI) []byte {
	b, err := json.Marshal(o)
	if err != nil {
		panic(fmt.Sprintf("api: marshal OpenAPI document: %v", err))
	}
	return b
}

// movementType is the name of one of query.MovementTypes.
type movementType string

func (movementType) Schema(huma.Registry) *huma.Schema { return enumOf(query.MovementTypes) }

// enumOf returns the schema of a string that names one of the event types.
func enumOf(types []ledger.EventType) *huma.Schema {
	s := &huma.Schema{Type: huma.TypeString}
	for _, t := range types {
		s.Enum = append(s.Enum, t.Name())
	}
	return s
}
