package openrpc

import (
	"reflect"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// messageSchema returns the schema of each operation's EIP-712 message. All
// fields are required, and numbers wider than 32 bits are decimal strings.
func messageSchema(g *schemas) schema {
	var one []schema
	for _, t := range operationTypes {
		one = append(one, g.ref("Typed"+t.Name(), func(g *schemas) schema {
			common := schema{
				{"sender", refTo[crypto.Address](g)}, {"nonce", named("DecimalUint64")(g)},
				{"validUntil", named("DecimalUint64")(g)}, {"memo", g.field("Body", "memo", nil)},
			}
			if t == reflect.TypeFor[ledger.Propose]() {
				return closedObject(append(common, typedPropose(g)...))
			}
			return closedObject(append(common, typedFields(g, t)...))
		}))
	}
	return schema{{"description", "The message of the operation that primaryType names."}, {"anyOf", one}}
}

// typedPropose returns the properties of a proposal's EIP-712 message. There is one array for each kind of
// action, and a further property that lists each action's kind in order.
func typedPropose(g *schemas) (properties schema) {
	for i, name := range actionNames() {
		properties = append(properties, member{name, schema{{"type", "array"}, {"items", typedItem(g, actionTypes[i])}, {"maxItems", ledger.MaxActions}}})
	}
	return append(properties,
		member{"order", schema{{"type", "array"}, {"items", integer(1, uint64(len(actionTypes)))}, {"maxItems", ledger.MaxActions}}},
		member{"votingPeriod", named("DecimalUint64")(g)}, member{"delay", named("DecimalUint64")(g)})
}

// typedItem returns the schema of a struct nested in a message.
func typedItem(g *schemas, t reflect.Type) schema {
	return g.ref("Typed"+t.Name(), func(g *schemas) schema { return closedObject(typedFields(g, t)) })
}

// typedFields returns a struct's fields in typed data form: numbers wider than
// 32 bits are strings, roles are a bit mask, and an absent key is all zeros.
func typedFields(g *schemas, t reflect.Type) (properties schema) {
	for _, f := range jsonFields(t) {
		key := jsonKey(f)
		var of schema
		switch {
		case f.Type == reflect.TypeFor[ledger.ConsensusKey]():
			of = pattern("32 bytes; zeros for none", "^0x[0-9a-fA-F]{64}$")
		case f.Type == reflect.TypeFor[ledger.NodeIDs]():
			of = schema{{"type", "array"}, {"items", pattern("A node ID, 20 bytes", "^0x[0-9a-fA-F]{40}$")}, {"maxItems", ledger.MaxNodes}}
		case f.Type == reflect.TypeFor[ledger.RoleNames]():
			of = integer(0, uint64(ledger.RoleValidator|ledger.RoleIssuer|ledger.RoleRegistrar|ledger.RoleAuditor))
		case f.Type.Kind() == reflect.Uint64:
			of = named("DecimalUint64")(g)
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			of = schema{{"type", "array"}, {"items", typedItem(g, f.Type.Elem())}}
		default:
			of = g.field(t.Name(), key, f.Type)
		}
		properties = append(properties, member{key, of})
	}
	return properties
}

// closedObject returns the schema of an object with exactly these properties.
func closedObject(properties schema) schema {
	required := make([]string, len(properties))
	for i, p := range properties {
		required[i] = p.key
	}
	return schema{{"type", "object"}, {"properties", properties}, {"required", required}, {"additionalProperties", false}}
}
