//go:build long

package web

import (
	"html"
	"net/http"
	"regexp"
	"testing"
)

func TestPagesRejectAFilterThatTheyWouldIgnoreOrMisread(t *testing.T) {
	b := newBank(t)
	statement := "/accounts/" + addressOf("alice") + "/statement?asset=EUR"
	for path, says := range map[string]string{
		"/payments?reference=50%":                          "%25",
		"/payments?reference=SALARY&reference=SELF":        "is repeated",
		"/payments?minDecimal=5":                           "is unknown",
		"/holds?asset=EUR":                                 "is unknown",
		"/blocks?limit=1000":                               "is unknown",
		"/search?q=R&D":                                    "%26",
		"/transactions?status=refused":                     "is unknown",
		"/transactions?from=20251020":                      "with hyphens",
		"/blocks?from=2025-10-20&to=2025-10-01":            "ends before it begins",
		"/assets/EUR/holders?at=2025-10-01&day=2025-10-20": "only one record date",
		statement + "&firstDay=2025-10-01":                 "is unknown",
		statement + "&to=1760918400000":                    "milliseconds",
		statement + "&complete=true":                       "must be one of 1",
	} {
		expect(t, b.pages, path, http.StatusBadRequest, says)
	}
	expect(t, b.pages, "/payments?payee=&reference=SALARY&utm_source=mail&fbclid=1", http.StatusOK, "SALARY", "!OCTOBER-FIRST")
	expect(t, b.pages, "/payments/P7-1-0?from=newsletter", http.StatusOK, "SALARY")

	redirect := get(asCustomer(b.pages, "bob"), "/transactions?reference=SALARY&from=2025-11-01").Header().Get("Location")
	if redirect != "/payments?from=2025-11-01&reference=SALARY" {
		t.Errorf("a customer is sent to %s", redirect)
	}
}

// The first and last dates have Unix times that a parameter cannot express as a number.
func TestExportLinksWorkForAnyDates(t *testing.T) {
	b, link := newBank(t), regexp.MustCompile(`href="(/api/v1/[^"]+\.csv[^"]*)"`)
	for _, path := range []string{"/payments?", "/accounts/" + addressOf("alice") + "/statement?asset=EUR&"} {
		page := expect(t, b.pages, path+"from=1970-01-02&to=9999-12-31&timeZone=America/New_York", http.StatusOK, ".csv")
		expect(t, b.pages, html.UnescapeString(link.FindStringSubmatch(page)[1]), http.StatusOK, "SALARY")
	}
}
