package query

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Hits are search results, best match first.
type Hits struct {
	Items []Hit
	More  bool // there are more results
}

// Hit is one search result.
type Hit struct {
	// Kind is payment, block, transaction, account, asset, member, validator, hold,
	// proposal, reference, memo, amount or day.
	Kind string `json:"kind"`
	// ID identifies the object by payment ID, height, hash, address or number. For a reference, memo or amount, it
	// is the transaction's hash.
	ID    string  `json:"id"`
	Label string  `json:"label"` // the match, for display
	Note  string  `json:"note"`  // a short description of the match
	Score float64 `json:"score"` // 0..1; higher is a better match
	// Payment is the payment ID of a movement in the transaction that has the reference or amount.
	Payment string `json:"payment,omitempty"`
}

// Search limits.
const (
	maxSearchBytes = 200     // longer queries are truncated
	minPrefix      = 6       // fewest hex digits of a hash or address to search for
	perSource      = MaxHits // results per SQL query
	shownText      = 80      // characters of a resolution to display
)

// Scores by type of match.
const (
	scoreExact      = 1.0
	scoreNumber     = 0.95 // a proposal number that is also a height, or one of several addresses
	scoreSymbol     = 0.98
	scoreReference  = 0.9
	scorePrefix     = 0.85
	scoreTextPrefix = 0.7 // a prefix of a symbol or reference
	scoreNameBase   = 0.3 // plus up to 0.5 for the similarity of the names
	scoreProposal   = 0.55
	scoreMemo       = 0.5
	scoreDay        = 0.94
	scoreAmount     = 0.6
)

// Search returns the matches for text, best first. It accepts any text.
func (r *Reader) Search(ctx context.Context, text string, limit int) (*Hits, error) {
	if limit <= 0 || limit > MaxHits {
		limit = MaxHits
	}
	text = trimQuery(text)
	if text == "" {
		return &Hits{Items: []Hit{}}, nil
	}
	return view(ctx, r, func(q *reading) *Hits {
		s := &search{reading: q, known: map[string]int{}}
		for _, look := range []func(string){s.payment, s.number, s.digits, s.day, s.amounts, s.symbols, s.names, s.references, s.memos, s.resolutions} {
			look(text)
		}
		slices.SortStableFunc(s.hits, func(a, b Hit) int {
			return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Kind, b.Kind))
		})
		return &Hits{append([]Hit{}, s.hits[:min(limit, len(s.hits))]...), s.more || len(s.hits) > limit}
	})
}

// trimQuery removes surrounding space and bytes that the databases reject, and truncates the text.
func trimQuery(text string) string {
	text = text[:min(len(text), 4*maxSearchBytes)]
	text = strings.TrimSpace(strings.ReplaceAll(strings.ToValidUTF8(text, ""), "\x00", ""))
	return strings.ToValidUTF8(text[:min(len(text), maxSearchBytes)], "") // drops a split character
}

type search struct {
	*reading
	more  bool // at least one SQL query had more than perSource rows
	hits  []Hit
	known map[string]int // maps each result's key to its index in hits
}

func (s *search) add(score float64, kind, id, label, note string) {
	s.addHit(Hit{Kind: kind, ID: id, Label: label, Note: note, Score: score})
}

// addHit records a search result. If the result was already found, addHit keeps the higher score.
func (s *search) addHit(h Hit) {
	key := h.Kind + " " + h.ID
	if h.Kind == "reference" { // a batch has a result for each of its references
		key += " " + string(store.ReferenceKey(h.Label))
	}
	if i, ok := s.known[key]; ok {
		s.hits[i].Score = max(s.hits[i].Score, h.Score)
		return
	}
	s.known[key] = len(s.hits)
	s.hits = append(s.hits, h)
}

// search.some is like reading.rows, but appends a LIMIT clause to the query, and yields up to perSource rows.
func (s *search) some(what, query string, args []any, into ...any) func(yield func() bool) {
	return func(yield func() bool) {
		found := 0
		for range s.rows(what, query+" LIMIT ?", append(args, perSource+1), into...) {
			if found++; found > perSource {
				s.more = true
			} else if !yield() {
				return
			}
		}
	}
}

// parseNumber parses text such as "7", "#7", "proposal 7" or "Block 1,234", and reports whether the number can
// be a block height and whether it can be a proposal number.
func parseNumber(text string) (n uint64, block, proposal, ok bool) {
	digits := strings.ToLower(text)
	block = true
	proposal = true
	for _, name := range []string{"block", "proposal"} {
		if rest, named := strings.CutPrefix(digits, name); named {
			digits = strings.TrimSpace(rest)
			block = name == "block"
			proposal = name == "proposal"
			break
		}
	}
	if rest, marked := strings.CutPrefix(digits, "#"); marked {
		digits, block = rest, block && !proposal
	}
	n, err := strconv.ParseUint(strings.ReplaceAll(digits, ",", ""), 10, 53)
	return n, block, proposal, err == nil
}

// search.number searches block heights and proposal numbers.
func (s *search) number(text string) {
	n, block, proposal, ok := parseNumber(text)
	score := scoreExact // unless the number can also be a height
	if ok && block {
		s.blocks("height = ?", scoreExact, int64(n))
		score = scoreNumber
	}
	if ok && proposal {
		s.proposals(score, "SELECT proposal, record FROM proposals WHERE proposal = ?", int64(n))
	}
}

// search.proposals runs a query and adds its rows to the search results. The query must select proposal numbers
// and records, newest first.
func (s *search) proposals(score float64, query string, args ...any) {
	var p proposal
	for range s.some("proposals", query, args, &p.number, store.Record(&p.ProposalRecord)) {
		s.add(score, "proposal", fmt.Sprint(p.number), fmt.Sprintf("Proposal %d", p.number), proposalNote(&p.ProposalRecord))
		score -= 0.001
	}
}

// proposalNote summarizes a proposal: its status, its actions and the text of its first resolution.
func proposalNote(p *store.ProposalRecord) string {
	parts, quoted := []string{p.Status.String()}, false
	for _, a := range p.Actions {
		part := describe.Spaced(a.ActionKind().String())
		if r, ok := a.(*ledger.ResolutionAction); ok && !quoted {
			part, quoted = part+" “"+excerpt(r.Text, shownText)+"”", true
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ")
}

// excerpt returns text on one line, truncated to limit characters.
func excerpt(text string, limit int) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) <= limit {
		return string(runes)
	}
	return strings.TrimRight(string(runes[:limit-1]), " ") + "…"
}

func (s *search) blocks(where string, score float64, args ...any) {
	var height, txs int64
	for range s.some("blocks", "SELECT height, transactions FROM blocks WHERE "+where, args, &height, &txs) {
		s.add(score, "block", fmt.Sprint(height), fmt.Sprintf("Block %d", height), plural(txs, "transaction"))
	}
}

func plural(n int64, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// hexRange matches the byte strings that have a given hex prefix and suffix.
type hexRange struct {
	low, high []byte
	ends      []any // the possible suffixes, each a []byte; empty to match any suffix
}

func (n partialHex) bytes() (h hexRange) {
	low := n.begins
	high := n.begins
	ends := []string{}
	if len(low)%2 != 0 {
		low, high = low+"0", high+"f"
	}
	if len(n.ends)%2 == 0 && n.ends != "" {
		ends = append(ends, n.ends)
	} else if n.ends != "" {
		for _, digit := range "0123456789abcdef" {
			ends = append(ends, string(digit)+n.ends)
		}
	}
	h.low, _ = hex.DecodeString(low) // hexIn returns only valid hex digits
	h.high, _ = hex.DecodeString(high)
	for _, digits := range ends {
		end, _ := hex.DecodeString(digits)
		h.ends = append(h.ends, end)
	}
	for len(h.high) < crypto.HashSize+1 {
		h.high = append(h.high, 0xff)
	}
	return h
}

// hexRange.where returns the SQL condition and its arguments for a column whose values are `size` bytes long.
func (h hexRange) where(column string, size int) (string, []any) {
	where, args := column+" >= ? AND "+column+" <= ?", []any{h.low, h.high}
	if len(h.ends) == 0 {
		return where, args
	}
	behind := size - len(h.ends[0].([]byte))
	return where + " AND substr(" + column + ", " + strconv.Itoa(behind+1) + ") IN (" + store.Marks(len(h.ends)) + ")", append(args, h.ends...)
}

// hexRange.short returns a range that contains the store.ShortHash of every hash in h.
func (h hexRange) short() hexRange {
	short := hexRange{low: h.low[:min(len(h.low), store.ShortHashPrefix)]}
	short.high = slices.Concat(h.high[:store.ShortHashPrefix], bytes.Repeat([]byte{0xff}, store.ShortHashSuffix))
	for _, end := range h.ends {
		end := end.([]byte)
		short.ends = append(short.ends, end[max(0, len(end)-store.ShortHashSuffix):])
	}
	return short
}

// search.digits searches for the complete and partial hashes and addresses in text.
func (s *search) digits(text string) {
	list := hexIn(text)
	maxScore := scoreExact
	if len(list) > 1 {
		maxScore = scoreNumber // the text has several values, so no single match is certain
	}
	for _, n := range list {
		h := n.bytes()
		s.hashes(h, min(maxScore, scoreOf(n, crypto.HashSize)))
		if len(n.begins) <= 2*crypto.AddressSize {
			s.addresses(h, min(maxScore, scoreOf(n, crypto.AddressSize)))
		}
	}
}

func scoreOf(n partialHex, size int) float64 {
	if len(n.begins) == 2*size {
		return scoreExact
	}
	return scorePrefix
}

func (s *search) hashes(h hexRange, score float64) {
	where, args := h.where("hash", crypto.HashSize)
	s.blocks(where, score, args...)
	short, shortArgs := h.short().where("short_hash", store.ShortHashPrefix+store.ShortHashSuffix)
	s.transactions("transaction", score, "SELECT hash, kind, code, memo FROM transactions WHERE position IN ("+s.db.HashPositions(short)+" LIMIT ?) AND "+
		where+" ORDER BY hash, position", slices.Concat(shortArgs, []any{scanned}, args)...)
}

// search.transactions runs a query and adds its rows to the search results. The query must select the hash,
// kind, code and matched text.
func (s *search) transactions(kind string, score float64, query string, args ...any) {
	var h crypto.Hash
	var op, code int64
	var text string
	for range s.some("transactions", query, args, store.Bytes(h[:]), &op, &code, &text) {
		status := "applied"
		if code != 0 {
			status = "refused: " + ledger.Code(code).String()
		}
		label := text
		if kind == "transaction" {
			label = h.String()
		}
		s.add(score, kind, h.String(), label, ledger.Kind(op).String()+", "+status)
		score -= 0.001 // ranks newer transactions first
	}
}

// search.addresses searches every kind of object that has an address.
func (s *search) addresses(h hexRange, score float64) {
	for _, q := range []struct {
		kind, query, column string
		ahead               float64
	}{
		{"member", "SELECT member, name FROM members", "member", 0.002},
		{"asset", "SELECT asset, '' FROM assets", "asset", 0.001},
		{"account", "SELECT account, '' FROM accounts", "account", 0},
		{"hold", "SELECT hold, '' FROM holds", "hold", 0},
		{"validator", "SELECT k.address, m.name FROM validator_keys k JOIN members m ON m.member = k.member", "k.address", 0},
	} {
		where, args := h.where(q.column, crypto.AddressSize)
		var a crypto.Address
		var label string
		for range s.some("addresses", q.query+" WHERE "+where+" ORDER BY "+q.column, args, store.Bytes(a[:]), &label) {
			id := a.String()
			if q.kind == "validator" {
				id = "0x" + hex.EncodeToString(a[:])
			}
			s.add(score-0.002+q.ahead, q.kind, id, cmp.Or(label, id), q.kind)
		}
	}
}

// search.symbols searches for assets whose symbol starts with text.
func (s *search) symbols(text string) {
	symbol := []byte(strings.ToUpper(text))
	if len(symbol) > ledger.MaxSymbolBytes {
		return
	}
	s.assets(func(record *store.AssetRecord) float64 {
		if record.Symbol == string(symbol) {
			return scoreSymbol
		}
		return scoreTextPrefix
	}, "SELECT asset, record FROM assets WHERE symbol >= ? AND symbol <= ? ORDER BY symbol", symbol, append(slices.Clone(symbol), 0xff))
}

func (s *search) assets(score func(*store.AssetRecord) float64, query string, args ...any) {
	var a crypto.Address
	var r store.AssetRecord
	for range s.some("assets", query, args, store.Bytes(a[:]), store.Record(&r)) {
		s.add(score(&r), "asset", a.String(), r.Symbol, r.Name+", "+r.Status.String())
	}
}

// minSimilarity is the fraction of the query's trigrams that a name must contain.
const minSimilarity = 0.4

// search.names searches for assets and members whose names are similar to text.
func (s *search) names(text string) {
	var trigrams []any
	for _, t := range store.Trigrams(text) {
		trigrams = append(trigrams, []byte(t))
	}
	if len(trigrams) == 0 {
		return
	}
	type match struct {
		kind, common int64
		key          []byte
	}
	const maxNames = 20
	for _, m := range all(s.reading, "names", func(scan store.Scanner) (m match, err error) {
		err = scan(&m.kind, &m.key, &m.common)
		return m, err
	},
		"SELECT kind, key, count(*) FROM trigrams WHERE trigram IN ("+store.Marks(len(trigrams))+
			") GROUP BY kind, key ORDER BY count(*) DESC, key LIMIT ?",
		append(trigrams, maxNames)...) {
		similarity := float64(m.common) / float64(len(trigrams))
		score := scoreNameBase + 0.5*similarity
		switch {
		case similarity < minSimilarity:
		case m.kind == store.TrigramAsset:
			s.assets(func(*store.AssetRecord) float64 { return score }, "SELECT asset, record FROM assets WHERE asset = ?", m.key)
		default:
			s.member(score, m.key)
		}
	}
}

func (s *search) member(score float64, key []byte) {
	var m store.MemberRecord
	for range s.some("members", "SELECT record FROM members WHERE member = ?", []any{key}, store.Record(&m)) {
		s.add(score, "member", crypto.Address(key).String(), m.Name, "member, "+m.Status.String())
	}
}

// search.memos searches for memos that contain every word of text. The last word can be a prefix.
func (s *search) memos(text string) {
	wanted := store.Tokens(text)
	if len(wanted) == 0 {
		return
	}
	positions := all(s.reading, "memos", scanNumber, s.db.Memos(), s.db.Words(wanted), int64(1)<<62, perSource+1)
	if len(positions) > 0 {
		s.transactions("memo", scoreMemo,
			"SELECT hash, kind, code, memo FROM transactions WHERE position IN ("+store.Marks(len(positions))+
				") ORDER BY position DESC",
			positions...)
	}
}

// search.resolutions searches for proposals that contain every word of text. The last word can be a prefix.
func (s *search) resolutions(text string) {
	wanted := store.Tokens(text)
	if len(wanted) == 0 {
		return
	}
	const with = "SELECT proposal FROM proposal_words WHERE word = ?"
	last := len(wanted) - 1
	query := strings.Repeat(with+" INTERSECT ", last)
	var args []any
	for _, w := range wanted {
		args = append(args, []byte(w))
	}
	if utf8.RuneCountInString(wanted[last]) < store.MinPrefix {
		query += with
	} else {
		query += "SELECT proposal FROM proposal_words WHERE word >= ? AND word <= ?"
		args = append(args, append([]byte(wanted[last]), 0xff))
	}
	s.proposals(scoreProposal, "SELECT proposal, record FROM proposals WHERE proposal IN ("+query+") ORDER BY proposal DESC", args...)
}

// keyText formats a state key as its prefix followed by hex.
func keyText(key []byte) string {
	name, rest, ok := strings.Cut(string(key), "/")
	if !ok {
		return "0x" + hex.EncodeToString(key)
	}
	return name + "/0x" + hex.EncodeToString([]byte(rest))
}
