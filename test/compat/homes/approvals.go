package homes

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// Treasury is the ledgertest name of the approvals service's account. Two of "alice", "carol" and "erin" must sign for it.
const Treasury = "carol"

// Drafts describes the contents of the Approvals directory. Each string is the path of a draft's page.
type Drafts struct {
	Paid         string
	Cancelled    string
	Cancellation string     // of Cancelled; applied
	TooLate      string     // a cancellation of a draft that was paid first; empty before 0.6.0
	Sent         string     // fully signed, but it never reached the node
	Withdrawn    string     // like Sent, and then withdrawn
	HalfSigned   string     // by "alice"
	PaidForm     url.Values // the form that created Paid
	Reserved     uint64     // a reserved nonce, above those of the drafts
}

// Browser uses the pages of an approvals service.
type Browser struct{ Site, APIKey string }

// Visit gets a page, or posts the form if it is not nil. It follows redirects, and returns the final page.
func (b Browser) Visit(path string, form url.Values) (location *url.URL, page string, err error) {
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	request, err := http.NewRequest(method, b.Site+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("content-type", "application/x-www-form-urlencoded")
	request.Header.Set("authorization", "Bearer "+b.APIKey)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s\n%s", method, path, response.Status, body)
	}
	return response.Request.URL, string(body), err
}

// Sign adds the signature of a ledgertest key to a draft.
func (b Browser) Sign(draft, signer string) error {
	_, text, err := b.Visit(draft+"/file", nil)
	if err != nil {
		return err
	}
	file, err := txfile.Parse([]byte(text))
	if err != nil {
		return err
	}
	signature := ledgertest.Key(signer).Sign(file.Network.TypedDataDigest(&file.Body))
	_, _, err = b.Visit(draft+"/sign", url.Values{"signature": {signature.String()}})
	return err
}
