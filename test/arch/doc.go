// Package arch contains only tests, which enforce the structure of the repository:
//
//   - packages_test.go lists the imports that each top-level package may have, with the reasons.
//   - layers_test.go does the same within node/ and explorer/.
//   - linked_test.go limits what the core, the public packages, tally-node and tally-signer link.
//   - purity_test.go keeps clocks, randomness, goroutines and floats out of the ledger.
//   - servers_test.go checks that one function creates every HTTP server.
//   - links_test.go checks the links in documents and in the program's messages.
//   - map_test.go checks the README's map of the top-level directories.
//   - decisions_test.go checks the numbers and the index of the design decisions.
//   - fuzz_test.go checks that every fuzz target tries more than its seeds.
//
// The tests parse source files, whatever their build tags. To change the structure, change the table
// and state the reason there.
package arch
