package approvals

import (
	"bytes"
	"net/http"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestAccessLogNamesDraftsAndAccountsButNoPaymentDetails(t *testing.T) {
	var text bytes.Buffer
	f := newFixture(t)
	f.apiKey, f.template.KeysFile = apikey.NewSecret(), filepath.Join(t.TempDir(), "keys.toml")
	f.template.AccessLog = accesslog.New(accesslog.Options{Stream: &text})
	check(t, apikey.Add(t.Context(), f.template.KeysFile, apikey.Key{Name: "clerk", Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(f.apiKey)}))
	f.restart()
	form := f.form("98.76")
	form.Set("reference", "planted-reference")
	form.Set("memo", "planted memo")
	token := f.openForm()
	draft := f.expect(f.submitForm(token, form), http.StatusSeeOther, "").url
	f.expect(f.request("GET", draft, ""), http.StatusOK, "planted-reference")
	f.sign(draft, f.keys[0])
	f.request("GET", draft, "", "Authorization", "Bearer planted")
	f.request("POST", draft+"/send", "", "Origin", "https://planted.example")
	check(t, f.stop())
	f.template.AccessLog.Close()

	const clerk = `"server":"approvals","key":"clerk","client":"127.0.0.1",`
	about := `"about":["` + path.Base(draft) + `","` + strings.ToLower(f.account.String()) + `"],"result":"ok"`
	for _, want := range []string{
		clerk + `"method":"POST /new",` + about,
		clerk + `"method":"GET /drafts/{id}",` + about,
		clerk + `"method":"POST /drafts/{id}/sign",` + about,
		`"method":"GET /drafts/{id}","result":"keyUnknown"`,
		clerk + `"method":"POST /drafts/{id}/send","result":"crossOrigin"`,
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &text)
		}
	}
	for _, planted := range []string{"planted", "98.76", f.apiKey, token} {
		if strings.Contains(text.String(), planted) {
			t.Errorf("the log contains %s", planted)
		}
	}
}
