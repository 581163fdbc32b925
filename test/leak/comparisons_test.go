//go:build long

package leak

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The checks in this file find indirect leaks, which a search for secret values would miss. For example, a response
// could reveal a count, that an account exists, or that a balance is sufficient.

// checkAbsence checks that other customers' identifiers get the same responses as identifiers that do not exist.
func (s *survey) checkAbsence(t *testing.T, answers []*answer) {
	problems, byText := problemsOf(t), map[string]*answer{}
	for _, a := range answers {
		byText[a.text] = a
	}
	compared := map[string]bool{}
	for _, real := range s.hidden {
		absent := s.absent(real)
		// Skip the calls that may legitimately reveal that an account exists, such as payments to it. Keep payments to
		// the frozen account, which must fail exactly like payments to a missing account.
		skip := func(c call) bool { return c.signed || c.pays && real.name != frozen }
		twins, mask := slices.DeleteFunc(s.calls(absent), skip), masker(real, absent)
		for i, c := range slices.DeleteFunc(s.calls(real), skip) {
			twin := twins[i]
			if c.text == twin.text || createsFilter(c) || compared[c.text] {
				continue
			}
			compared[c.text] = true
			got, want := mask(byText[c.text]), mask(byText[twin.text])
			if got != want {
				got, want = unstable.ReplaceAllString(got, ""), unstable.ReplaceAllString(want, "")
			}
			if got != want {
				at := 0
				for at < min(len(got), len(want)) && got[at] == want[at] {
					at++
				}
				problems.add(c, "the answer\n%s\ndiffers from that for a missing identifier\n%s", around(got, at), around(want, at))
			}
		}
	}
}

// unstable matches the parts of a body that depend on the clock, or are computed from the request.
var unstable = regexp.MustCompile(`"(bodyhash|digest|nonce)":"\w+"|` +
	`"unknown(hold|allowance)","code":\d+,("hint":"[^"]*",)?"hash":"\w+"|` +
	`\d\d:\d\d(:\d\d)?|\d{4}-\d\d-\d\d|[\d,]{12,}\.\d+`)

// masker returns a function that removes the subjects' identifiers from an answer.
func masker(subjects ...subject) func(*answer) string {
	var texts []string
	for _, s := range subjects {
		for _, id := range []string{s.account().String(), s.hold.String(), s.tx.Hash.String(), s.tx.BodyHash.String()} {
			texts = append(texts, id, abbreviate(id), url.QueryEscape(abbreviate(id)), id[:10], id[2:])
		}
		amount := describe.Decimal(s.amount, decimals)
		texts = append(texts, s.payment, strings.Fields(s.reference)[0], s.reference[:5], strings.Fields(bookName(s.name))[2],
			amount, url.QueryEscape(amount), describe.PlainDecimal(s.amount, decimals))
	}
	var pairs []string
	for _, text := range texts {
		pairs = append(pairs, strings.ToLower(text), "ID")
	}
	replacer := strings.NewReplacer(pairs...)
	return func(a *answer) string {
		masked := *a
		masked.header = a.header.Clone()
		for _, name := range []string{"Date", "ETag", "Content-Length"} {
			masked.header.Del(name)
		}
		return replacer.Replace(strings.ToLower(masked.String()))
	}
}

// checkRejections submits transactions that fail for different reasons, which are private to other accounts. The
// customer must get identical errors.
func (s *survey) checkRejections(t *testing.T) {
	coSigned := func(payer string, amount uint64) *ledger.Tx {
		return s.sign(s.body(probe{sender: customer, op: transfer(leg(payer, customer, s.eur, amount))}), customer, payer)
	}
	groups := [][]*ledger.Tx{
		append([]*ledger.Tx{s.absent(subject{}).tx}, s.chain.hidden...), // committed, pending or unknown
		{coSigned(stranger, 1<<63), coSigned(frozen, 1)},
	}
	for _, method := range []string{"ledger_sendRawTransaction", "ledger_sendRawTransactionSync", "eth_sendRawTransaction"} {
		for _, txs := range groups {
			want := s.customer.send(call{text: request(method, asRaw(txs[0]))})
			for _, tx := range txs[1:] {
				if got := s.customer.send(call{text: request(method, asRaw(tx))}); got.body != want.body {
					t.Fatalf("%s of a %T: got %s, want %s", method, tx.Op, got.body, want.body)
				}
			}
		}
	}
}

// checkPendingNonce submits a valid and an invalid payment with the nonce of a pending transaction. Both must fail with
// duplicateNonce, so that the error reveals nothing about the payee.
func (s *survey) checkPendingNonce(t *testing.T) {
	for _, payee := range []string{supplier, frozen} {
		body := ledger.Body{Sender: address(customer), Nonce: s.ownPending.Nonce, Op: transfer(leg(customer, payee, s.eur, 1))}
		a := s.customer.send(call{text: request("ledger_sendRawTransaction", asRaw(s.sign(body, customer)))})
		if !strings.Contains(a.body, "duplicateNonce") {
			t.Errorf("a payment to %s got %s", payee, a.body)
		}
	}
}

// checkHoldAsPayee checks that simulating a payment to the ID of another customer's hold does not reveal the hold. It
// first creates an account at that address, because the payment would otherwise fail for a different reason.
func (s *survey) checkHoldAsPayee(t *testing.T) {
	created := s.secret(new(ledger.CreateHold(s.hold(s.secretLeg(supplier, merchant, s.eur), day))), supplier)
	l := leg(customer, supplier, s.eur, 1)
	l.To = s.holdID(created)
	s.block(created, s.secret(&ledger.AdmitAccount{Account: l.To}, member))
	simulate := call{text: request("ledger_simulate", s.body(probe{sender: customer, op: transfer(l)}))}
	for key, want := range map[*client]ledger.Code{s.staff: ledger.CodeKeylessRecipient, s.customer: ledger.Applied} {
		if a := key.send(simulate); fmt.Sprint(fieldsOf(a.body)[".result.code"]) != fmt.Sprint(uint32(want)) {
			t.Errorf("want %s, got %s", want, a.body)
		}
	}
}

// checkSharedTransaction reads a transaction that pays two customers, first with the rival's key. It must
// run before any stream opens, because the node does not use its cache of outlines for a key that has read the whole block.
func (s *survey) checkSharedTransaction(t *testing.T) {
	first := s.secret(transfer(s.secretLeg(supplier, rival, s.eur)), supplier)
	both := s.partial(transfer(s.secretLeg(supplier, rival, s.eur), leg(supplier, customer, s.eur, 1)), supplier)
	s.block(first, both)
	s.block() // checkUnchanged needs a latest block without a payment to the customer
	receipt := call{entry: "eth_getTransactionReceipt", text: request("eth_getTransactionReceipt", both.Hash)}
	if a := s.rival.send(receipt); fieldsOf(a.body)[".result.transactionIndex"] != "0x1" {
		t.Fatalf("want the rival's second transaction, got %s", a.body)
	}
	a := s.customer.send(receipt)
	if fields := fieldsOf(a.body); fields[".result.transactionIndex"] != "0x0" || fields[".result.logs[0].logIndex"] != "0x0" {
		t.Errorf("want the customer's first transaction and log, got %s", a.body)
	}
	s.checkNoMarkers(t, []*answer{a})
}

// checkInactivePayee simulates a payment to the admin account of a suspended member.
func (s *survey) checkInactivePayee(t *testing.T) {
	const suspended = "suspended"
	s.block(s.secret(&ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{
		&ledger.AdmitMemberAction{Admin: address(suspended), Name: "Second"}, &ledger.SuspendMemberAction{Member: address(suspended)},
	}}, member))
	simulate := call{text: request("ledger_simulate", s.body(probe{sender: customer, op: transfer(leg(customer, suspended, s.eur, 1))}))}
	for key, want := range map[*client]string{s.staff: wire.MemberSuspended, s.customer: `"inactivePayees":[]`} {
		if a := key.send(simulate); !strings.Contains(a.body, want) {
			t.Errorf("want %s, got %s", want, a.body)
		}
	}
}

// checkSizes checks that responses do not reveal how many payments a batch transfer or a block contains.
func (s *survey) checkSizes(t *testing.T) {
	large := s.paidBy(s.largeBatch)
	small := s.paidBy(s.smallBatch)
	busy := s.own[1]
	empty := s.own[1]
	busy.height, empty.height = s.busyBlock, s.emptyBlock
	problems := problemsOf(t)
	compare := func(one, other subject, mayDiffer []string) {
		skip := func(c call) bool { return c.signed || c.isPage() || createsFilter(c) }
		twins := slices.DeleteFunc(s.calls(other), skip)
		for i, c := range slices.DeleteFunc(s.calls(one), skip) {
			if c.text != twins[i].text {
				if found := differences(s.customer.send(c), s.customer.send(twins[i]), mayDiffer); found != nil {
					problems.add(c, "differs in %.600s from %s", found, twins[i].text)
				}
			}
		}
	}
	compare(large, small, positionFields)
	compare(busy, empty, blockFields)
}

// paidBy returns the identifiers with which to query tx and the customer's payment in it.
func (s *survey) paidBy(tx *ledger.Tx) subject {
	paid, receipt := s.own[1], must(s.Backend().Receipt(tx.Hash))
	event := slices.IndexFunc(receipt.Events, func(e wire.Event) bool { return namesCustomer(e.Event) })
	paid.tx, paid.payment = tx, fmt.Sprintf("P%d-%d-%d", receipt.Height, receipt.Index+1, event)
	return paid
}

// checkUnchanged repeats the calls after other customers have emptied their accounts, and expects the same responses. It
// skips responses that depend on the clock. It also skips pages and exports, which share the JSON routes' queries.
func (s *survey) checkUnchanged(t *testing.T, before []*answer) {
	before = slices.DeleteFunc(slices.Clone(before), func(a *answer) bool {
		return a.isPage() || !json.Valid([]byte(a.body)) || createsFilter(a.call) ||
			dependsOnClock[a.entry] || strings.Contains(a.text, "period=")
	})
	calls := make([]call, len(before))
	for i, a := range before {
		calls[i] = a.call
	}
	problems, after := problemsOf(t), s.ask(calls)
	for i, a := range after {
		mayDiffer := progressFields
		if a.entry == "ledger_getAsset" || a.entry == "ledger_listAssets" { // hold counts are public (docs/reference/bound-keys.md)
			mayDiffer = append(slices.Clone(mayDiffer), "holds")
		}
		if a.entry == "ledger_simulate" && strings.Contains(a.text, `"approve":`) { // "expiry" depends on the block time
			mayDiffer = append(slices.Clone(mayDiffer), "expiry")
		}
		if found := differences(before[i], a, mayDiffer); found != nil {
			problems.add(a.call, "changed in %.600s", found)
		}
	}
	s.checkNoMarkers(t, after)
}

// progress matches the sentences that state the latest block, or that the node has not produced one recently.
var progress = regexp.MustCompile(`block (is )?\d+(, dated [^.]*)?|,"reason":"(queued|noBlocks)","message":"[^"]*"`)

// differences describes the fields in which two JSON answers differ, except those with one of the given names.
func differences(a, b *answer, except []string) (found []string) {
	if a.status != b.status {
		return []string{fmt.Sprint("the status: ", a.status, " and ", b.status)}
	}
	if a.body == b.body || !json.Valid([]byte(a.body)) {
		return nil
	}
	x, y := fieldsOf(progress.ReplaceAllString(a.body, "")), fieldsOf(progress.ReplaceAllString(b.body, ""))
	paths := maps.Clone(x)
	maps.Copy(paths, y)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		listed := func(name string) bool { return strings.HasSuffix(path, "."+name) }
		if x[path] != y[path] && !slices.ContainsFunc(except, listed) {
			found = append(found, fmt.Sprintf("%s: %v and %v", path, x[path], y[path]))
		}
	}
	return found
}

// fieldsOf returns the scalar values of a JSON document by path.
func fieldsOf(document string) map[string]any {
	fields := map[string]any{}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case object:
			for name, v := range value {
				walk(path+"."+name, v)
			}
		case []any:
			for i, v := range value {
				walk(fmt.Sprintf("%s[%d]", path, i), v)
			}
		default:
			fields[path] = value
		}
	}
	var root any
	decoder := json.NewDecoder(strings.NewReader(document))
	decoder.UseNumber()
	if err := decoder.Decode(&root); err != nil {
		return map[string]any{"": document}
	}
	walk("", root)
	return fields
}

// checkPartial checks that redacted transactions have "partial":true, and that the customer's own transaction does not.
func (s *survey) checkPartial(t *testing.T) {
	for tx, want := range map[*ledger.Tx]bool{s.largeBatch: true, s.exchange: true, s.shared[0]: false} {
		path := api.Prefix + "/transactions/" + tx.Hash.String()
		texts := []string{path, path + "/receipt", path + "/status", api.Prefix + "/payments/" + s.paidBy(tx).payment}
		for _, method := range []string{
			"ledger_getReceipt", "ledger_waitReceipt", "ledger_getTransaction", "eth_getTransactionReceipt", "eth_getTransactionByHash",
		} {
			texts = append(texts, request(method, tx.Hash))
		}
		if tx != s.largeBatch { // these calls need the whole transaction, and the customer did not sign largeBatch
			texts = append(texts, request("ledger_getOutcome", tx.Body),
				request("ledger_sendRawTransactionSync", asRaw(tx)), request("eth_sendRawTransactionSync", asRaw(tx)))
		}
		for _, text := range texts {
			if a := s.customer.send(call{text: text}); !a.succeeded() || strings.Contains(a.body, `"partial":true`) != want {
				t.Errorf("%.100s: want partial to be %t in %.600s", text, want, a.body)
			}
		}
	}
}

var smallIndex = regexp.MustCompile(`"index":\d{1,9}\b`) // at most 9 digits, to exclude the sentinel wire.IndexBlockEnd

// checkNotices checks subscriptions for indirect leaks. Notifications must not reveal a block's transaction count, and a
// filter on another customer's data must match no receipt.
func (s *survey) checkNotices(t *testing.T, answers []*answer) {
	problems := problemsOf(t)
	for _, a := range answers {
		if a.entry == "ledger_subscribe newBlocks" && smallIndex.MatchString(a.body) {
			problems.add(a.call, "a cursor counts a block's transactions: %.600s", a.body)
		}
		if a.entry == liveStream && strings.Contains(a.body, `"transactions":`) {
			problems.add(a.call, "an event counts a block's transactions: %.600s", a.body)
		}
		if a.entry == "ledger_subscribe receipts" && len(s.markers.find(a.text)) > 0 && strings.Contains(a.body, `"receipt":`) {
			problems.add(a.call, "a stranger's identifier selects a receipt: %.600s", a.body)
		}
	}
}

func (s *survey) checkFiltersUnknown(t *testing.T, filters []filter) {
	if len(filters) == 0 {
		t.Fatal("the other keys have no filters")
	}
	for _, method := range filterMethods {
		want := s.customer.send(call{text: request(method, unknownID)}).body
		for _, f := range filters {
			if got := s.customer.send(call{text: request(method, f.id)}).body; strings.ReplaceAll(got, f.id, unknownID) != want {
				t.Fatalf("%s returned %.300s for another key's filter, and %s for an unknown one", method, got, want)
			}
		}
	}
}
