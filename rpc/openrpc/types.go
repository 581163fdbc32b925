package openrpc

import (
	"maps"
	"reflect"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// leafSchemas are the schemas that do not come from a struct's fields.
var leafSchemas map[string]func(*schemas) schema

// fieldSchemas holds the schemas of fields that accept fewer values than their Go type. Each key consists of
// the containing type and the field's JSON name; * matches any containing type.
var fieldSchemas map[string]func(*schemas) schema

func init() { // in init, because the maps refer to themselves through named
	leafSchemas = map[string]func(*schemas) schema{
		"Hash": fixed(pattern("32 bytes, 0x hex; returned in lower case", "^0x[0-9a-fA-F]{64}$")),
		"Address": fixed(pattern(
			"20 bytes, 0x hex; results have an EIP-55 checksum; parameters must have that checksum or be all in one case",
			"^0x[0-9a-fA-F]{40}$")),
		"Bytes":          fixed(pattern("Raw bytes, 0x hex; returned in lower case", "^0x([0-9a-fA-F]{2})*$")),
		"Amount":         fixed(pattern("A whole number of the asset's smallest unit, decimal, below 2^128", "^(0|[1-9][0-9]{0,38})$")),
		"DecimalUint64":  fixed(pattern("A whole number below 2^64, decimal", "^(0|[1-9][0-9]{0,19})$")),
		"Symbol":         fixed(pattern("An asset's symbol", "^[A-Z0-9]{1,12}$")),
		"Nonce":          fixed(integer(0, ledger.MaxJSONInteger)),
		"Height":         fixed(integer(0, ledger.MaxJSONInteger)),
		"UnixTime":       fixed(integer(0, ledger.MaxJSONInteger)),
		"ProposalNumber": fixed(integer(1, ledger.MaxJSONInteger)),
		"StateKey":       fixed(pattern("A key of the state, 1 to 256 bytes, 0x hex", "^0x([0-9a-fA-F]{2}){1,256}$")),
		"TimeoutMs":      fixed(integer(0, ledger.MaxJSONInteger)),
		"OpenRPC":        fixed(schema{{"type", "object"}, {"description", "An OpenRPC document."}, {"required", []string{"openrpc", "info", "methods"}}}),
		"StateHeight": func(g *schemas) schema {
			return schema{{"oneOf", []schema{named("Height")(g), oneOf("latest")}}}
		},
		"BlockSelector": func(g *schemas) schema {
			return schema{{"oneOf", []schema{named("Height")(g), refTo[crypto.Hash](g), oneOf("latest")}}}
		},
		"AssetSelector": func(g *schemas) schema {
			return schema{{"oneOf", []schema{refTo[crypto.Address](g), named("Symbol")(g)}}}
		},
		"UnsignedTransaction": bodySchema,
		"SignedTransaction":   signedSchema,
		"SentSignature":       sentSignatureSchema,
		"Event":               eventSchema,
		"TypedMessage":        messageSchema,
		"ResultCode":          resultCodeSchema,
	}
	bytesOf := func(n int, text string) func(*schemas) schema {
		return fixed(pattern(text, "^0x[0-9a-fA-F]{"+itoa(2*n)+"}$"))
	}
	fieldSchemas = map[string]func(*schemas) schema{
		"Status.nodeId":           fixed(pattern("CometBFT's node ID: 40 hex digits without 0x", "^[0-9a-f]{40}$")),
		"Status.validatorAddress": bytesOf(20, "The address of the node's consensus key, 20 bytes"),
		"Predecessor.blockTime":   fixed(integer(0, ledger.MaxJSONInteger)),
		"Block.proposer":          bytesOf(20, "The address of the proposer's consensus key, 20 bytes"),
		"*.signature":             bytesOf(65, "r ‖ s ‖ v, 65 bytes; v is 0 or 1 (27 and 28 are also accepted)"),
		"*.scheme":                fixed(schema{{"type", "integer"}, {"enum", []int{0, 1}}}),
		"*.decimals":              fixed(integer(0, ledger.MaxDecimals)),
		"*.symbol":                named("Symbol"),
		"*.memo":                  fixed(textSchema(0, ledger.MaxMemoBytes)),
		"*.reference":             fixed(textSchema(0, ledger.MaxReferenceBytes)),
		"*.nonce":                 named("Nonce"),
		"Receipt.kind":            fixed(oneOf(ledger.KindNames()...)),
		"Receipt.status":          fixed(oneOf("applied", "refused")),
		"FoundPayment.status":     fixed(oneOf(wire.PaymentApplied, wire.PaymentPending, wire.PaymentNone)),
		"Receipt.code":            named("ResultCode"),
		"Simulation.status":       fixed(oneOf("applied", "refused", "notIncludable")),
		"Simulation.code":         named("ResultCode"),
		"Transaction.envelope":    fixed(oneOf("native", "legacy", "dynamicFee")),
		"Account.status": fixed(oneOf(ledger.StatusActive.String(), ledger.StatusFrozen.String(), ledger.StatusFrozenByNetwork.String(),
			ledger.StatusFrozenByBoth.String(), ledger.StatusClosed.String())),
		"Asset.status":          fixed(oneOf(assetStatuses()...)),
		"Asset.name":            fixed(textSchema(1, ledger.MaxNameBytes)),
		"CreateAsset.name":      fixed(textSchema(1, ledger.MaxNameBytes)),
		"CreateDeposit.name":    fixed(textSchema(1, ledger.MaxNameBytes)),
		"Page.limit":            fixed(integer(1, 1000)),
		"ErrorData.name":        fixed(oneOf(ErrorNames()...)),
		"ErrorData.code":        named("ResultCode"),
		"TypedData.message":     named("TypedMessage"),
		"TypedData.primaryType": fixed(oneOf(typeNamesOf(operationTypes)...)),
		"Key.weight":            fixed(integer(1, 1<<32-1)),
		"SetKeys.threshold":     fixed(integer(0, maxThreshold)),
		"SetKeys.keys": func(g *schemas) schema {
			return schema{{"type", "array"}, {"items", refTo[ledger.Key](g)}, {"maxItems", ledger.MaxAuthorityKeys}}
		},
		"Settle.captures": upTo[ledger.Capture],
		"Settle.legs":     upTo[ledger.Leg],
		"Settle.holds":    upTo[ledger.Hold],
		"*.expiry": fixed(schema{{"type", "integer"}, {"minimum", 0}, {"maximum", ledger.MaxJSONInteger},
			{"description", "The block time (Unix seconds) at which the hold expires; at most 366 days ahead"}}),
		"Event.cause":     fixed(oneOf(ledger.HoldReleased.String(), ledger.HoldExpired.String())),
		"SetMetadata.uri": fixed(textSchema(0, ledger.MaxURIBytes)),
		"Clawback.reason": fixed(integer(1, 1<<16-1)),
		"Transfer.legs": func(g *schemas) schema {
			return schema{{"type", "array"}, {"items", refTo[ledger.Leg](g)}, {"minItems", 1}, {"maxItems", ledger.MaxLegs}}
		},
	}
	fieldSchemas["ProofValidator.signature"] = fixed(pattern("Ed25519, 64 bytes; 0x if the vote is missing", "^0x([0-9a-fA-F]{128})?$"))
	fieldSchemas["AccountInfo.status"] = fieldSchemas["Account.status"]
	addGovernance()
	addAllowances()
	addHistory()
	addSubscriptions()
	addEthereum()
}

// maxThreshold is the maximum sum of an account's key weights.
const maxThreshold = ledger.MaxAuthorityKeys * (1<<32 - 1)

// upTo returns the schema of a list of at most ledger.MaxLegs items.
func upTo[T any](g *schemas) schema {
	return schema{{"type", "array"}, {"items", refTo[T](g)}, {"maxItems", ledger.MaxLegs}}
}

func assetStatuses() (names []string) {
	for s := ledger.AssetActive; s.String() != "unknown"; s++ {
		names = append(names, s.String())
	}
	return names
}

func textSchema(low, high int) schema {
	s := schema{{"type", "string"}, {"description", "At most " + itoa(high) + " bytes of UTF-8, without control characters"}}
	if low > 0 {
		s = append(s, member{"minLength", low})
	}
	return append(s, member{"maxLength", high})
}

func typeNamesOf(types []reflect.Type) []string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = t.Name()
	}
	return names
}

// bodySchema returns the schema of a body: the common fields and exactly one
// operation.
func bodySchema(g *schemas) schema {
	properties := schema{
		{"sender", refTo[crypto.Address](g)}, {"nonce", named("Nonce")(g)},
		{"validUntil", schema{{"type", "integer"}, {"minimum", 0}, {"maximum", ledger.MaxJSONInteger},
			{"description", "The last block time (Unix seconds) at which the transaction may be included; 0 means no limit"}}},
		{"memo", g.field("Body", "memo", nil)},
	}
	var one []schema
	for i, name := range ledger.KindNames() {
		properties = append(properties, member{name, g.of(operationTypes[i])})
		one = append(one, schema{{"required", []string{name}}})
	}
	return schema{
		{"type", "object"}, {"description", "An unsigned transaction, with exactly one operation keyed by its name."},
		{"properties", properties}, {"required", []string{"sender", "nonce"}},
		{"oneOf", one}, {"additionalProperties", false},
	}
}

func signedSchema(g *schemas) schema {
	return schema{
		{"type", "object"}, {"description", "A transaction and its signatures, in any order."},
		{"properties", schema{
			{"tx", refTo[ledger.Body](g)},
			{"signatures", schema{{"type", "array"}, {"items", named("SentSignature")(g)}, {"maxItems", ledger.MaxSignatures}}},
		}},
		{"required", []string{"tx", "signatures"}}, {"additionalProperties", false},
	}
}

func sentSignatureSchema(g *schemas) schema {
	return schema{
		{"type", "object"}, {"description", typeTexts["SentSignature"]},
		{"properties", schema{{"scheme", g.field("", "scheme", nil)}, {"signature", g.field("", "signature", nil)}}},
		{"required", []string{"scheme", "signature"}}, {"additionalProperties", false},
	}
}

// eventSchema returns a union with one schema per event type, each with that
// type's fields.
func eventSchema(g *schemas) schema {
	var one []schema
	for _, t := range ledger.EventTypes() {
		event := ledger.Event{Type: t}
		properties := schema{{"type", schema{{"type", "string"}, {"const", t.Name()}}}}
		required := []string{"type"}
		for _, a := range event.Attributes() {
			properties = append(properties, member{a.Key, eventField(g, t, a.Key)})
			required = append(required, a.Key)
		}
		one = append(one, g.ref("Event_"+t.Name(), fixed(schema{
			{"type", "object"}, {"properties", properties}, {"required", required}, {"additionalProperties", false},
		})))
	}
	return schema{{"description", "One effect of a transaction. Every balance can be rebuilt from events alone."}, {"oneOf", one}}
}

func eventField(g *schemas, t ledger.EventType, key string) schema {
	if special, ok := fieldSchemas["Event_"+t.Name()+"."+key]; ok {
		return special(g)
	}
	switch key {
	case "account", "issuer", "from", "to", "asset", "member", "hold", "arbiter", "owner", "spender", "payer", "payee", "reserveAsset":
		return refTo[crypto.Address](g)
	case "amount", "cap", "spent", "remaining":
		return refTo[ledger.Amount](g)
	case "hash":
		return refTo[crypto.Hash](g)
	case "power", "proposal", "expiry", "effect", "delay", "code", "failedAction", "version", "height", "numerator", "denominator", "value", "renews":
		return integer(0, ledger.MaxJSONInteger)
	case "threshold":
		return integer(0, maxThreshold)
	case "flags":
		return integer(0, 1<<32-1)
	case "reason":
		return integer(1, 1<<16-1)
	case "roles":
		return integer(0, uint64(ledger.RoleValidator|ledger.RoleIssuer|ledger.RoleRegistrar|ledger.RoleAuditor))
	case "choice":
		return integer(1, uint64(ledger.ChoiceVeto))
	case "status":
		return oneOf("executed", "failed", "rejected", "expired", "vetoed", "withdrawn")
	case "uri":
		return textSchema(0, ledger.MaxURIBytes)
	case "name":
		return textSchema(1, ledger.MaxNameBytes) // the name of an asset, member, release or parameter
	case "text":
		return textSchema(1, ledger.MaxResolutionBytes)
	case "keys":
		return pattern(
			"The new keys as comma-separated address=weight pairs, in ascending order; "+
				"empty if the account has returned to its own key",
			"^(0x[0-9a-f]{40}=[1-9][0-9]{0,9}(,|$))*$")
	case "key":
		return pattern("The Ed25519 key of the member's validator; empty for none", "^(0x[0-9a-f]{64})?$")
	case "validator":
		return pattern("CometBFT's address of the consensus key that double-signed", "^[0-9A-F]{40}$")
	case "nodes":
		return pattern("The member's node IDs, comma-separated, in ascending order", "^([0-9a-f]{40}(,|$))*$")
	case "actions":
		return pattern("The proposal's actions, encoded as in the transaction's payload", "^0x([0-9a-f]{2})+$")
	}
	return g.field("Event", key, reflect.TypeFor[string]())
}

func resultCodeSchema(*schemas) schema {
	var codes []uint32
	text := "The ledger's result code:"
	for _, info := range ledger.Codes() {
		codes = append(codes, uint32(info.Code))
		text += " " + itoa(int(info.Code)) + " " + info.Name + ","
	}
	return schema{{"type", "integer"}, {"description", text[:len(text)-1]}, {"enum", codes}}
}

func addGovernance() {
	leafSchemas["ActionList"] = actionListSchema
	leafSchemas["ConsensusKey"] = fixed(pattern("An Ed25519 public key, 32 bytes, 0x hex; empty for none", "^(0x[0-9a-fA-F]{64})?$"))
	leafSchemas["NodeIDs"] = fixed(schema{{"type", "array"}, {"maxItems", ledger.MaxNodes},
		{"items", pattern("A node ID: 40 hex digits without 0x; the list is in ascending order", "^[0-9a-f]{40}$")}})
	period := func(low, high uint64) func(*schemas) schema { return fixed(integer(low, high)) }
	power := fixed(integer(0, ledger.MaxPower))
	for name, field := range map[string]func(*schemas) schema{
		"Propose.votingPeriod":            period(ledger.MinVotingPeriod, ledger.MaxVotingPeriod),
		"Propose.delay":                   period(0, ledger.MaxProposalDelay),
		"CastVote.choice":                 period(1, uint64(ledger.ChoiceVeto)),
		"RotateValidatorKey.consensusKey": fixed(pattern("An Ed25519 public key, 32 bytes, 0x hex", "^0x[0-9a-fA-F]{64}$")),
		"AdmitMemberAction.name":          fixed(textSchema(1, ledger.MaxNameBytes)),
		"AdmitMemberAction.roles":         rolesSchema,
		"AdmitMemberAction.power":         power,
		"SetRolesAction.roles":            rolesSchema,
		"SetPowerAction.power":            power,
		"SetParameterAction.name":         fixed(oneOf(ledger.AllParameterNames()...)),
		"SetThresholdAction.action":       fixed(oneOf(actionNames()...)),
		"ScheduleUpgradeAction.name":      fixed(textSchema(1, ledger.MaxNameBytes)),
		"ResolutionAction.text":           fixed(textSchema(1, ledger.MaxResolutionBytes)),
	} {
		fieldSchemas[name] = field
	}
}

func rolesSchema(*schemas) schema {
	all := ledger.RoleValidator | ledger.RoleIssuer | ledger.RoleRegistrar | ledger.RoleAuditor
	return schema{{"type", "array"}, {"items", oneOf(all.Names()...)}, {"uniqueItems", true}}
}

// actionListSchema returns the schema of an action list. Each action is an
// object with one property, named after the action.
func actionListSchema(g *schemas) schema {
	var one []schema
	for _, kind := range ledger.AllActionKinds() {
		name, action := kind.String(), g.of(reflect.TypeOf(ledger.NewAction(kind)).Elem())
		one = append(one, schema{
			{"type", "object"}, {"properties", schema{{name, action}}}, {"required", []string{name}}, {"additionalProperties", false},
		})
	}
	return schema{{"type", "array"}, {"minItems", 1}, {"maxItems", ledger.MaxActions}, {"items", schema{{"oneOf", one}}}}
}

// addHistory adds the schemas for histories, pending transactions and peers.
func addHistory() {
	leafSchemas["Payees"] = func(g *schemas) schema {
		return schema{{"type", "array"}, {"items", refTo[crypto.Address](g)}, {"minItems", 1}, {"maxItems", wire.MaxDebitPayees}}
	}
	leafSchemas["Sieve"] = fixed(append(pattern("A Bloom filter of 1 to 262144 bytes, in 0x hex. A transfer has two keys, which begin with "+
		"the payee's 20 bytes. One continues with `=` and the amount in base units, in decimal. The other continues with `#` and the "+
		"reference's digits 1 to 9, so `INV-2027-002` gives `#2272`, and `Rent` or an empty reference gives `#`. "+
		"The SHA-256 hash of a key is read as eight big-endian 32-bit numbers. Each of them, modulo "+
		"the number of bits, selects a bit; bit 0 is the lowest of the first byte. A transfer passes if all the bits of either key are set, "+
		"or if its reference has a character outside ASCII that is not a letter. "+
		"With three bytes per key, about one other transfer in 10,000 passes too, so check each result", "^0x([0-9a-fA-F]{2})+$"), schema{{"maxLength", 2 + 2*wire.MaxSieveBytes}}...))
	leafSchemas["HistorySubject"] = func(g *schemas) schema {
		one := func(key string, of schema) schema {
			return schema{{"type", "object"}, {"properties", schema{{key, of}}}, {"required", []string{key}}, {"additionalProperties", false}}
		}
		return schema{
			{
				"description",
				"Selects the history of an account, member, hold, asset or reference. " +
					"An asset is given by address or symbol. A reference can be in any Unicode normalisation form",
			},
			{"oneOf", []schema{
				refTo[crypto.Address](g), one("account", refTo[crypto.Address](g)), one("asset", named("AssetSelector")(g)),
				one("reference", textSchema(1, ledger.MaxReferenceBytes)),
			}},
		}
	}
	fieldSchemas["PendingItem.kind"] = fixed(oneOf(ledger.KindNames()...))
	fieldSchemas["Peer.direction"] = fixed(oneOf("in", "out"))
	var reasons []string
	words := "Why the transaction is pending."
	for _, r := range wire.PendingReasons {
		reasons = append(reasons, r.Name)
		words += " `" + r.Name + "`: " + r.Meaning + "."
	}
	fieldSchemas["PendingItem.reason"] = fixed(schema{{"type", "string"}, {"description", words[:len(words)-1]}, {"enum", reasons}})
}

func addSubscriptions() {
	index := schema{{"type", "integer"}, {"minimum", wire.IndexBlockBegin}, {"maximum", wire.IndexBlockEnd},
		{
			"description",
			"The receipt's index in the block. Index -1 refers to the block-level events, which precede the receipts. " +
				"Index -2 refers to the start of the block",
		}}
	maps.Copy(leafSchemas, map[string]func(*schemas) schema{
		"SubscriptionKind": fixed(oneOf(native.FollowBlocks, native.FollowReceipts)),
		"SubscriptionID":   fixed(pattern("A subscription ID", "^0x[1-9a-f][0-9a-f]*$")),
		"SentCursor": func(g *schemas) schema {
			return schema{{"type", "object"}, {"description", typeTexts["SentCursor"]},
				{"properties", schema{{"height", named("Height")(g)}, {"index", index}}}, {"required", []string{"height"}}, {"additionalProperties", false}}
		},
		"SubscribeOptions": func(g *schemas) schema {
			text := schema{
				{"type", "string"},
				{"description", "An event's reference, 1 to 35 bytes of UTF-8"},
				{"minLength", 1},
				{"maxLength", ledger.MaxReferenceBytes},
			}
			address := refTo[crypto.Address](g)
			return schema{{"type", "object"}, {"description", typeTexts["SubscribeOptions"]},
				{"properties", schema{{"account", address}, {"asset", address}, {"member", address}, {"reference", text}, {"cursor", named("SentCursor")(g)}}},
				{"required", []string{}}, {"additionalProperties", false}}
		},
	})
	leafSchemas["EthSubscriptionKind"] = fixed(oneOf(eth.FollowHeads, eth.FollowLogs, eth.FollowPending))
	leafSchemas["EthSubscriptionChoice"] = func(g *schemas) schema {
		return schema{{"oneOf", []schema{named("EthFilter")(g), named("Flag")(g)}}}
	}
	leafSchemas["EthID"] = fixed(schema{{"type", "string"}, {"description", "A subscription or filter ID"}})
	leafSchemas["EthChanges"] = func(g *schemas) schema {
		return schema{{"description", "Logs, block hashes, transaction hashes or full transactions"},
			{"anyOf", []schema{listOf[eth.Log](g), listOf[crypto.Hash](g), listOf[eth.Transaction](g)}}}
	}
	fieldSchemas["Cursor.index"] = fixed(index)
	fieldSchemas["NoticeError.code"] = fixed(schema{{"type", "integer"}})
}
