package api

import (
	"encoding/xml"
	"errors"
	"io"
)

// These types are the parts of camt.053.001.02 and .08 that a statement uses. The schemas fix the order of the fields.
type (
	camtHead struct {
		ID, Created string
		Period      camtPeriod
		Account     *camtAccount
		Balances    []camtBalance
		Summary     camtSummary
	}
	camtPeriod struct {
		First string `xml:"FrDtTm"`
		Last  string `xml:"ToDtTm"`
	}
	camtAccount struct {
		ID       string        `xml:"Id>Othr>Id"`
		Scheme   string        `xml:"Id>Othr>SchmeNm>Prtry"`
		Currency string        `xml:"Ccy,omitempty"`
		Name     string        `xml:"Nm,omitempty"`
		Servicer *camtServicer `xml:"Svcr"`
	}
	camtServicer struct {
		Name string `xml:"FinInstnId>Nm"`
		ID   string `xml:"FinInstnId>Othr>Id"`
	}
	camtBalance struct {
		Type   string     `xml:"Tp>CdOrPrtry>Cd"`
		Amount camtAmount `xml:"Amt"`
		Side   string     `xml:"CdtDbtInd"`
		Date   camtDate   `xml:"Dt"`
	}
	camtAmount struct {
		Currency string `xml:"Ccy,attr"`
		Value    string `xml:",chardata"`
	}
	camtDate struct { // one of the fields is set
		Day  string `xml:"Dt,omitempty"`
		Time string `xml:"DtTm,omitempty"`
	}
	camtSummary struct {
		All     camtTotal `xml:"TtlNtries"`
		Credits camtTotal `xml:"TtlCdtNtries"`
		Debits  camtTotal `xml:"TtlDbtNtries"`
	}
	camtTotal struct {
		Count int    `xml:"NbOfNtries"`
		Sum   string `xml:"Sum,omitempty"`
	}
	camtEntry struct {
		Reference         string      `xml:"NtryRef"`
		Amount            camtAmount  `xml:"Amt"`
		Side              string      `xml:"CdtDbtInd"`
		Status            camtStatus  `xml:"Sts"`
		Booked            camtDate    `xml:"BookgDt"`
		Value             camtDate    `xml:"ValDt"`
		ServicerReference string      `xml:"AcctSvcrRef"`
		Code              camtCode    `xml:"BkTxCd"`
		Details           camtDetails `xml:"NtryDtls>TxDtls"`
	}
	camtStatus struct {
		Text string `xml:",chardata"`    // version 02
		Code string `xml:"Cd,omitempty"` // version 08
	}
	camtCode struct {
		Domain    string `xml:"Domn>Cd"`
		Family    string `xml:"Domn>Fmly>Cd"`
		SubFamily string `xml:"Domn>Fmly>SubFmlyCd"`
		Type      string `xml:"Prtry>Cd"`
		Issuer    string `xml:"Prtry>Issr"`
	}
	camtDetails struct {
		ServicerReference string          `xml:"Refs>AcctSvcrRef"`
		EndToEndID        string          `xml:"Refs>EndToEndId"`
		PaymentID         string          `xml:"Refs>TxId"`
		Amount            *camtAmount     `xml:"Amt"`                 // version 08
		Side              string          `xml:"CdtDbtInd,omitempty"` // version 08
		Parties           camtParties     `xml:"RltdPties"`
		Remittance        *camtRemittance `xml:"RmtInf"`
		Information       string          `xml:"AddtlTxInf,omitempty"`
	}
	camtParties struct {
		Payer *camtAccount `xml:"DbtrAcct"`
		Payee *camtAccount `xml:"CdtrAcct"`
	}
	camtRemittance struct {
		Lines []string `xml:"Ustrd"`
	}
)

// camt.write streams the document.
func (c *camt) write(w io.Writer, h camtHead, lines statementLines) error {
	out := xml.NewEncoder(w)
	out.Indent("", " ")
	element := func(name string) xml.StartElement { return xml.StartElement{Name: xml.Name{Local: name}} }
	put := func(name string, v any) error { return out.EncodeElement(v, element(name)) }
	document := xml.StartElement{Name: xml.Name{Space: "urn:iso:std:iso:20022:tech:xsd:camt.053.001." + c.version, Local: "Document"}}
	message, header, statement := element("BkToCstmrStmt"), element("GrpHdr"), element("Stmt")

	_, err := io.WriteString(w, xml.Header)
	err = errors.Join(err, out.EncodeToken(document), out.EncodeToken(message),
		out.EncodeToken(header), put("MsgId", h.ID), put("CreDtTm", h.Created), out.EncodeToken(header.End()),
		out.EncodeToken(statement), put("Id", h.ID), put("CreDtTm", h.Created), put("FrToDt", h.Period),
		put("Acct", h.Account), put("Bal", h.Balances), put("TxsSummry", h.Summary))
	if err != nil {
		return err
	}
	for line, err := range lines {
		if err != nil {
			return err
		}
		if !line.Credit() && !line.Debit() {
			continue
		}
		entry, err := c.entry(line)
		if err != nil {
			return err
		}
		if err := put("Ntry", entry); err != nil {
			return err
		}
	}
	return errors.Join(out.EncodeToken(statement.End()), out.EncodeToken(message.End()), out.EncodeToken(document.End()), out.Close())
}
