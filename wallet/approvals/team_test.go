//go:build long

package approvals

import (
	"cmp"
	"fmt"
	"html"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// This test simulates a clerk and three approvers who act on two accounts in random order. It mixes in key changes,
// restarts, restores, node outages, expired sessions and stale pages. After each step, it compares the service's
// warnings, submissions and reported outcomes with a reference model.
func TestServiceMatchesAModelUnderRandomUserActions(t *testing.T) {
	seed := must(strconv.ParseUint(cmp.Or(os.Getenv("CAMPAIGN_SEED"), "1"), 10, 64))
	teams := max(1, must(strconv.Atoi(cmp.Or(os.Getenv("CAMPAIGN_PERCENT"), "0"))))
	t.Logf("CAMPAIGN_SEED=%d", seed)
	for i := range teams {
		t.Run(strconv.Itoa(i), func(t *testing.T) { newTeam(t, rand.New(rand.NewPCG(seed, uint64(i)))).play(300) })
	}
}

// modelDraft is the expected state of a draft after the simulated users' actions.
type modelDraft struct {
	file                      *txfile.File // includes the signatures that the service has accepted
	asked, rejected, declined bool
	withdrawn, sent           bool
	resumed                   bool     // a restart has made the service repeat the duplicate check of the request
	tab                       openPage // the page that an approver has left open, if any
}

// openPage is a draft page left open in a browser. It holds the page's form fields, and the duplicate payments that
// existed when it was loaded.
type openPage struct {
	form       string
	duplicates modelDuplicates
}

// modelDuplicates lists the other transactions that pay the same invoice as a draft, as sorted URL paths. An open
// draft's entry also says whether it is stalled.
type modelDuplicates struct{ paid, open []string }

func (d modelDuplicates) exist() bool { return len(d.paid)+len(d.open) > 0 }

// slot is an (account, nonce) pair. At most one transaction can be applied for each pair.
type slot struct {
	account crypto.Address
	nonce   ledger.Nonce
}

func slotOf(file *txfile.File) slot { return slot{file.Body.Sender, file.Body.Nonce} }

type team struct {
	*fixture
	random         *rand.Rand
	secret, cookie string
	stranger       crypto.Address
	threshold      map[crypto.Address]int
	drafts         []modelDraft
	spent          map[slot]*txfile.File // every applied transaction
	backup         string
	backedUp       []modelDraft
	history        []string
	nextInvoice    int
	reached        map[string]int // how often each rare scenario occurred
}

func newTeam(t *testing.T, random *rand.Rand) *team {
	g := &team{fixture: newFixture(t), random: random, secret: apikey.NewSecret(), stranger: newKey().Address(),
		spent: map[slot]*txfile.File{}, reached: map[string]int{}}
	second := newKey()
	g.threshold = map[crypto.Address]int{g.account: 2, second.Address(): 2}
	g.account, g.template.Accounts = second.Address(), append(g.template.Accounts, second.Address())
	g.fund("10000")
	must(node.Pay(t.Context(), g.account, g.setKeys(2), client.PayOptions{}, second))
	g.template.KeysFile, g.manual = filepath.Join(t.TempDir(), "keys.toml"), true
	check(t, apikey.Add(t.Context(), g.template.KeysFile, apikey.Key{Name: "staff", Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(g.secret)}))
	g.restart()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(g.history, "\n"))
		}
	})
	return g
}

func (g *team) play(moves int) {
	onDrafts := []func(*modelDraft){g.approve, g.approve, g.approve, g.approve, g.approve, g.pressSend, g.pressSend,
		g.decline, g.withdraw, g.replace, g.payCopy, g.payInvoice}
	accidents := []func(){g.changeKeys, g.changeKeys, g.restartService, g.restartService, g.takeBackup, g.restore, g.restore, g.wait, g.lapse, g.toggleNode}
	for range moves {
		open := g.open()
		g.account = g.template.Accounts[g.random.IntN(2)] // the account that sends this step's new transactions
		switch n := g.random.IntN(10); {
		case len(open) == 0 || n < 2 && len(open) < 4:
			g.enter()
		// Restart while a rejected draft is being retried.
		case n < 4 && slices.ContainsFunc(open, func(d *modelDraft) bool { return d.asked && d.rejected }):
			g.restartService()
		case n < 7:
			onDrafts[g.random.IntN(len(onDrafts))](open[g.random.IntN(len(open))])
		default:
			accidents[g.random.IntN(len(accidents))]()
		}
		g.checkSending()
	}
	for i := range g.drafts {
		g.checkOutcome(&g.drafts[i])
	}
	g.Logf("%d moves, %d drafts, %d transactions applied, %d attempts", moves, len(g.drafts), len(g.spent), g.submissions.Load())
	g.Log(g.reached)
	for _, situation := range []string{"other account", "stale Sign", "stale Send", "surplus signature"} {
		if g.reached[situation] == 0 && os.Getenv("CAMPAIGN_SEED")+os.Getenv("CAMPAIGN_PERCENT") == "" {
			g.Errorf("the default seed does not reach the situation %q", situation)
		}
	}
}

func (g *team) note(what string, d *modelDraft) {
	if d != nil {
		what += fmt.Sprintf(" %.18s, nonce %d", pathOf(d.file), d.file.Body.Nonce)
	}
	g.history = append(g.history, what)
}

func (g *team) open() (open []*modelDraft) {
	for i, d := range g.drafts {
		if g.spent[slotOf(d.file)] == nil {
			open = append(open, &g.drafts[i])
		}
	}
	return open
}

func (g *team) complete(d *modelDraft) bool {
	return len(d.file.Signatures) >= g.threshold[d.file.Body.Sender]
}

func sameInvoice(a, b *txfile.File) bool {
	isPayment := a.Body.Op.Kind() == ledger.KindTransfer && b.Body.Op.Kind() == ledger.KindTransfer
	return isPayment && reflect.DeepEqual(a.Body.Op, paidFrom(a.Body.Sender, b))
}

// paidFrom returns the file's transfer with its payer replaced by account.
func paidFrom(account crypto.Address, file *txfile.File) ledger.Operation {
	leg := file.Body.Op.(*ledger.Transfer).Legs[0]
	leg.From = account
	return &ledger.Transfer{Legs: []ledger.Leg{leg}}
}

func (g *team) signIn(next string) reply {
	r := g.expect(g.request("POST", "/sign-in", url.Values{"key": {g.secret}, "next": {next}}.Encode()), http.StatusSeeOther, "")
	g.cookie = r.cookie
	return r
}

// visit fetches a page using the API key, so the simulated browser session is unaffected.
func (g *team) visit(page string) string {
	return g.expect(g.request("GET", page, "", "Authorization", "Bearer "+g.secret), http.StatusOK, "</html>").text
}

// withKey runs step with requests authenticated by the API key, as the CLI's requests are.
func (g *team) withKey(step func()) {
	g.apiKey = g.secret
	step()
	g.apiKey = ""
}

var nextField = regexp.MustCompile(`name="next" value="([^"]*)"`)

// press posts a form with the session cookie, and returns the redirect target. If the session has expired, it signs in
// again and returns "". The pages before and after that sign-in must both say that the action was not performed.
func (g *team) press(page, target, body string) string {
	r := g.request("POST", target, body, "Cookie", g.cookie)
	if r.status != http.StatusUnauthorized {
		return g.expect(r, http.StatusSeeOther, "").url
	}
	const lost = "because you were no longer signed in"
	g.expect(r, http.StatusUnauthorized, lost)
	next := g.signIn(html.UnescapeString(nextField.FindStringSubmatch(r.raw)[1])).url
	if !strings.HasPrefix(next, page) {
		g.Fatalf("signing in leads to %s, want %s", next, page)
	}
	g.expect(g.request("GET", next, "", "Cookie", g.cookie), http.StatusOK, lost)
	g.note("  dropped by a lapsed sign-in", nil)
	return ""
}

// invoice returns the payment for a recent or new invoice. Some payments exceed the balance, and some go to a payee who
// is not in the address book.
func (g *team) invoice() ledger.Leg {
	g.nextInvoice += g.random.IntN(2)
	n := g.nextInvoice + g.random.IntN(2)
	leg := ledger.Leg{From: g.account, To: g.payee, Asset: usd(), Amount: ledger.NewAmount(uint64(1 + n)), Reference: fmt.Sprint("INV-", n)}
	switch n % 4 {
	case 2:
		leg.Amount = ledger.NewAmount(uint64(1_000_000 + n))
	case 3:
		leg.To = g.stranger
	}
	return leg
}

func affordable(file *txfile.File) bool {
	op, ok := file.Body.Op.(*ledger.Transfer)
	return !ok || op.Legs[0].Amount.Cmp(ledger.NewAmount(1_000_000)) < 0
}

// applicable reports whether the ledger would apply the transaction now. A payment must be affordable, and a key change
// must alter the threshold.
func (g *team) applicable(file *txfile.File) bool {
	change, ok := file.Body.Op.(*ledger.SetKeys)
	return affordable(file) && (!ok || int(change.Threshold) != g.threshold[file.Body.Sender])
}

// newFile returns a transaction file with a unique memo, so that it differs from all earlier files.
func (g *team) newFile(nonce ledger.Nonce, op ledger.Operation) *txfile.File {
	return &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: g.account, Nonce: nonce, Op: op, Memo: strconv.Itoa(len(g.history))}}
}

func (g *team) freeNonce() (nonce ledger.Nonce) {
	g.withKey(func() { nonce = g.reserve() })
	return nonce
}

// enter creates a draft, either by submitting the payment form or by importing a transaction file.
func (g *team) enter() {
	leg := g.invoice()
	file := g.newFile(ledger.Nonce(math.MaxUint32), &ledger.Transfer{Legs: []ledger.Leg{leg}})
	if leg.To != g.payee || !affordable(file) || g.random.IntN(3) == 0 {
		file.Body.Nonce = g.freeNonce()
		g.importFile(file)
		return
	}
	var page string
	g.withKey(func() { page = "/new?form=" + g.openForm() })
	form := g.form(client.FormatDecimal(leg.Amount, 2))
	form.Set("reference", leg.Reference)
	if g.isDuplicate(&modelDraft{file: file}) {
		form.Set(AcceptParameter, duplicates)
	}
	g.note("form "+leg.Reference, nil)
	if draft := g.press(page, page, form.Encode()); draft != "" {
		g.drafts = append(g.drafts, modelDraft{file: g.file(draft)})
		g.checkReview(&g.drafts[len(g.drafts)-1])
	}
}

func (g *team) importFile(file *txfile.File) {
	g.drafts = append(g.drafts, modelDraft{file: file})
	d := &g.drafts[len(g.drafts)-1]
	g.note("file", d)
	g.withKey(func() {
		r := g.submit(file)
		if g.isDuplicate(d) {
			g.expect(r, http.StatusConflict, "an identical payment")
			r = g.submit(file, duplicates)
		}
		g.expect(r, http.StatusOK, "bodyHash")
	})
}

// usePage randomly keeps or reloads the draft's page in the simulated browser. It reports whether the kept page is stale,
// that is, lacks a warning about a new duplicate payment. If the model cannot decide that, it reloads the page.
func (g *team) usePage(d *modelDraft) (stale bool) {
	now, shown := g.duplicatesOf(d), d.tab.duplicates
	paidWithoutDraft := len(now.paid) == 1 && !slices.ContainsFunc(g.drafts, func(o modelDraft) bool {
		spender := g.spent[slotOf(o.file)]
		return spender != nil && pathOf(spender) == now.paid[0]
	})
	stale = now.exist() && !shown.exist() || paidWithoutDraft && len(shown.paid) == 0
	certain := stale || !now.exist() || reflect.DeepEqual(now, shown)
	if d.tab.form == "" || !certain || d.declined || g.random.IntN(4) == 0 {
		g.checkReview(d)
		return false
	}
	g.note(fmt.Sprint("  on an open page, which is stale: ", stale), nil)
	return stale
}

// approve signs a draft with a random key. The draft may already have enough signatures, as happens if an approver signs
// from an outdated page.
func (g *team) approve(d *modelDraft) {
	key := g.keys[g.random.IntN(len(g.keys))]
	if d.withdrawn || d.asked || d.file.SignedBy(key.Address()) {
		return
	}
	g.note("sign", d)
	stale, surplus := g.usePage(d), g.complete(d)
	page, form := pathOf(d.file), withSignature(d.tab.form, d.file, key)
	if stale {
		g.reached["stale Sign"]++
		g.withKey(func() { g.expect(g.request("POST", page+"/sign", form), http.StatusConflict, "an identical payment") })
		return
	}
	if g.press(page, page+"/sign", form) == "" {
		return
	}
	switch d.file = signed(d.file, key); {
	case d.declined || !g.complete(d):
	case surplus:
		g.reached["surplus signature"]++
	default:
		d.asked, d.rejected = true, false
	}
}

func (g *team) pressSend(d *modelDraft) {
	if d.withdrawn || !g.complete(d) || d.asked {
		return
	}
	g.note("send", d)
	if page := pathOf(d.file); g.usePage(d) {
		g.reached["stale Send"]++
		g.withKey(func() {
			g.expect(g.request("POST", page+"/send", d.tab.form), http.StatusConflict, "an identical payment")
		})
	} else if g.press(page, page+"/send", d.tab.form) != "" {
		d.asked, d.rejected = true, false
	}
}

func (g *team) decline(d *modelDraft) {
	g.note("decline", d)
	if page := pathOf(d.file); g.press(page, page+"/decline", "reason=Not+ordered") != "" {
		d.declined, d.asked = true, false
	}
}

func (g *team) withdraw(d *modelDraft) {
	g.note("withdraw", d)
	if page := pathOf(d.file); g.press(page, page+"/withdraw", "") != "" {
		d.withdrawn, d.asked = true, false
	}
}

// replace submits a different transaction with d's nonce. The service must accept it if and only if all drafts with that
// nonce are withdrawn.
func (g *team) replace(d *modelDraft) {
	g.account = d.file.Body.Sender
	file := g.newFile(d.file.Body.Nonce, &ledger.Transfer{Legs: []ledger.Leg{g.invoice()}})
	if !slices.ContainsFunc(g.open(), func(o *modelDraft) bool { return slotOf(o.file) == slotOf(file) && !o.withdrawn }) {
		g.importFile(file)
		return
	}
	g.withKey(func() {
		g.expect(g.submit(file, duplicates), http.StatusConflict, "withdraw it and submit this file again")
	})
}

// payCopy uses up the draft's nonce by sending a transaction directly to the node. The transaction has the draft's
// operation if that would succeed, and otherwise a small transfer.
func (g *team) payCopy(d *modelDraft) {
	g.note("pay outside", d)
	g.account = d.file.Body.Sender
	file := g.newFile(d.file.Body.Nonce, d.file.Body.Op)
	if !g.applicable(file) {
		file.Body.Op = transfer(g.account, g.stranger, "1")
	}
	g.apply(file)
}

// payInvoice pays a draft's invoice directly through the node, with a different nonce and from either account.
// Approvers then act on the draft, possibly from a page that was loaded before that payment.
func (g *team) payInvoice(d *modelDraft) {
	if d.file.Body.Op.Kind() != ledger.KindTransfer || !affordable(d.file) || d.withdrawn || d.asked {
		return
	}
	g.checkReview(d)
	g.note("pay the invoice", d)
	g.apply(g.newFile(g.freeNonce(), paidFrom(g.account, d.file)))
	for tries := 0; tries < 3 && !g.complete(d); tries++ {
		g.approve(d)
	}
	g.checkSending()
	if g.spent[slotOf(d.file)] == nil {
		g.pressSend(d)
	}
}

func (g *team) apply(file *txfile.File) {
	must(node.SubmitAndWait(g.Context(), must(signed(file, g.keys[:g.threshold[file.Body.Sender]]...).Raw(node.Network()))))
	g.applied(file)
}

func (g *team) applied(file *txfile.File) {
	if change, ok := file.Body.Op.(*ledger.SetKeys); ok {
		g.threshold[file.Body.Sender] = int(change.Threshold)
	}
	g.spent[slotOf(file)] = file
	for i := range g.drafts {
		if slotOf(g.drafts[i].file) == slotOf(file) {
			g.checkOutcome(&g.drafts[i])
		}
	}
}

// changeKeys toggles the account's signature threshold between 1 and 2, either through a draft or directly on the node.
func (g *team) changeKeys() {
	g.note("change keys", nil)
	if file := g.newFile(g.freeNonce(), g.setKeys(3-g.threshold[g.account])); g.random.IntN(2) == 0 {
		g.apply(file)
	} else {
		g.importFile(file)
		g.checkReview(&g.drafts[len(g.drafts)-1])
	}
}

func (g *team) restartService() {
	g.note("restart", nil)
	g.restart()
	for _, d := range g.open() {
		d.asked = d.asked && !d.rejected
		d.resumed = d.asked
	}
}

func (g *team) takeBackup() {
	g.note("back up", nil)
	g.backup, g.backedUp = g.copyDir(g.template.Dir), slices.Clone(g.drafts)
}

func (g *team) restore() {
	if g.backup == "" || g.random.IntN(2) == 0 {
		g.takeBackup()
	}
	g.note("restore", nil)
	g.template.Dir, g.drafts = g.copyDir(g.backup), slices.Clone(g.backedUp)
	g.restart()
	for _, d := range g.open() {
		d.asked = false
	}
}

// wait advances the service's clock by a day, so that all requests to send a draft expire.
func (g *team) wait() {
	g.note("wait", nil)
	g.template.clockOffset += 24 * time.Hour
	g.service.clockOffset = g.template.clockOffset
	for _, d := range g.open() {
		d.asked = false
	}
}

func (g *team) lapse() {
	g.note("lapse", nil)
	g.cookie = ""
}

func (g *team) toggleNode() {
	g.holds.Store(!g.holds.Load())
	g.note(fmt.Sprint("submissions are lost: ", g.holds.Load()), nil)
}

func (g *team) isDuplicate(d *modelDraft) bool { return g.duplicatesOf(d).exist() }

func (g *team) duplicatesOf(d *modelDraft) (found modelDuplicates) {
	for _, paid := range g.spent {
		if sameInvoice(d.file, paid) {
			found.paid = append(found.paid, pathOf(paid))
		}
	}
	later := false // a later draft does not stop an open one until it is sent
	for _, o := range g.open() {
		later = later || o == d
		if slotOf(o.file) != slotOf(d.file) && sameInvoice(d.file, o.file) && (!later || o.sent) {
			found.open = append(found.open, fmt.Sprint(pathOf(o.file), o.withdrawn || o.declined || o.rejected))
		}
	}
	slices.Sort(found.paid)
	slices.Sort(found.open)
	return found
}

// checkReview loads a draft's page, and checks that exactly the expected warnings appear above the Sign or Send button.
// It saves the page in d.tab.
func (g *team) checkReview(d *modelDraft) {
	button := `id="sign"`
	if g.complete(d) {
		button = `id="send"`
	}
	page := g.visit(pathOf(d.file))
	d.tab = openPage{formOf(page), g.duplicatesOf(d)}
	above, _, found := strings.Cut(page, button)
	if !found {
		g.Fatalf("rule 1: the page lacks %s:\n%s", button, above)
	}
	if strings.Contains(above, "from your other account") {
		g.reached["other account"]++
	}
	payment, isPayment := d.file.Body.Op.(*ledger.Transfer)
	want := map[string]bool{
		`id="duplicates"`: g.isDuplicate(d), `id="unlisted"`: isPayment && payment.Legs[0].To == g.stranger,
		"but has only": !affordable(d.file), "Not ordered": d.declined, "only a cancellation makes it unpayable": d.declined,
	}
	if change, ok := d.file.Body.Op.(*ledger.SetKeys); ok {
		for _, o := range g.open() {
			if slotOf(o.file) != slotOf(d.file) {
				want[`href="`+pathOf(o.file)+`"`] = o.file.Body.Sender == d.file.Body.Sender &&
					!g.complete(o) && len(o.file.Signatures) >= int(change.Threshold)
			}
		}
	}
	for text, applies := range want {
		if strings.Contains(above, text) != applies {
			g.Fatalf("rule 1: %s applies: %t\n%s", text, applies, above)
		}
	}
}

// checkSending checks that the service submits a draft if and only if a user has recently asked it to. It also processes
// finished drafts, because restoring a backup can erase their outcomes.
func (g *team) checkSending() {
	for i := range g.drafts {
		d := &g.drafts[i]
		id, before := d.file.Network.BodyHash(&d.file.Body), g.submissions.Load()
		d.asked = d.asked && g.complete(d) && g.spent[slotOf(d.file)] == nil
		err := g.service.advance(g.Context(), must(g.service.store.get(id)))
		sent := g.submissions.Load() > before
		if d.resumed && g.isDuplicate(d) { // the model does not know whether this duplicate is the accepted one
			d.asked = d.asked && sent
		}
		switch d.sent, d.resumed = d.sent || sent, false; {
		case sent != d.asked:
			g.Fatalf("rule 2: draft %s was sent: %t; the model has %+v; the error is %v", id, sent, *d, err)
		case !sent || g.holds.Load():
		case !g.applicable(d.file):
			d.rejected = true
		default:
			check(g.T, err)
			eventually(g.T, "the draft is paid", func() bool { return must(node.Outcome(g.Context(), d.file.Body)).Receipt != nil })
			g.note("  applied", d)
			g.applied(d.file)
		}
	}
}

// checkOutcome checks that a draft's page shows which transaction spent its nonce. If another transaction paid the same
// invoice, the page must warn against paying again.
func (g *team) checkOutcome(d *modelDraft) {
	spender := g.spent[slotOf(d.file)]
	if spender == nil {
		return
	}
	page, want := g.visit(pathOf(d.file)), []string{`id="spender"`, "It did this"}
	switch {
	case pathOf(spender) == pathOf(d.file):
		want = []string{"was applied in block"}
	case reflect.DeepEqual(spender.Body.Op, d.file.Body.Op):
		want = append(want, inState("done by another transaction"), "Do not create it again")
	case g.isDuplicate(d):
		want = append(want, "Check before you enter this again")
	}
	for _, text := range want {
		if !strings.Contains(page, text) {
			g.Fatalf("rule 3: the page lacks %q:\n%s", text, page)
		}
	}
}
