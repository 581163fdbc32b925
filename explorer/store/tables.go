package store

import "slices"

// The tables, with their columns in the order that Writer.Add expects.
var (
	Progress = &Table{"progress", []string{"id", "network_id", "network_hash", "chain_id", "settlement", "height"}, nil}
	Blocks   = &Table{
		"blocks",
		[]string{
			"height", "hash", "parent_hash", "app_hash", "results_hash", "time_ms", "interval_ms", "proposer",
			"size_bytes", "transactions", "refused", "transfers", "events", "set_height", "votes",
		},
		nil,
	}
	ValidatorSets    = &Table{"validator_sets", []string{"height", "power", "validators"}, nil}
	ValidatorPeriods = &Table{
		"validator_periods",
		[]string{
			"kind", "validator", "start_height", "start_ms", "start_clock", "end_height", "end_ms", "end_clock",
			"key_left", "detected",
		},
		[]string{"kind", "validator", "start_height"},
	}
	Transactions = &Table{
		"transactions",
		[]string{
			"position", "hash", "body_hash", "sender", "nonce", "kind", "envelope", "code", "valid_until", "size_bytes",
			"events", "movements", "first_movement", "memo", "signers", "raw",
		},
		nil,
	}
	Hashes    = &Table{"transaction_hashes", []string{"segment", "short_hash", "position"}, nil}
	Subjects  = &Table{"subjects", []string{"subject", "position"}, nil}
	Events    = &Table{"events", []string{"position", "n", "type", "asset", "body"}, nil}
	Movements = &Table{
		"movements",
		[]string{
			"position", "n", "type", "asset", "payer", "payee", "amount", "hold", "reference", "reference_key", "segment",
		},
		nil,
	}
	Entries       = &Table{"entries", []string{"account", "asset", "position", "n", "side", "amount", "available", "held"}, nil}
	Holdings      = &Table{"holdings", []string{"account", "extra", "asset", "funded"}, []string{"account", "extra", "asset"}}
	Ranks         = &Table{"ranks", []string{"key"}, nil}
	RankChanges   = &Table{"rank_changes", []string{"batch", "asset", "piece", "size", "high", "low", "changes"}, nil}
	Supplies      = &Table{"supplies", []string{"asset", "position", "n", "supply"}, nil}
	Versions      = &Table{"versions", []string{"kind", "key", "height", "record"}, nil}
	AssetCounts   = &Table{"asset_counts", []string{"asset", "holders", "movements"}, []string{"asset"}}
	ValidatorKeys = &Table{"validator_keys", []string{"address", "member", "position"}, nil}
	Counts        = &Table{"counts", []string{"name", "value"}, []string{"name"}}
	Statistics    = &Table{
		"statistics",
		[]string{
			"seconds", "start", "blocks", "transactions", "refused", "transfers", "size_bytes", "max_size_bytes",
			"interval_ms", "max_interval_ms",
		},
		[]string{"seconds", "start"},
	}
	TrigramRows      = &Table{"trigrams", []string{"trigram", "kind", "key"}, []string{"trigram", "kind", "key"}}
	Memos            = &Table{"memos", []string{"position", "words"}, nil}
	ProposalWordRows = &Table{"proposal_words", []string{"word", "proposal"}, nil}

	Accounts   = &Table{"accounts", []string{"account", "created", "status", "member", "record"}, []string{"account"}}
	Assets     = &Table{"assets", []string{"asset", "symbol", "created", "issuer", "status", "record"}, []string{"asset"}}
	Holders    = &Table{"holders", []string{"asset", "account", "record"}, []string{"asset", "account"}}
	Holds      = &Table{"holds", []string{"hold", "payer", "payee", "asset", "created", "status", "record"}, []string{"hold"}}
	Members    = &Table{"members", []string{"member", "name", "record"}, []string{"member"}}
	Proposals  = &Table{"proposals", []string{"proposal", "proposer", "status", "record"}, []string{"proposal"}}
	Allowances = &Table{"allowances", []string{"allowance", "owner", "spender", "ended", "record"}, []string{"allowance"}}

	// Captures is the movements table with the additional columns of a capture. Other movements omit these columns,
	// so that they add nothing to the cost of writing a transfer.
	Captures = &Table{Movements.name, slices.Concat(Movements.columns, []string{"hold_reference", "hold_reference_key"}), nil}

	// NewAccounts and NewHolds accept only rows that do not exist yet.
	NewAccounts = &Table{Accounts.name, Accounts.columns, nil}
	NewHolds    = &Table{Holds.name, Holds.columns, nil}

	// A successor's genesis block is written in parts, so a later part can repeat a subject or replace a version.
	OpeningSubjects = &Table{Subjects.name, Subjects.columns, Subjects.columns}
	OpeningVersions = &Table{Versions.name, Versions.columns, Versions.columns[:3]}

	Reconciliation = &Table{"reconciliation", []string{"id", "height", "time", "compared", "differences", "runs"}, []string{"id"}}
	Differences    = &Table{"differences", []string{"id", "time", "height", "subject", "key", "indexed", "proven", "resolved"}, nil}
)

// MainAssets is the number of an account's assets, in the order of their first entries, whose entries also serve as
// the account's rows in subjects. That saves a random write, and bounds the ranges that a reader merges, however many
// assets others give to the account. It is part of the database format.
const MainAssets = 4

// counters are the tables in which an upsert adds the new values to those of the existing row. Columns that
// start with max_ keep the greater value instead.
var counters = map[*Table]bool{AssetCounts: true, Counts: true, Statistics: true}

// FromBlocks maps each table that is derived only from blocks to its sort columns. Two explorer databases for
// the same chain have identical rows in these tables, with three exceptions: subjects can have rows that entries
// imply, ranks and rank_changes are equal only in their sum, and a migration puts all movements in segment 0.
var FromBlocks = map[*Table]string{
	Progress: "id", Blocks: "height", ValidatorSets: "height", Transactions: "position", Subjects: "subject, position",
	Events: "position, n", Movements: "position, n", Entries: "account, asset, position, n, side", Holdings: "account, asset",
	Supplies: "asset, position, n", Versions: "kind, key, height", AssetCounts: "asset", ValidatorKeys: "address",
	Counts: "name", Statistics: "seconds, start", TrigramRows: "trigram, kind, key", Memos: "1", ProposalWordRows: "word, proposal",
	Accounts: "account", Assets: "asset", Holders: "asset, account", Holds: "hold", Members: "member", Proposals: "proposal",
	ValidatorPeriods: "kind, validator, start_height", Allowances: "allowance", Hashes: "position",
	Ranks: "key", RankChanges: "batch, asset, piece",
}
