package query

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// dayForms are the accepted date formats. A date such as 3/4/2026 is tried in both orders.
var dayForms = []string{
	time.DateOnly, "2.1.2006", "2. 1. 2006", "2/1/2006", "1/2/2006", "2 January 2006", "2. January 2006", "2 Jan 2006",
	"January 2, 2006", "January 2 2006", "Jan 2, 2006", "Jan 2 2006",
}

// search.day parses text as a UTC date, and adds that day to the search results if it has blocks.
func (s *search) day(text string) {
	for _, form := range dayForms {
		day, err := time.Parse(form, text)
		if err != nil || day.Unix() < 0 {
			continue
		}
		var blocks, transactions int64
		s.find("a day", "SELECT blocks, transactions FROM statistics WHERE seconds = ? AND start = ?",
			[]any{int64(24 * 3600), day.Unix()}, &blocks, &transactions)
		if blocks > 0 {
			s.add(scoreDay, "day", day.Format(time.DateOnly), day.Format("2 January 2006"),
				plural(transactions, "transaction")+" in "+plural(blocks, "block")+", from midnight to midnight UTC")
		}
	}
}

// amountPattern matches a formatted number with an optional asset symbol before or after it.
var amountPattern = regexp.MustCompile(`^(?:([A-Za-z][A-Za-z0-9]{0,11})\s+)?(\d[\d.,'’\s]*)(?:\s*([A-Za-z][A-Za-z0-9]{0,11}))?$`)

// TrimCurrencySign removes a sign such as $ or € from either end of an amount. A sign identifies no asset.
func TrimCurrencySign(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.Is(unicode.Sc, r) || unicode.IsSpace(r) })
}

// figure is a decimal number without separators.
type figure struct{ whole, fraction string }

// The `readings` function returns the possible values of a formatted number. 1,234.50 and 1.234,50 are equal,
// but the comma in 1,234 can be a thousands separator or a decimal point.
func readings(number string) []figure {
	digits := strings.NewReplacer("'", "", "’", "", " ", "", "\u00a0", "", "\u202f", "").Replace(strings.TrimSpace(number))
	last := strings.LastIndexAny(digits, ".,")
	if last < 0 {
		return []figure{{digits, ""}}
	}
	plain := strings.NewReplacer(".", "", ",", "")
	point := figure{plain.Replace(digits[:last]), digits[last+1:]}
	thousands := figure{plain.Replace(digits), ""}
	switch sign := digits[last : last+1]; {
	case strings.Count(digits, sign) > 1:
		return []figure{thousands}
	case len(point.fraction) == 3 && !strings.ContainsAny(digits[:last], ".,"):
		return []figure{thousands, point}
	}
	return []figure{point}
}

// figure.units converts the number to an asset's smallest unit.
func (r figure) units(decimals int) (a ledger.Amount, ok bool) {
	fraction := strings.TrimRight(r.fraction, "0")
	if len(fraction) > decimals {
		return a, false
	}
	digits := strings.TrimLeft(r.whole+fraction+strings.Repeat("0", decimals-len(fraction)), "0")
	a, err := ledger.ParseAmount(digits)
	return a, err == nil && !a.IsZero()
}

// search.amounts searches for movements of an amount such as 1,234.50, $1234 or 1234 EUR, newest first.
func (s *search) amounts(text string) {
	number := TrimCurrencySign(text)
	parts := amountPattern.FindStringSubmatch(number)
	if parts == nil || parts[1] != "" && parts[3] != "" {
		return
	}
	symbol := strings.ToUpper(parts[1] + parts[3])
	if symbol == "" && number == text && !strings.ContainsAny(parts[2], ".,") {
		return // a plain integer is a height or a proposal number
	}
	for _, r := range readings(parts[2]) {
		for decimals := range ledger.MaxDecimals + 1 {
			if a, ok := r.units(decimals); ok {
				s.moved(a, uint8(decimals), symbol)
			}
		}
	}
}

// maxAmountMatches limits how many movements a search for one amount scans. The count includes movements that
// are then discarded because their asset has the wrong number of decimals.
const maxAmountMatches = 500

// search.moved adds movements whose amount equals `a` to the search results. A movement's asset must have the
// given decimals. If symbol is not empty, the asset must also have that symbol.
func (s *search) moved(a ledger.Amount, decimals uint8, symbol string) {
	type movement struct {
		hash      crypto.Hash
		asset     AssetRef
		kind, ms  int64
		position  int64
		n         uint32
		converted conversionEvent
	}
	list := all(s.reading, "movements of an amount", func(scan store.Scanner) (m movement, err error) {
		err = scan(store.Bytes(m.hash[:]), store.Bytes(m.asset.Asset[:]), &m.kind, &m.ms, &m.position, &m.n, &m.converted)
		return m, err
	}, "SELECT t.hash, m.asset, m.type, b.time_ms, m.position, m.n, "+conversionColumn+" FROM movements m"+s.db.IndexedBy("movements_amount")+
		" JOIN transactions t ON t.position = m.position JOIN blocks b ON b.height = (m.position >> 20) WHERE "+s.db.EverySegment(store.Movements)+
		" AND m.amount = ? AND m.position > 0 ORDER BY m.segment DESC, m.position DESC, m.n DESC LIMIT ?", store.AmountBytes(a), maxAmountMatches)
	s.more = s.more || len(list) == maxAmountMatches
	nameAssets(s.reading, list, func(m *movement) *AssetRef { return &m.asset })
	for i, m := range list {
		kind := ledger.EventType(m.kind)
		if kind.Converts() && symbol != "" && m.asset.Symbol != symbol {
			m.asset = s.reading.known(m.converted.Asset)
		}
		repeats := kind == ledger.EventReservesMoved && symbol == "" // the payment that it settles is listed
		if repeats || m.asset.Decimals != decimals || symbol != "" && m.asset.Symbol != symbol {
			continue
		}
		s.addHit(Hit{Kind: "amount", ID: m.hash.String(), Payment: paymentID(placeOf(m.position, m.ms), m.n),
			Label: describe.WithSymbol(describe.Decimal(a, decimals), m.asset.Symbol), Score: scoreAmount - float64(i)/1e6,
			Note: fmt.Sprintf("%s, %s", describe.Spaced(ShownType(kind).Name()), describe.UTC(uint64(m.ms/1000)))})
	}
}
