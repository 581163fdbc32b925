package payfile

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/csvfile"
)

var update = flag.Bool("update", false, "rewrite the tables in docs/reference/payment-file-headers.md")

func TestDocumentedCSVHeadersAndValuesMatchTheCode(t *testing.T) {
	headers := "| Column | Synonyms that are read | Synonyms that are only checked |\n| --- | --- | --- |\n"
	for _, m := range meanings[:columnUnknown] {
		headers += fmt.Sprintf("| `%s` | %s | %s |\n", m.name, m.read, m.checked)
	}
	values := "| Meaning | Values |\n| --- | --- |\n"
	for _, row := range [][2]string{
		{"Payable", payableWords.list}, {"Paid", settledWords.list}, {"Paid, in `payment status` or `paid`", sentWords.list},
		{"Result of an earlier run, in lower case under `status`", resultWords.list},
		{"Partly paid", partlyWords.list},
		{"Cancelled or held", withheldWords.list},
		{"Payable, in `approval status` or `approved`", approvedWords.list},
		{"Credit note", creditWords.list}, {"Doubtful, in `type`", doubtfulTypes.list},
		{"Yes", yesWords.list}, {"No", noWords.list}, {"No, in `hold`, `is credit note` or `paid on`", emptyWords.list},
		{"Currency code that is also a word", wordCodes.list},
	} {
		values += fmt.Sprintf("| %s | %s |\n", row[0], row[1])
	}
	const path = "../../docs/reference/payment-file-headers.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range []string{headers, values} {
		head, _, _ := strings.Cut(table, "\n")
		pattern := regexp.MustCompile(regexp.QuoteMeta(head) + `\n(\|.*\n)*`)
		if *update {
			page = pattern.ReplaceAllLiteral(page, []byte(table))
			if err := os.WriteFile(path, page, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if string(pattern.Find(page)) != table {
			t.Errorf("the table %q is outdated: run this test with -update", head)
		}
	}
}

func TestCSVHeadersThatSupplyPaymentDataMatchAFixedChecksum(t *testing.T) {
	var all []string
	for _, c := range columns {
		all = append(append(all, c.Name), c.Synonyms...)
	}
	if got := digest(strings.Join(all, "")); got != "0f5d95802e27637f" {
		t.Errorf("the digest is %s: a new header must be checked, not read", got)
	}
}

func TestEachHeaderSynonymMapsToItsOwnColumnType(t *testing.T) {
	for i, m := range meanings[:columnUnknown] {
		for _, header := range append(split(m.checked), m.name) {
			if got := meaningByHeader[csvfile.Fold(header)]; got != i {
				t.Errorf("%q means %s, not %s", header, meanings[got].name, m.name)
			}
		}
	}
}

func TestInvoiceTextHeadersAreTheSameAsInEarlierReleases(t *testing.T) {
	// Release 0.4.0 used this pattern to recognise the headers of columns that contain invoice text.
	stored := regexp.MustCompile(`^((payment|invoice)?(description|memo|text|purpose|narrative|details)|remittance\w*|(invoice|bill)(no|number|id)?|` +
		`rechnung(snummer|snr)?|verwendungszweck|libelle|communication|concepto|causale|omschrijving)$`)
	r := &reader{Options: options(t)}
	for _, header := range slices.Concat(slices.Collect(maps.Keys(meaningByHeader)), regexp.MustCompile(`\w+`).FindAllString(stored.String(), -1)) {
		for _, form := range []string{"%s", "Payment %s", "invoice_%s", "Bill %s", "Rechnung%s", "Remittance %s", "%s (EUR)", "%s €", "%s (optional)"} {
			header := fmt.Sprintf(form, header)
			if meaning, _ := r.meaningOf(header); (meaning == columnInvoiceText) != stored.MatchString(csvfile.Fold(header)) {
				t.Errorf("%q means %q", header, meanings[meaning].name)
			}
		}
	}
}
