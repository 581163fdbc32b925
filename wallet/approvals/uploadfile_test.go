package approvals

import (
	"net/http"
	"net/url"
	"testing"
	"time"
)

func TestUploadInACurrencyIsPaidFromTheChosenDeposit(t *testing.T) {
	f := newFixture(t)
	file := func(reference string) string {
		return "to,amount,currency,reference\n" + f.account.String() + ",1.00,USD," + reference + "\n"
	}
	f.expect(f.words(f.uploaded(file("A-1"), "asset=")), http.StatusOK, "pays 1.00 USD")

	f.openBank("UPBANK")
	f.expect(f.upload(file("A-2"), "asset="), http.StatusUnprocessableEntity, "the payer has a deposit in UPBANK: fill in “Asset”")
	f.expect(f.words(f.uploaded(file("A-2"), "asset=UPBANK&totals=USD%3D1")), http.StatusOK, "pays 1.00 UPBANK")
	f.expect(f.words(f.uploaded(file("A-3"), "asset=&others=upbank+UPBANK")), http.StatusOK, "pays 1.00 UPBANK")
	f.expect(f.words(f.uploaded(file("A-4"), "asset=USD")), http.StatusOK, "pays 1.00 USD")
	f.expect(f.upload(file("A-5"), "asset=USD&others=UPBANK"), http.StatusUnprocessableEntity, "has both USD and UPBANK")
}

func TestUploadWithAPaymentAboveTheHeaderNeedsItsTotal(t *testing.T) {
	f := newFixture(t)
	file := "Beta,6.00,A-1,\n" + f.csv("1.00,A-2,")
	f.expect(f.upload(file, ""), http.StatusUnprocessableEntity, "this row is above the header")
	f.expect(f.upload(file, "totals=7"), http.StatusUnprocessableEntity, "the rows add up to 1")
	f.uploaded(file, "totals=1")
}

func TestUploadReadsDatesInTheClerksTimeZone(t *testing.T) {
	const east, west = "Pacific/Kiritimati", "Etc/GMT+12" // 26 hours apart
	f := newFixture(t)
	file := "to,amount,execution date\n" + f.payee.String() + ",1.00," + time.Now().In(must(time.LoadLocation(east))).Format(time.DateTime) + "\n"
	f.expect(f.upload(file, "zone="+url.QueryEscape(west)), http.StatusUnprocessableEntity, "in the time zone "+west)
	f.uploaded(file, "zone="+east)

	for _, zone := range []string{"", "Etc/Unknown"} { // the service's zone applies
		f.expect(f.upload("to,amount,execution date\n"+f.payee.String()+",1.00,2999-01-01\n", "zone="+zone), http.StatusUnprocessableEntity,
			"upload the file on that date (it is now ")
	}
}
