package main

import "github.com/tallystick/tallystick/cmd/internal/strictflags"

// flagRules lists the exemptions from strict command-line checking. Exempt a flag only if misreading it cannot
// change a payment's payer, payee, amount or nonce, or the data that a verification trusts.
var flagRules = strictflags.Rules{
	AllowEmpty: []string{
		// For free text and lists, an empty value means no text or no items.
		"* --memo", "* --reference", "* --also-sign", "* --accept", "* --trusted-proxies",
		"asset create --flags", "asset metadata --uri", "asset metadata --hash",
		"audit --snapshot", "bench --registrar", "devnet --allow-origin",
		"explorer --listen", "explorer --archive", "explorer --allowed-origins",
		"init --*-listen", "init --signer-*", "member card --network-id", "signer start --network",

		// For these flags, an empty value selects a harmless default.
		"* --cursor", "* --passphrase-file", "* --from-passphrase-file", "* --api-key-file", "* --rpc-ca",
		"apikey new --file", "audit --work", "bench --seed", "block show", "explorer --db",
		"genesis create --time", "genesis create --policy", "health --url", "init --address",
		"join --genesis", "join --peers", "member card --name", "member card --address", "tx pending",

		// These flags may be empty. A command that needs a value reports the error itself.
		"* --rpc", "apikey new --scope", "devnet --dir", "genesis create --settlement", "hold create --expiry",
		"init --name", "init --moniker", "member card --roles", "tx build --body", "tx build --network-id", "tx find",
	},
	AllowRepeat: []string{
		// If one of these flags is repeated, the last value wins, so a user can override a wrapper script's defaults.
		"* --json", "* --yes", "* --timeout", "* --memo", "* --reference", "* --light",
		"* --passphrase-file", "* --api-key-file", "* --rpc-ca",

		// The last value also wins for commands that only read the ledger or operate a node.
		"* show --*", "* list --*", "* history --*", "tx get --*", "tx find --*", "tx pending --*", "receipt proof --*",
		"status --*", "peers --*", "health --*", "doctor --*", "config * --*", "apikey * --*",
		"devnet --*", "init --*", "start --*", "join --*", "explorer --*", "member card --*",
		"backup --*", "snapshot * --home", "archive * --home", "audit --from", "audit --to", "audit --work",
		"bench --rate", "bench --inflight", "bench --duration", "bench --grace",
		"bench --accounts", "bench --legs", "bench --scheme", "bench --seed",
	},
	Conflicts: map[string][]string{
		"tx build --body":    {"sender", "nonce", "memo", "valid-for"},
		"init --member-from": {"name"},
		"bench --keystore":   {"mnemonic-index"},
	},
}
