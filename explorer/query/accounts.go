package query

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// AccountFilter selects accounts. A filter on one field uses a database index. If both fields are set, a page
// can have fewer items than its limit.
type AccountFilter struct {
	Member *crypto.Address // the sponsoring member
	Status string          // active, frozen, frozenByNetwork, frozenByBoth or closed
}

// Account is an account's current or past state.
type Account struct {
	Stamp
	Address    crypto.Address  `json:"address"`
	Status     string          `json:"status"`
	Member     *crypto.Address `json:"member"`     // null if no member sponsors the account
	MemberName string          `json:"memberName"` // the member's current name; empty if there is no member
	Threshold  uint64          `json:"threshold"`
	Keys       []ledger.Key    `json:"keys"` // never empty
	Created    Place           `json:"created"`
	Assets     uint64          `json:"assets"`   // current number of non-zero balances
	Holds      uint64          `json:"holds"`    // currently open holds, as payer or payee
	IsMember   bool            `json:"isMember"` // the account is a member's admin account
	Issues     uint64          `json:"issues"`   // number of assets that the account currently issues

	Restrictions   []Restriction   `json:"restrictions" doc:"Why the account cannot pay, even if its status is active. Bound keys get no past member status"`
	DepositChoices []DepositChoice `json:"depositChoices,omitempty" doc:"The deposit assets that the account has chosen to receive, for up to 100 reserve assets; omitted in lists"`
}

// AccountChange is an account's record after a block that changed it.
type AccountChange struct {
	Height    uint64          `json:"height"`
	Time      uint64          `json:"time"`
	Status    string          `json:"status"`
	Member    *crypto.Address `json:"member"`
	Threshold uint64          `json:"threshold"`
	Keys      []ledger.Key    `json:"keys"`
}

// Balance is an account's balance of one asset.
type Balance struct {
	AssetRef
	Available ledger.Amount `json:"available"`
	Held      ledger.Amount `json:"held"`
	Total     ledger.Amount `json:"total"`
	Since     uint64        `json:"since"` // height of the last change

	Spendable    ledger.Amount `json:"spendable" doc:"The part of the available balance that the account can transfer"`
	FrozenAmount ledger.Amount `json:"frozenAmount" doc:"The amount that the issuer has frozen, which can exceed the balance"`
	Restrictions []Restriction `json:"restrictions" doc:"Why the rest of the available balance cannot be spent"`
}

// BalancePoint is a balance at a time.
type BalancePoint struct {
	Time      uint64        `json:"time"`
	Available ledger.Amount `json:"available"`
	Held      ledger.Amount `json:"held"`
	Total     ledger.Amount `json:"total"`
}

var accountStatuses = []ledger.AccountStatus{
	ledger.StatusActive, ledger.StatusFrozen, ledger.StatusFrozenByNetwork, ledger.StatusFrozenByBoth, ledger.StatusClosed,
}

// The `status` function returns the status with the given name.
func status[S fmt.Stringer](q *reading, name string, all []S) (found S) {
	i := slices.IndexFunc(all, func(s S) bool { return s.String() == name })
	if i < 0 {
		q.fail(&InvalidError{"status", fmt.Sprintf("must be one of %v", all)})
		return found
	}
	return all[i]
}

// accountColumns selects from the accounts table (alias d) and adds current counts, each capped at 1,000.
const accountColumns = "d.account, d.record, b.time_ms, coalesce((SELECT name FROM members WHERE member = d.member), '')," +
	" (SELECT count(*) FROM (SELECT 1 FROM holdings x WHERE x.account = d.account AND x.funded = 1 LIMIT 1000) y)," +
	" (SELECT count(*) FROM (SELECT 1 FROM holds x WHERE x.payer = d.account AND x.status = 1 LIMIT 1000) y)," +
	" (SELECT count(*) FROM (SELECT 1 FROM holds x WHERE x.payee = d.account AND x.status = 1 LIMIT 1000) y)," +
	" (SELECT count(*) FROM (SELECT 1 FROM assets x WHERE x.issuer = d.account LIMIT 1000) y)," +
	" (SELECT count(*) FROM members x WHERE x.member = d.account)," +
	" coalesce((SELECT record FROM members WHERE member = d.member), '{}')"

const accountJoins = "JOIN blocks b ON b.height = (d.created >> 20)"

var zeroAmount = store.AmountBytes(ledger.Amount{})

func (q *reading) scanAccount(scan store.Scanner) (Account, error) {
	var a Account
	var r store.AccountRecord
	var sponsor store.MemberRecord
	var ms int64
	var payer, payee, member uint64
	err := scan(store.Bytes(a.Address[:]), store.Record(&r), &ms, &a.MemberName, &a.Assets, &payer, &payee, &a.Issues, &member,
		store.Record(&sponsor))
	if err != nil {
		return a, err
	}
	a.Holds, a.IsMember = payer+payee, member > 0
	a.Created = placeOf(int64(r.Created), ms)
	a.set(&r)
	a.Restrictions = q.restrictionsOf(r.Status, sponsor.Status)
	return a, nil
}

// set copies the fields of a record.
func (a *Account) set(r *store.AccountRecord) {
	a.Status, a.Member = r.Status.String(), notZero(r.Member)
	a.Keys, a.Threshold = ownKey(a.Address, r.Keys, r.Threshold)
}

// Accounts lists accounts, ascending by address.
func (r *Reader) Accounts(ctx context.Context, f AccountFilter, p Page) (*List[Account], error) {
	p.Ascending = true
	return view(ctx, r, func(q *reading) *List[Account] {
		p := q.matchCursor(p, f)
		l := &list{letter: 'A', what: "accounts", from: "accounts", where: "1 = 1", texts: []string{"account"}, columns: accountColumns, joins: accountJoins}
		if f.Member != nil {
			l.where, l.args = "member = ?", []any{f.Member[:]}
		}
		if f.Status != "" {
			s := int64(status(q, f.Status, accountStatuses))
			if f.Member != nil {
				l.only("d.status = ?", s)
			} else {
				l.where, l.args = "status = ?", []any{s}
			}
		}
		return page(q, l, p, q.scanAccount)
	})
}

// Account returns an account's state at a moment.
func (r *Reader) Account(ctx context.Context, account crypto.Address, at Moment) (*Account, error) {
	return view(ctx, r, func(q *reading) *Account {
		q.requireOwn(account)
		end := q.before(at)
		past, _ := versionBefore[store.AccountRecord](q, store.KindAccount, account[:], end)
		a := one(q, "account", q.scanAccount, "SELECT "+accountColumns+" FROM accounts d "+accountJoins+" WHERE d.account = ?", account[:])
		a.set(past)
		a.Restrictions = q.restrictionsBefore(past, end)
		a.DepositChoices = q.choicesBefore(account, end)
		a.Stamp, a.MemberName = q.stamp(end), ""
		if a.Member != nil {
			q.find("member", "SELECT name FROM members WHERE member = ?", []any{a.Member[:]}, &a.MemberName)
		}
		return a
	})
}

// versionBefore returns the newest version of a record before a position, and its height.
func versionBefore[T any](q *reading, kind store.RecordKind, key []byte, end int64) (past *T, height uint64) {
	past = new(T)
	q.row("record", "SELECT record, height FROM versions WHERE kind = ? AND key = ? AND height <= ? ORDER BY height DESC LIMIT 1",
		[]any{int64(kind), key, int64(store.Position(end - 1).Height())}, store.Record(past), &height)
	return past, height
}

// ownKey replaces an empty key list with the account's own key.
func ownKey(account crypto.Address, keys []ledger.Key, threshold uint64) ([]ledger.Key, uint64) {
	if len(keys) == 0 {
		return []ledger.Key{{Address: account, Weight: 1}}, 1
	}
	return keys, threshold
}

func notZero(a crypto.Address) *crypto.Address {
	if a.IsZero() {
		return nil
	}
	return &a
}

// history lists a record's versions, newest first. The `show` function builds a list item from a version and
// from its block's height and time.
func history[R, T any](ctx context.Context, r *Reader, kind store.RecordKind, key []byte, p Page, show func(past *R, height, time uint64) T) (*List[T], error) {
	p.Ascending = false
	l := &list{
		letter:  'v',
		what:    "versions",
		from:    "versions",
		where:   "kind = ? AND key = ?",
		args:    []any{int64(kind), key},
		numbers: []string{"height"},
		span:    everything,
		columns: "d.record, d.height, b.time_ms",
		joins:   "JOIN blocks b ON b.height = d.height",
	}
	return view(ctx, r, func(q *reading) *List[T] {
		return page(q, l, q.matchCursor(p, kind, key), func(scan store.Scanner) (T, error) {
			past := new(R)
			var height, ms uint64
			err := scan(store.Record(past), &height, &ms)
			return show(past, height, ms/1000), err
		})
	})
}

// AccountHistory lists an account's changes, newest first.
func (r *Reader) AccountHistory(ctx context.Context, account crypto.Address, p Page) (*List[AccountChange], error) {
	if !apikey.BindingOf(ctx).Allows(account) {
		return nil, ErrForbidden
	}
	return history(ctx, r, store.KindAccount, account[:], p, func(a *store.AccountRecord, height, time uint64) AccountChange {
		keys, threshold := ownKey(account, a.Keys, a.Threshold)
		return AccountChange{Height: height, Time: time, Status: a.Status.String(), Member: notZero(a.Member), Threshold: threshold, Keys: keys}
	})
}

// Balances lists an account's balances at a moment, ascending by asset.
func (r *Reader) Balances(ctx context.Context, account crypto.Address, at Moment, p Page) (*List[Balance], error) {
	p.Ascending = true
	return view(ctx, r, func(q *reading) *List[Balance] {
		q.requireOwn(account)
		p := q.pin(q.matchCursor(p, account, at))
		if tip := q.newest(); tip.Time == 0 { // even genesis can have balances
			q.fail(&NotIndexedError{tip})
		}
		end := min(q.before(at), q.end())
		l := holdingsOf(account, "d.asset, "+balanceColumns+", coalesce((SELECT e.position"+lastEntry+"), 0), "+assetColumn)
		l.before = append(balanceArgs(end), end, int64(store.KindAsset), int64(store.Position(end-1).Height()))
		assets := map[crypto.Address]store.AssetRecord{}
		if end == math.MaxInt64 {
			l.only("d.funded = 1")
		}
		out := page(q, l, p, func(scan store.Scanner) (b Balance, err error) {
			var position store.Position
			var asset store.AssetRecord
			err = scan(store.Bytes(b.Asset[:]), store.Amount(&b.Available), store.Amount(&b.Held), &position, store.Record(&asset))
			assets[b.Asset] = asset
			b.Total, _ = b.Available.Add(b.Held)
			b.Since = uint64(position.Height())
			return b, err
		})
		out.Items = slices.DeleteFunc(out.Items, func(b Balance) bool { return b.Total.IsZero() })
		out.Stamp = q.stamp(end)
		nameAssets(q, out.Items, func(b *Balance) *AssetRef { return &b.AssetRef })
		q.addSpendable(account, out.Items, assets, end)
		return out
	})
}

// EmptiedAssets lists the assets that an account has held, and of which it now has none.
func (r *Reader) EmptiedAssets(ctx context.Context, account crypto.Address, p Page) (*List[AssetRef], error) {
	p.Ascending = true
	return view(ctx, r, func(q *reading) *List[AssetRef] {
		q.requireOwn(account)
		l := holdingsOf(account, "d.asset")
		l.only("d.funded = 0")
		out := page(q, l, q.matchCursor(p, account), func(scan store.Scanner) (a AssetRef, err error) {
			err = scan(store.Bytes(a.Asset[:]))
			return a, err
		})
		nameAssets(q, out.Items, func(a *AssetRef) *AssetRef { return a })
		return out
	})
}

// holdingsOf returns the list of an account's rows in holdings, by asset.
func holdingsOf(account crypto.Address, columns string) *list {
	return &list{letter: 'B', what: "balances", from: "holdings", where: "account = ? AND extra = 0", or: "account = ? AND extra = 1",
		args: []any{account[:]}, texts: []string{"asset"}, columns: columns}
}

// balanceColumns selects the available and held amounts of a row d of holdings. balanceArgs gives its arguments.
const (
	balanceColumns = "coalesce((SELECT e.available" + lastEntry + "), ?), coalesce((SELECT e.held" + lastEntry + "), ?)"
	lastEntry      = " FROM entries e WHERE e.account = d.account AND e.asset = d.asset AND e.position < ?" +
		" ORDER BY e.position DESC, e.n DESC, e.side DESC LIMIT 1"
)

// balanceArgs makes balanceColumns select the balance before a position.
func balanceArgs(end int64) []any { return []any{end, zeroAmount, end, zeroAmount} }

// entryBefore returns an account's balance of an asset before a position.
func (q *reading) entryBefore(account, asset crypto.Address, end int64) (b BalancePoint) {
	q.find("balance", "SELECT available, held FROM entries WHERE account = ? AND asset = ? AND position < ? ORDER BY position DESC, n DESC, side DESC LIMIT 1",
		[]any{account[:], asset[:], end}, store.Amount(&b.Available), store.Amount(&b.Held))
	b.Total, _ = b.Available.Add(b.Held)
	return b
}
