package homes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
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

	// The remaining fields are empty before 0.9.0.

	KeyChange  string // added a key to the account; applied
	PaidUpload string
	OpenUpload string // of UploadFile, which pays 128 euros; unsigned
}

// Browser uses the pages of an approvals service.
type Browser struct{ Site, APIKey string }

// Visit gets a page, or posts the form if it is not nil. It follows redirects, and returns the final page.
func (b Browser) Visit(path string, form url.Values) (location *url.URL, page string, err error) {
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	return b.request(method, path, "application/x-www-form-urlencoded", strings.NewReader(form.Encode()))
}

// Upload opens a new upload form, and posts a file of Treasury's payments in euros. It returns the draft's page.
func (b Browser) Upload(file []byte) (draft string, err error) {
	opened, _, err := b.Visit("/upload", nil)
	if err != nil {
		return "", err
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", UploadFile)
	if err != nil {
		return "", err
	}
	_, err = part.Write(file)
	err = errors.Join(err, form.WriteField("payer", ledgertest.Address(Treasury).String()), form.WriteField("asset", "EUR"), form.Close())
	if err != nil {
		return "", err
	}
	location, _, err := b.request(http.MethodPost, opened.RequestURI(), form.FormDataContentType(), &body)
	if err != nil {
		return "", err
	}
	return location.Path, nil
}

func (b Browser) request(method, path, contentType string, content io.Reader) (location *url.URL, page string, err error) {
	request, err := http.NewRequest(method, b.Site+path, content)
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("content-type", contentType)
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

// File returns a draft's transaction file.
func (b Browser) File(draft string) (*txfile.File, error) {
	_, text, err := b.Visit(draft+"/file", nil)
	if err != nil {
		return nil, err
	}
	return txfile.Parse([]byte(text))
}

// Sign adds the signature of a ledgertest key to a draft.
func (b Browser) Sign(draft, signer string) error {
	file, err := b.File(draft)
	if err != nil {
		return err
	}
	signature := ledgertest.Key(signer).Sign(file.Network.TypedDataDigest(&file.Body))
	_, _, err = b.Visit(draft+"/sign", url.Values{"signature": {signature.String()}})
	return err
}
