package approvals

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestListFindsDraftsAndPutsThoseThatAwaitTheKeyFirst(t *testing.T) {
	f := newFixture(t)
	oldest := f.uploaded(f.csv("1200.50,Inv-7,", "3.25,Inv-8,"), "")
	for cents := range draftsPerPage {
		f.sign(f.create(fmt.Sprintf("0.%02d", cents+1)), f.keys[0])
	}
	f.lacks(f.expect(f.request("GET", "/", ""), http.StatusOK, "Page 1 of 2"), oldest, "Previous")
	f.lacks(f.expect(f.request("GET", "/?page=99", ""), http.StatusOK, oldest), "Next")
	mine := f.expect(f.request("GET", "/", "", "Cookie", "signer="+f.keys[0].Address().String()), http.StatusOK, "The first draft awaits")
	if _, first, _ := strings.Cut(mine.text, `<h2><a href="`); !strings.HasPrefix(first, oldest) {
		t.Errorf("the draft that awaits the key is not the first:\n%s", mine.text)
	}
	for query, want := range map[string]int{
		"inv-8": 1, "$1,200.5": 1, "1203.75 USD": 1, "3.25": 1, "bills": 1, "0.07": 1, "3.26": 0, `"><b>`: 0,
		"payee": draftsPerPage, f.payee.String(): draftsPerPage,
	} {
		page := f.request("GET", "/?q="+url.QueryEscape(query), "").raw
		if got := strings.Count(page, "<article"); got != want || strings.Contains(page, "<b>") {
			t.Errorf("%q finds %d drafts, want %d:\n%s", query, got, want, page)
		}
	}
}
