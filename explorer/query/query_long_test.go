//go:build long

package query

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

func TestTransactionListMatchesTheChainForEveryFilter(t *testing.T) {
	eachQuery(t, 11, 80, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		all := everyTx(chain)
		some := all[len(all)/2]
		yes := true
		no := false
		from := all[10].time
		to := all[len(all)-10].time
		code := ledger.Code(0)
		for _, x := range all {
			if x.result.Code != 0 {
				code = x.result.Code
			}
		}
		for name, c := range map[string]struct {
			f    TransactionFilter
			want func(told) bool
		}{
			"all":     {TransactionFilter{}, func(told) bool { return true }},
			"height":  {TransactionFilter{Height: &some.height}, func(x told) bool { return x.height == some.height }},
			"account": {TransactionFilter{Account: &some.tx.Sender}, func(x told) bool { return x.concerns(some.tx.Sender) }},
			"sender":  {TransactionFilter{Sender: &some.tx.Sender}, func(x told) bool { return x.tx.Sender == some.tx.Sender }},
			"kind":    {TransactionFilter{Kind: "transfer"}, func(x told) bool { return x.tx.Op.Kind() == ledger.KindTransfer }},
			"refused": {TransactionFilter{Refused: &yes}, func(x told) bool { return x.result.Code != 0 }},
			"applied": {TransactionFilter{Refused: &no}, func(x told) bool { return x.result.Code == 0 }},
			"code":    {TransactionFilter{Code: &code}, func(x told) bool { return x.result.Code == code }},
			"time":    {TransactionFilter{From: &from, To: &to}, func(x told) bool { return x.time >= from && x.time <= to }},
			"several": {TransactionFilter{Account: &some.tx.Sender, Kind: "transfer", Refused: &no, To: &to}, func(x told) bool {
				return x.concerns(some.tx.Sender) && x.tx.Op.Kind() == ledger.KindTransfer && x.result.Code == 0 && x.time <= to
			}},
			"kind, refused": {
				TransactionFilter{Kind: "issue", Refused: &yes}, func(x told) bool {
					return x.tx.Op.Kind() == ledger.KindIssue && x.result.Code != 0
				},
			},
		} {
			want := []string{}
			for _, x := range all {
				if c.want(x) {
					want = append(want, fmt.Sprintf("%d %d %s %s %s %q %d %d",
						x.height, x.index, x.tx.Hash, x.result.Code, x.tx.Op.Kind(), x.tx.Memo, len(x.result.Events),
						x.time))
				}
			}
			for _, limit := range []int{1, 7, 1000} {
				for _, ascending := range []bool{true, false} {
					got := []string{}
					for _, x := range pages(t, limit, ascending, func(p Page) (*List[Transaction], error) { return r.Transactions(t.Context(), c.f, p) }) {
						got = append(got, fmt.Sprintf("%d %d %s %s %s %q %d %d", x.Height, *x.Index, x.Hash, x.CodeName, x.Kind, x.Memo, x.Events, x.Time))
					}
					if !ascending {
						slices.Reverse(got)
					}
					sameList(t, fmt.Sprintf("%s, %d a page, ascending %t", name, limit, ascending), got, want)
				}
			}
		}
	})
}

func TestIndexMatchesTheLedgerAtEveryHeight(t *testing.T) {
	eachQuery(t, 13, 60, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		for h := ledger.Height(0); h <= chain.Top(); h++ {
			state := chain.State(h)
			for key, value := range state {
				checkRecord(t, r, h, key, value)
			}
		}
	})
}
