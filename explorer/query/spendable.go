package query

import (
	"math"
	"slices"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// This file repeats the ledger's checks of a payer. TestSpendableBalanceEqualsTheLargestAcceptedTransfer compares the two.

// Restriction is a reason why an account cannot spend all of its available balance.
type Restriction struct {
	Reason  string `json:"reason" doc:"A stable name, which docs/reference/explorer.md lists"`
	Message string `json:"message" doc:"The reason in plain words"`
}

var (
	accountRestrictions = map[ledger.AccountStatus]Restriction{
		ledger.StatusFrozen:          {"frozen", "the account's sponsoring member has frozen it"},
		ledger.StatusFrozenByNetwork: {"frozenByNetwork", "the network's members have frozen the account by vote"},
		ledger.StatusFrozenByBoth:    {"frozenByBoth", "both its sponsoring member and the network's members have frozen the account"},
		ledger.StatusClosed:          {"closed", "the account is permanently closed"},
	}
	memberRestrictions = map[ledger.MemberStatus]Restriction{
		ledger.MemberSuspended: {"memberSuspended", "the account's sponsoring member is suspended"},
		ledger.MemberRemoved:   {"memberRemoved", "the account's sponsoring member has been removed from the network"},
	}
	assetRestrictions = map[ledger.AssetStatus]Restriction{
		ledger.AssetPaused:           {"assetPaused", "the issuer has paused the asset for all holders"},
		ledger.AssetPausedByNetwork:  {"assetPaused", "the network's members have paused the asset for all holders"},
		ledger.AssetPausedByBoth:     {"assetPaused", "both the issuer and the network's members have paused the asset"},
		ledger.AssetRetired:          {"assetRetired", "the asset is retired, and can only be redeemed"},
		ledger.AssetRetiredAndPaused: {"assetRetired", "the asset is retired, and the network's members have paused its redemption"},
	}
	holderFrozen = Restriction{"holderFrozen", "the issuer has frozen this account's whole balance"}
)

// restrictionsOf returns the reasons why an account cannot pay in any asset. member is 0 if it has no sponsor.
// As in JSON-RPC, a bound key learns the member's status only if the account itself is active.
func (q *reading) restrictionsOf(account ledger.AccountStatus, member ledger.MemberStatus) []Restriction {
	list := []Restriction{}
	if r, ok := accountRestrictions[account]; ok {
		list = append(list, r)
	}
	if r, ok := memberRestrictions[member]; ok && (account == ledger.StatusActive || q.binding() == nil) {
		list = append(list, r)
	}
	return list
}

// restrictionsBefore is like restrictionsOf, with the status that the account's member had before a position.
// As in JSON-RPC, a bound key does not learn a past status.
func (q *reading) restrictionsBefore(account *store.AccountRecord, end int64) []Restriction {
	if q.binding() != nil && uint64(store.Position(max(end-1, 0)).Height()) < q.newest().Height {
		return q.restrictionsOf(account.Status, 0)
	}
	member := recordBefore[store.MemberRecord](q, store.KindMember, account.Member[:], end)
	return q.restrictionsOf(account.Status, member.Status)
}

// recordBefore is like versionBefore, but returns an empty record if there is none.
func recordBefore[T any](q *reading, kind store.RecordKind, key []byte, end int64) *T {
	record := new(T)
	q.find("record", "SELECT record FROM versions WHERE kind = ? AND key = ? AND height <= ? ORDER BY height DESC LIMIT 1",
		[]any{int64(kind), key, int64(store.Position(end - 1).Height())}, store.Record(record))
	return record
}

// assetColumn selects a version of the asset of a row d of holdings. Its arguments are store.KindAsset and a height.
const assetColumn = "coalesce((SELECT v.record FROM versions v WHERE v.kind = ? AND v.key = d.asset AND v.height <= ?" +
	" ORDER BY v.height DESC LIMIT 1), '{}')"

// addSpendable completes an account's balances before a position, given the records that their assets had then.
func (q *reading) addSpendable(account crypto.Address, balances []Balance, assets map[crypto.Address]store.AssetRecord, end int64) {
	statusEnd := end
	if q.binding() != nil && end == q.end() { // a cursor can pin any past block, so later pages use the current status
		statusEnd = math.MaxInt64
	}
	general := q.restrictionsBefore(recordBefore[store.AccountRecord](q, store.KindAccount, account[:], statusEnd), statusEnd)
	for i := range balances {
		b := &balances[i]
		asset, holder := assets[b.Asset], new(store.HolderRecord)
		if freezesApply(&asset) {
			holder = recordBefore[store.HolderRecord](q, store.KindHolder, slices.Concat(b.Asset[:], account[:]), end)
		}
		b.restrict(general, asset.Status, holder)
	}
}

// freezesApply reports whether the ledger enforces the issuer's freezes of an asset.
func freezesApply(asset *store.AssetRecord) bool {
	retired := asset.Status.Retired()
	return asset.Flags&ledger.FlagFreezable != 0 && !retired
}

func (b *Balance) restrict(general []Restriction, asset ledger.AssetStatus, holder *store.HolderRecord) {
	b.Restrictions, b.FrozenAmount = slices.Clone(general), holder.FrozenAmount
	if r, ok := assetRestrictions[asset]; ok {
		b.Restrictions = append(b.Restrictions, r)
	}
	if holder.Frozen {
		b.Restrictions = append(b.Restrictions, holderFrozen)
	}
	if rest, ok := b.Available.Sub(b.FrozenAmount); ok && len(b.Restrictions) == 0 {
		b.Spendable = rest
	}
	if !b.FrozenAmount.IsZero() {
		amount := describe.WithSymbol(describe.Decimal(b.FrozenAmount, b.Decimals), b.Symbol)
		b.Restrictions = append(b.Restrictions, Restriction{"balanceFrozen", "the issuer has frozen " + amount})
	}
}

// Blocked returns the part of the available balance that cannot be spent.
func (b *Balance) Blocked() ledger.Amount {
	blocked, _ := b.Available.Sub(b.Spendable)
	return blocked
}
