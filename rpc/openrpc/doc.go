// Package openrpc generates the machine-readable OpenRPC description of a
// node's methods, from which docs/RPC.md is also generated. Names, parameters
// and results come from the method table, and their JSON schemas from their Go
// types as encoding/json encodes them. Constraints that a type cannot express,
// such as limits and patterns, are defined here by type and field name.
package openrpc
