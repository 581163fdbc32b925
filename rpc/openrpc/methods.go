package openrpc

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// methodDoc is the documentation of a method, which a running node does not need.
type methodDoc struct {
	summary     string // one line
	description string // further details that a caller needs
	params      []paramDoc
	result      resultDoc
	errors      []int // error codes beyond those common to all methods
}

// paramDoc describes a parameter. Its name and position must match the method table.
type paramDoc struct {
	name        string
	schema      schemaID
	description string
}

// resultDoc describes what a method returns.
type resultDoc struct {
	name   string
	null   string // the condition under which it is null; empty if never
	schema schemaID
}

// returns describes a result that is never null.
func returns(name string, s schemaID) resultDoc { return resultDoc{name, "", s} }

// returnsOrNull describes a result that can be null. The nullable argument explains when it is null.
func returnsOrNull(name, nullable string, s schemaID) resultDoc { return resultDoc{name, nullable, s} }

// schemaID identifies a value's JSON schema, either by the Go type that encoding/json encodes or by a schema name.
type schemaID struct {
	goType reflect.Type
	name   string
}

// schemaOf identifies the schema of T's JSON encoding.
func schemaOf[T any]() schemaID { return schemaID{goType: reflect.TypeFor[T]()} }

// schemaNamed identifies one of leafSchemas.
func schemaNamed(name string) schemaID { return schemaID{name: name} }

// methodDocs holds the documentation of every method, by name.
var methodDocs = func() map[string]methodDoc {
	docs := map[string]methodDoc{"rpc_discover": {
		summary:     "Get this OpenRPC document.",
		description: "Also available as rpc.discover.",
		result:      returns("openrpc", schemaNamed("OpenRPC")),
	}}
	maps.Copy(docs, nativeDocs)
	maps.Copy(docs, ethereumDocs)
	return docs
}()

// checkDocs returns an error unless methodDocs describes exactly the table's methods and their parameters.
func checkDocs(table []*jsonrpc.Method) error {
	for _, m := range table {
		doc := methodDocs[m.Name]
		if doc.summary == "" || doc.result.name == "" {
			return fmt.Errorf("%s lacks a summary or a result: describe it in rpc/openrpc", m.Name)
		}
		if !slices.EqualFunc(m.Params, doc.params, func(p jsonrpc.Param, d paramDoc) bool { return p.Name == d.name }) {
			return fmt.Errorf("%s has the parameters %s, but rpc/openrpc describes different ones", m.Name, m.Signature())
		}
	}
	served := jsonrpc.MethodIndex(table)
	for _, name := range slices.Sorted(maps.Keys(methodDocs)) {
		if served[name] == nil {
			return fmt.Errorf("%s is described in rpc/openrpc, but is not in the method table", name)
		}
	}
	return nil
}

// ParamSchemaName returns the name of a parameter's Go type or named schema, or "" if the parameter is not documented.
func ParamSchemaName(method, param string) string {
	for _, p := range methodDocs[method].params {
		switch {
		case p.name != param:
		case p.schema.goType != nil:
			return p.schema.goType.Name()
		default:
			return p.schema.name
		}
	}
	return ""
}
