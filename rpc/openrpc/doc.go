// Package openrpc generates the machine-readable OpenRPC description of a
// node's methods, from which docs/reference/json-rpc.md is also generated. Names, parameters, scopes and policies come from the
// method table. Descriptions, results and errors are defined here by method name (methods.go).
// JSON schemas are derived from the Go types, following the rules of encoding/json. Constraints that a
// type cannot express, such as limits and patterns, are defined here by type and field name.
//
// Only tests import this package. A node serves rpc/openrpc.json, which go test ./rpc -update regenerates.
package openrpc
