package api

import (
	"context"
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
		Information string // follows the entries; empty unless amounts are rounded
	}
	camtPeriod struct {
		First string `xml:"FrDtTm"`
		Last  string `xml:"ToDtTm"`
	}
	camtAccount struct {
		IBAN     string         `xml:"Id>IBAN,omitempty"`
		Other    *camtAccountID `xml:"Id>Othr"` // if there is no IBAN
		Currency string         `xml:"Ccy,omitempty"`
		Name     string         `xml:"Nm,omitempty"`
		Owner    *camtParty     `xml:"Ownr"`
		Servicer *camtServicer  `xml:"Svcr"`
	}
	camtAccountID struct {
		ID     string `xml:"Id"`
		Scheme string `xml:"SchmeNm>Prtry"`
	}
	camtParty struct {
		Name  string     `xml:"Nm,omitempty"`
		Party *camtParty `xml:"Pty"` // contains the name of a payer or payee in version 08
	}
	camtServicer struct {
		Name string `xml:"FinInstnId>Nm"`
		ID   string `xml:"FinInstnId>Othr>Id"`
	}
	camtBalance struct {
		Type   string     `xml:"Tp>CdOrPrtry>Cd"`
		Amount camtAmount `xml:"Amt"`
		Side   string     `xml:"CdtDbtInd"`
		Day    string     `xml:"Dt>Dt"`
	}
	camtAmount struct {
		Currency string `xml:"Ccy,attr"`
		Value    string `xml:",chardata"`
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
		Booked            string      `xml:"BookgDt>Dt"`
		Value             string      `xml:"ValDt>Dt"`
		ServicerReference string      `xml:"AcctSvcrRef"`
		Code              camtCode    `xml:"BkTxCd"`
		Details           camtDetails `xml:"NtryDtls>TxDtls"`
		Information       string      `xml:"AddtlNtryInf"`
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
		UniqueType        string          `xml:"Refs>Prtry>Tp"` // the type that AqBanking reads as an entry's unique ID
		UniqueID          string          `xml:"Refs>Prtry>Ref"`
		Amount            *camtAmount     `xml:"Amt"`                 // version 08
		Side              string          `xml:"CdtDbtInd,omitempty"` // version 08
		Instructed        camtAmount      `xml:"AmtDtls>InstdAmt>Amt"`
		Transferred       camtAmount      `xml:"AmtDtls>TxAmt>Amt"`
		Parties           *camtParties    `xml:"RltdPties"` // nil for an adjustment
		Remittance        *camtRemittance `xml:"RmtInf"`
		Time              string          `xml:"RltdDts>AccptncDtTm"`
		Information       string          `xml:"AddtlTxInf,omitempty"`
	}
	camtParties struct {
		Payer         camtParty    `xml:"Dbtr"`
		PayerAccount  *camtAccount `xml:"DbtrAcct"`
		UltimatePayer *camtParty   `xml:"UltmtDbtr"`
		Payee         camtParty    `xml:"Cdtr"`
		PayeeAccount  *camtAccount `xml:"CdtrAcct"`
		UltimatePayee *camtParty   `xml:"UltmtCdtr"`
	}
	camtRemittance struct {
		Lines []string `xml:"Ustrd"`
	}
)

// camt.write streams the document.
func (c *camt) write(ctx context.Context, w io.Writer, h camtHead, lines statementLines) error {
	out := xml.NewEncoder(w)
	out.Indent("", " ")
	element := func(name string) xml.StartElement { return xml.StartElement{Name: xml.Name{Local: name}} }
	put := func(name string, v any) error { return out.EncodeElement(v, element(name)) }
	document := xml.StartElement{Name: xml.Name{Space: "urn:iso:std:iso:20022:tech:xsd:camt.053.001." + c.version, Local: "Document"}}
	message := element("BkToCstmrStmt")
	header := element("GrpHdr")
	statement := element("Stmt")

	_, err := io.WriteString(w, xml.Header)
	err = errors.Join(err, out.EncodeToken(document), out.EncodeToken(message),
		out.EncodeToken(header), put("MsgId", h.ID), put("CreDtTm", h.Created), out.EncodeToken(header.End()),
		out.EncodeToken(statement), put("Id", h.ID), put("CreDtTm", h.Created), put("FrToDt", h.Period),
		put("Acct", h.Account), put("Bal", h.Balances), put("TxsSummry", h.Summary))
	if err != nil {
		return err
	}
	for b, err := range c.bookings(lines) {
		if err != nil {
			return err
		}
		if b.adjustment > 0 && !c.rounded {
			continue
		}
		if err := put("Ntry", c.entry(ctx, b)); err != nil {
			return err
		}
	}
	if h.Information != "" {
		if err := put("AddtlStmtInf", h.Information); err != nil {
			return err
		}
	}
	return errors.Join(out.EncodeToken(statement.End()), out.EncodeToken(message.End()), out.EncodeToken(document.End()), out.Close())
}
