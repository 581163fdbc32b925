// Package simulation tests consensus on networks of whole nodes in virtual time. Its tests build the program in simulator,
// and run one process for each network. Package checker holds the safety rules. test/README.md has the commands.
package simulation
