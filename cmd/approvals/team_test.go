//go:build long

package approvals

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"html"
	"maps"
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
	"github.com/tallystick/tallystick/client/txfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// TestRandomTeam plays a clerk and three approvers in random order, with key changes, restarts, restores, an unreachable
// node and lapsed sign-ins. After each move, it compares the service with a model of the package's three rules.
func TestRandomTeam(t *testing.T) {
	seed := must(strconv.ParseUint(cmp.Or(os.Getenv("CAMPAIGN_SEED"), "1"), 10, 64))
	teams := max(1, must(strconv.Atoi(cmp.Or(os.Getenv("CAMPAIGN_PERCENT"), "0"))))
	t.Logf("CAMPAIGN_SEED=%d", seed)
	for i := range teams {
		t.Run(strconv.Itoa(i), func(t *testing.T) { newTeam(t, rand.New(rand.NewPCG(seed, uint64(i)))).play(300) })
	}
}

// modelDraft is what the team has done to a draft.
type modelDraft struct {
	file                      *txfile.File // with the signatures that the service has accepted
	asked, rejected, declined bool
	withdrawn                 bool
}

type team struct {
	*fixture
	random         *rand.Rand
	secret, cookie string
	stranger       crypto.Address
	threshold      int
	drafts         []modelDraft
	spent          map[ledger.Nonce]*txfile.File // every applied transaction
	backup         string
	backedUp       []modelDraft
	history        []string
	nextInvoice    int
}

func newTeam(t *testing.T, random *rand.Rand) *team {
	g := &team{fixture: newFixture(t), random: random, secret: apikey.NewSecret(), stranger: newKey().Address(), threshold: 2,
		spent: map[ledger.Nonce]*txfile.File{}}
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
	onDrafts := []func(*modelDraft){g.approve, g.approve, g.approve, g.approve, g.approve, g.pressSend, g.pressSend, g.decline, g.withdraw, g.replace, g.payCopy}
	accidents := []func(){g.changeKeys, g.changeKeys, g.restartService, g.restartService, g.takeBackup, g.restore, g.restore, g.wait, g.lapse, g.toggleNode}
	for range moves {
		open := g.open()
		switch n := g.random.IntN(10); {
		case len(open) == 0 || n < 2 && len(open) < 4:
			g.enter()
		case n < 4 && slices.ContainsFunc(open, func(d *modelDraft) bool { return d.asked && d.rejected }): // a rare state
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
}

func (g *team) note(what string, d *modelDraft) {
	if d != nil {
		what += fmt.Sprintf(" %.18s, nonce %d", pathOf(d.file), d.file.Body.Nonce)
	}
	g.history = append(g.history, what)
}

func (g *team) open() (open []*modelDraft) {
	for i, d := range g.drafts {
		if g.spent[d.file.Body.Nonce] == nil {
			open = append(open, &g.drafts[i])
		}
	}
	return open
}

func (g *team) complete(d *modelDraft) bool { return len(d.file.Signatures) >= g.threshold }

func sameInvoice(a, b *txfile.File) bool {
	return a.Body.Op.Kind() == ledger.KindTransfer && reflect.DeepEqual(a.Body.Op, b.Body.Op)
}

func (g *team) signIn(next string) reply {
	r := g.expect(g.request("POST", "/sign-in", url.Values{"key": {g.secret}, "next": {next}}.Encode()), http.StatusSeeOther, "")
	g.cookie = r.cookie
	return r
}

// visit reads a page with the API key, which leaves the browser's sign-in as it is.
func (g *team) visit(page string) string {
	return g.expect(g.request("GET", page, "", "Authorization", "Bearer "+g.secret), http.StatusOK, "</html>").text
}

// withKey runs a step of the command line.
func (g *team) withKey(step func()) {
	g.apiKey = g.secret
	step()
	g.apiKey = ""
}

var nextField = regexp.MustCompile(`name="next" value="([^"]*)"`)

// press posts a form from the browser, and returns the draft that it leads to. If the sign-in has lapsed, it checks
// that both of the following pages say so (rule 3), and returns "".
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

// invoice returns a recent invoice or a new one. Some exceed the balance, and some pay an unlisted payee.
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

// applicable reports whether the ledger would apply a file now. It rejects a key change that changes nothing.
func (g *team) applicable(file *txfile.File) bool {
	change, ok := file.Body.Op.(*ledger.SetKeys)
	return affordable(file) && (!ok || int(change.Threshold) != g.threshold)
}

// newFile returns a file whose body differs from every earlier one.
func (g *team) newFile(nonce ledger.Nonce, op ledger.Operation) *txfile.File {
	return &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: g.account, Nonce: nonce, Op: op, Memo: strconv.Itoa(len(g.history))}}
}

func (g *team) freeNonce() (nonce ledger.Nonce) {
	g.withKey(func() { nonce = g.reserve() })
	return nonce
}

// enter creates a draft from a form or a file.
func (g *team) enter() {
	leg := g.invoice()
	file := g.newFile(0, &ledger.Transfer{Legs: []ledger.Leg{leg}})
	if leg.To != g.payee || !affordable(file) || g.random.IntN(3) == 0 {
		file.Body.Nonce = g.freeNonce()
		g.importFile(file)
		return
	}
	var page string
	g.withKey(func() { page = "/new?form=" + g.openForm() })
	form := g.form(client.FormatDecimal(leg.Amount, 2))
	form.Set("reference", leg.Reference)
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
		r := g.expect(g.submit(file), http.StatusOK, "bodyHash")
		if warned := strings.Contains(r.text, "an identical payment"); warned != g.isDuplicate(d) {
			g.Fatalf("rule 1: the clerk is warned of a duplicate: %t\n%s", warned, r.text)
		}
	})
}

func (g *team) approve(d *modelDraft) {
	key := g.keys[g.random.IntN(len(g.keys))]
	if d.withdrawn || g.complete(d) || d.file.SignedBy(key.Address()) {
		return
	}
	g.note("sign", d)
	g.checkReview(d)
	s := signature(d.file, key)
	if page := pathOf(d.file); g.press(page, page+"/sign", "signature=0x"+hex.EncodeToString(s[:])) != "" {
		d.file = signed(d.file, key)
		d.asked, d.rejected = g.complete(d) && !d.declined, false
	}
}

func (g *team) pressSend(d *modelDraft) {
	if d.withdrawn || !g.complete(d) || d.asked {
		return
	}
	g.note("send", d)
	g.checkReview(d)
	if page := pathOf(d.file); g.press(page, page+"/send", "") != "" {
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

// replace submits another file with a draft's nonce, which must succeed exactly if the nonce's drafts are withdrawn.
func (g *team) replace(d *modelDraft) {
	file := g.newFile(d.file.Body.Nonce, &ledger.Transfer{Legs: []ledger.Leg{g.invoice()}})
	if !slices.ContainsFunc(g.open(), func(o *modelDraft) bool { return o.file.Body.Nonce == file.Body.Nonce && !o.withdrawn }) {
		g.importFile(file)
		return
	}
	g.withKey(func() { g.expect(g.submit(file), http.StatusConflict, "withdraw it and submit this file again") })
}

// payCopy spends a draft's nonce outside the service, with a rebuilt copy if the account can afford one.
func (g *team) payCopy(d *modelDraft) {
	g.note("pay outside", d)
	file := g.newFile(d.file.Body.Nonce, d.file.Body.Op)
	if !g.applicable(file) {
		file.Body.Op = transfer(g.account, g.stranger, "1")
	}
	g.apply(file)
}

func (g *team) apply(file *txfile.File) {
	must(node.SubmitAndWait(g.Context(), must(signed(file, g.keys[:g.threshold]...).Raw(node.Network()))))
	g.applied(file)
}

func (g *team) applied(file *txfile.File) {
	if change, ok := file.Body.Op.(*ledger.SetKeys); ok {
		g.threshold = int(change.Threshold)
	}
	g.spent[file.Body.Nonce] = file
	for i := range g.drafts {
		if g.drafts[i].file.Body.Nonce == file.Body.Nonce {
			g.checkOutcome(&g.drafts[i])
		}
	}
}

// changeKeys switches between the thresholds 1 and 2, with a draft or outside the service.
func (g *team) changeKeys() {
	g.note("change keys", nil)
	if file := g.newFile(g.freeNonce(), g.setKeys(3-g.threshold)); g.random.IntN(2) == 0 {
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

// wait lets a day pass for the requests.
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

func (g *team) isDuplicate(d *modelDraft) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(g.spent)), func(paid *txfile.File) bool { return sameInvoice(d.file, paid) }) ||
		slices.ContainsFunc(g.open(), func(o *modelDraft) bool { return o.file.Body.Nonce != d.file.Body.Nonce && sameInvoice(d.file, o.file) })
}

// checkReview checks rule 1: each warning precedes the Sign or Send button exactly if it applies.
func (g *team) checkReview(d *modelDraft) {
	button := `id="sign"`
	if g.complete(d) {
		button = `id="send"`
	}
	above, _, found := strings.Cut(g.visit(pathOf(d.file)), button)
	if !found {
		g.Fatalf("rule 1: the page lacks %s:\n%s", button, above)
	}
	payment, isPayment := d.file.Body.Op.(*ledger.Transfer)
	want := map[string]bool{
		`id="duplicates"`: g.isDuplicate(d), `id="unlisted"`: isPayment && payment.Legs[0].To == g.stranger,
		"but has only": !affordable(d.file), "Not ordered": d.declined, "only a cancellation makes it unpayable": d.declined,
	}
	if change, ok := d.file.Body.Op.(*ledger.SetKeys); ok {
		for _, o := range g.open() {
			if o.file.Body.Nonce != d.file.Body.Nonce {
				want[`href="`+pathOf(o.file)+`"`] = !g.complete(o) && len(o.file.Signatures) >= int(change.Threshold)
			}
		}
	}
	for text, applies := range want {
		if strings.Contains(above, text) != applies {
			g.Fatalf("rule 1: %s applies: %t\n%s", text, applies, above)
		}
	}
}

// checkSending checks rule 2: the sender submits a draft exactly if someone has just asked for it.
// The sender also learns the outcome of a finished draft that a restore has reopened.
func (g *team) checkSending() {
	for i := range g.drafts {
		d := &g.drafts[i]
		id, before := d.file.Network.BodyHash(&d.file.Body), g.submissions.Load()
		d.asked = d.asked && g.complete(d) && g.spent[d.file.Body.Nonce] == nil
		err := g.service.advance(g.Context(), must(g.service.store.get(id)))
		switch sent := g.submissions.Load() > before; {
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

// checkOutcome checks rule 3: a page says what spent its draft's nonce, and never says Failed of a paid invoice.
func (g *team) checkOutcome(d *modelDraft) {
	spender := g.spent[d.file.Body.Nonce]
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
