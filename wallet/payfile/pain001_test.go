package payfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func transaction(id, amount, account string) string {
	return fmt.Sprintf(`<CdtTrfTxInf>
  <PmtId><InstrId>internal</InstrId><EndToEndId>%s</EndToEndId></PmtId>
  <Amt><InstdAmt Ccy="EUR">%s</InstdAmt></Amt>
  <Cdtr><Nm>Creditor</Nm></Cdtr><CdtrAcct><Id>%s</Id></CdtrAcct>
  <RmtInf><Ustrd>private</Ustrd></RmtInf>
</CdtTrfTxInf>
`, id, amount, account)
}

func batch(count int, sum, debtor, transactions string) string {
	return fmt.Sprintf(`<PmtInf><PmtInfId>B</PmtInfId><PmtMtd>TRF</PmtMtd><NbOfTxs>%d</NbOfTxs><CtrlSum>%s</CtrlSum>
<ReqdExctnDt>2026-03-10</ReqdExctnDt><DbtrAcct><Id><IBAN>%s</IBAN></Id></DbtrAcct>
%s</PmtInf>
`, count, sum, debtor, transactions)
}

func pain001(count int, sum, batches string) string {
	return fmt.Sprintf(`<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.03"><CstmrCdtTrfInitn>
<GrpHdr><MsgId>M</MsgId><NbOfTxs>%d</NbOfTxs><CtrlSum>%s</CtrlSum></GrpHdr>
%s</CstmrCdtTrfInitn></Document>
`, count, sum, batches)
}

const (
	aliceAccount = "<IBAN>" + aliceIBAN + "</IBAN>"
	bobAccount   = "<IBAN>" + bobIBAN + "</IBAN>"
	paysBoth     = "pays Alice 120050 EUR Zürich-1, Bob 25 EUR"
)

var version03 = pain001(2, "1200.75",
	batch(1, "1200.5", payerIBAN, transaction("Zürich-1", "1200.50", aliceAccount))+
		batch(1, "0.250", payerIBAN, transaction("NOTPROVIDED", "0.25", bobAccount)))

// edit replaces the first occurrence of each old string in version03. Its arguments are pairs of old and new strings.
func edit(t *testing.T, pairs ...string) string {
	t.Helper()
	text := version03
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("%q is not in the document", pair[0])
		}
		text = strings.Replace(text, pair[0], pair[1], 1)
	}
	return text
}

func TestPain001IsReadInDifferentVersionsAndEncodings(t *testing.T) {
	const namespace = "urn:iso:std:iso:20022:tech:xsd:pain.001.001.03"
	wide, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(edit(t, "UTF-8", "UTF-16"))
	o := options(t)
	for _, text := range []string{
		version03, wide, "\ufeff" + version03,
		strings.ReplaceAll(version03, "\n", ""),
		strings.ReplaceAll(version03, "  ", "\u00a0"),
		strings.NewReplacer("<?", "<?", "</", "</p:", "<", "<p:", "xmlns", "xmlns:p").Replace(version03),
		edit(t, "UTF-8", "ISO-8859-1", "ü", "\xfc"),
		edit(t, "UTF-8", "macintosh", "ü", "\x9f"),
		edit(t, "UTF-8", "utf-16"),
		"\ufeff" + edit(t, "UTF-8", "ISO-8859-1"),
		edit(t, "ü", "<!-- comment -->&#252;", "-1<", "<![CDATA[-1]]><"),
		edit(t, namespace, "http://www.six-interbank-clearing.com/de/pain.001.001.03.ch.02.xsd"),
		edit(t, namespace, "ISO:pain.001.001.03:APC:STUZZA:payments:004"),
		edit(t, "001.001.03", "001.003.03"),
		edit(t, "001.03", "001.09", "2026-03-10", "<Dt>2026-03-10-05:00</Dt>", ">2026-03-10<", "><DtTm>2026-03-10T11:00:00Z</DtTm><"),
		edit(t, "<CtrlSum>1200.75</CtrlSum>", "", "<NbOfTxs>1</NbOfTxs><CtrlSum>1200.5</CtrlSum>", "", "TRF", "TRA"),
		edit(t, bobAccount, "<Othr><Id>"+bob+"</Id></Othr>"),
		edit(t, bobAccount+"</Id>", "<IBAN>"+otherIBAN+"</IBAN></Id><Prxy><Id>"+bob+"</Id></Prxy>"),
		edit(t, "Creditor", "Alice", "Creditor", "Bob", bobAccount, "<Othr><Id>12345</Id></Othr>"),
		edit(t, "<IBAN>"+payerIBAN+"</IBAN>", "<Othr><Id>"+payer+"</Id></Othr>"),
	} {
		expect(t, text, o, paysBoth)
	}
}

func TestInvalidPain001FilesAreRejectedWithAReason(t *testing.T) {
	o := options(t)
	for want, text := range map[string]string{
		`the group header: NbOfTxs is "3", but the number of payments is 2`:  edit(t, "Txs>2", "Txs>3"),
		`the group header: CtrlSum is "1200.76", but the amounts add up to`:  edit(t, "1200.75", "1200.76"),
		`line 4: batch 1 ("B"): NbOfTxs is "2"`:                              edit(t, "Txs>1", "Txs>2"),
		`batch 2 ("B"): CtrlSum is "0.251", but the amounts add up to 0.250`: edit(t, "0.250", "0.251"),
		`line 6: payment 1 ("Zürich-1"): amount 1200.501 has more decimals`:  edit(t, "1200.50<", "1200.501<"),

		"no transaction count":             edit(t, "<NbOfTxs>2</NbOfTxs>", ""),
		"2026-03-11 is in the future":      edit(t, "2026-03-10", "2026-03-11"),
		"T11:00:01Z is in the future":      edit(t, "2026-03-10", "<DtTm>2026-03-10T11:00:01Z</DtTm>"),
		`"YYYY-MM-DD" is not a date`:       edit(t, "2026-03-10", "YYYY-MM-DD"),
		`payment method "CHK"`:             edit(t, "TRF", "CHK"),
		"a cheque":                         edit(t, "<Cdtr>", "<ChqInstr/><Cdtr>"),
		"needs a currency conversion":      edit(t, "<InstdAmt", "<EqvtAmt><Amt", "</InstdAmt>", "</Amt></EqvtAmt>"),
		`"1200,50" is not a number`:        edit(t, "1200.50<", "1200,50<"),
		"is negative":                      edit(t, "1200.50<", "-1200.50<"),
		"no currency":                      edit(t, ` Ccy="EUR"`, ""),
		"no asset JPY":                     edit(t, "EUR", "JPY"),
		"InstdAmt occurs more than once":   edit(t, "<Amt>", `<Amt><InstdAmt Ccy="EUR">1</InstdAmt>`),
		"is not in the address book":       edit(t, aliceIBAN, otherIBAN, "Creditor", "Alice"),
		"check digits":                     edit(t, "DE89", "DE88"),
		"different accounts":               edit(t, "Creditor", "Bob"),
		"neither an IBAN nor an address":   edit(t, bobAccount, "<Othr><Id>12345</Id></Othr>"),
		`but "1" in an earlier payment`:    edit(t, "Creditor", "Bob", "Creditor", "Bob", aliceAccount, other(1), bobAccount, other(2)),
		"but the limit is 35":              edit(t, "Zürich-1", strings.Repeat("x", 36)),
		"not the paying account":           edit(t, payerIBAN, bobIBAN, payerIBAN, bobIBAN),
		"a separate file for each paying":  edit(t, payerIBAN, otherIBAN),
		"contains no payments":             pain001(0, "0", ""),
		"error: the file has more than":    edit(t, "Txs>2", "Txs>100001"),
		"error: this is a direct debit":    edit(t, "pain.001.001.03", "pain.008.001.02"),
		"pain.001.001.02 is not supported": edit(t, "001.03", "001.02"),
		"error: this XML is not pain.001":  "<Document/>",
		"error: this is a workbook":        "<Workbook/>",
		"error: the XML is incomplete":     version03[:len(version03)-20],
		"line 7 is not well-formed":        edit(t, "Zürich-1", "A & B"),
		"both text and elements":           edit(t, "Zürich-1", "A<b/>C"),
		"document type declaration":        edit(t, "<Document", `<!DOCTYPE d [<!ENTITY e "x">]><Document`),
		"export the file as UTF-8":         edit(t, "UTF-8", "EBCDIC"),
		"invalid UTF-8":                    edit(t, "ü", "\xfc"),
		"without a byte-order mark":        strings.Join(strings.Split(edit(t, "ü", "u"), ""), "\x00") + "\x00",
		"a second document":                version03 + version03,
		"too deeply nested":                edit(t, "private", strings.Repeat("<a>", 100)),
		"too long":                         edit(t, "private", strings.Repeat("a", maxTextBytes+1)),
	} {
		expect(t, text, o, want)
	}
}

func other(number int) string { return fmt.Sprintf("<Othr><Id>%d</Id></Othr>", number) }

func TestPain001CurrencyMustNotContradictTheAssetFlag(t *testing.T) {
	o := options(t)
	for _, c := range []struct{ currency, flag, want string }{
		{"EUR", "EURC", strings.ReplaceAll(paysBoth, "EUR", "EURC")},
		{"CHF", "CASH", strings.ReplaceAll(paysBoth, "EUR", "CASH")},
		{"EUR", "USD", "--asset is USD, but the file names a different asset"},
		{"CHF", "USD", "the amount is in CHF"},
	} {
		o.Assets = strings.Fields(c.flag)
		expect(t, strings.ReplaceAll(version03, "EUR", c.currency), o, c.want)
	}
}

func TestPain001ReportsUnknownDebtorAndUnsentRemittanceText(t *testing.T) {
	f, err := readText(edit(t, payerIBAN, otherIBAN, payerIBAN, otherIBAN, "Creditor", "Alice", aliceAccount, other(1)),
		options(t))
	if want := []string{
		`The file's debtor account "` + otherIBAN + `" is not in the address book. The payments are made from ` + payer + ".",
		"Payees without an IBAN or address are identified by name alone (1 in this file).",
		"Remittance information is not sent (2 of 2 payments have it). The reference is the EndToEndId.",
	}; err != nil || !slices.Equal(f.Notes, want) || f.Problems != nil {
		t.Errorf("got %+v, %v", f, err)
	}
}

func TestPaymentsInASingleLineXMLFileAreNumberedByPosition(t *testing.T) {
	payments := transaction("A", "1", aliceAccount) + transaction("B", "1", "") + transaction("C", "1", bobAccount)
	f, err := readText(strings.ReplaceAll(pain001(3, "3", batch(3, "3", payerIBAN, payments)), "\n", ""), options(t))
	if err != nil || len(f.Rows) != 2 || f.Rows[0].Line != 1 || f.Rows[1].Line != 3 {
		t.Errorf("%+v, %v", f, err)
	}
}

func TestHugeXMLTokenIsRejectedWithoutBeingReadInFull(t *testing.T) {
	huge := strings.Repeat("x", 4*maxTokenBytes)
	for _, token := range []string{huge, "<!--" + huge + "-->", `<a b="` + huge + `"/>`, "<" + huge + "/>"} {
		r, _ := newReader(options(t))
		input := strings.NewReader(edit(t, "private", token))
		if _, err := r.read(input); err == nil || !strings.Contains(err.Error(), "too long") || input.Len() < 2*maxTokenBytes {
			t.Errorf("%.10s: %v, with %d bytes unread", token, err, input.Len())
		}
	}
}
