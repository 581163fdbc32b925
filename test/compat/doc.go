// Package compat tests that the current code opens the data of every release in released.All, and shares a network with the
// latest. docs/reference/compatibility.md lists the guarantees, and package surface checks the interfaces.
// The tests of this package need the long build tag.
//
// # Stored data
//
// Each release has a directory in testdata, named after its commit and written by the
// record command. homes.tar.zst contains the data that the released binary stored and the
// responses it gave (see package homes); homes/ contains files that commands read. The
// current code must open all of it, give the same responses, and continue the chain.
//
// The fixtures age, so tests must not depend on the date: holds, allowances, transactions
// and the duplicate period of payment runs all expire.
//
// Never edit or regenerate this data. A changed format must still be readable, or be
// migrated automatically without help from the operator or the network. Data derived from
// blocks may be rebuilt, except for the explorer's index, which can be large.
//
// # Mixed networks
//
// TestMixedReleasesRunInOneNetwork runs validators of the latest release beside current ones. It builds the release
// from Git history:
//
//	go test -tags long ./test/compat -run TestMixedReleasesRunInOneNetwork
//
// # Payment files
//
// TestPayCommandFollowsTheDocumentedRules runs `tally pay` over generated files and sequences of commands, and compares
// exit codes and the transfers on the ledger with a model. TestPayCommandFollowsTheDocumentedRulesForOldPayments does
// the same on an advancing clock. TestPayCommandPaysEachRowOnceAfterAnOldReleaseIsKilledMidway kills the releases' runs,
// and finishes them with the current code.
package compat
