package webhook

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"unicode"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/localpath"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/internal/tomlfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Limits on the webhooks file and its secrets.
const (
	maxFileBytes   = 64 << 10
	maxHooks       = 32
	minSecretBytes = 16
	maxSecretBytes = 4096
)

// Hook is the configuration of one webhook.
type Hook struct {
	// Name is unique and has 1 to 32 characters from a-z, 0-9 and -. It also names the cursor file.
	Name string
	// URL is the receiver's http or https endpoint.
	URL string
	// Secret is the HMAC key that signs deliveries.
	Secret []byte
	// Warning is a message for the operator about the secret, or "".
	Warning string
	// If Blocks is true, the webhook sends a notice for every block. Otherwise, the webhook sends the
	// receipts and block events that match Filter.
	Blocks bool
	Filter feed.Filter
	// From is the first block to send if there is no cursor yet. A webhook with neither does not start.
	From *ledger.Height
}

// hookTable is a [[webhook]] table of the file.
type hookTable struct {
	Name       string  `toml:"name"`
	URL        string  `toml:"url"`
	SecretFile string  `toml:"secret_file"`
	Kind       string  `toml:"kind"`
	Account    *string `toml:"account"`
	Asset      *string `toml:"asset"`
	Member     *string `toml:"member"`
	Reference  *string `toml:"reference"`
	From       *int64  `toml:"from"`
}

var validName = regexp.MustCompile(`^[a-z0-9-]{1,32}$`)

// Load strictly parses a file of [[webhook]] tables and reads their secrets. Relative secret paths start
// at the file's directory. The error lists each invalid webhook on a separate line.
func Load(path string) ([]Hook, error) {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("webhooks: %w", err)
	}
	hooks, err := parse(text, filepath.Dir(path))
	if err != nil {
		return nil, fmt.Errorf("webhooks file %s:\n%w", path, err)
	}
	return hooks, nil
}

// parse decodes the tables, and resolves secret paths relative to dir.
func parse(text []byte, dir string) ([]Hook, error) {
	var tables struct {
		Webhook []hookTable `toml:"webhook"`
	}
	if err := tomlfile.ReadStrictly(text, &tables, "[[webhook]] with name, url, secret_file, kind, account, asset, member, reference and from"); err != nil {
		return nil, err
	}
	if len(tables.Webhook) > maxHooks {
		return nil, fmt.Errorf("%d webhooks are defined, but at most %d are allowed", len(tables.Webhook), maxHooks)
	}
	var hooks []Hook
	var problems []error
	seen := map[string]bool{}
	for i, t := range tables.Webhook {
		h, err := t.hook(dir)
		if err == nil && seen[t.Name] {
			err = errors.New("another webhook has the same name")
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("webhook %d (%q): %w", i+1, t.Name, err))
		}
		seen[t.Name] = true
		hooks = append(hooks, h)
	}
	return hooks, errors.Join(problems...)
}

// hook validates a table and reads its secret.
func (t *hookTable) hook(dir string) (h Hook, err error) {
	h.Name, h.URL = t.Name, t.URL
	if !validName.MatchString(t.Name) {
		return h, errors.New("name: want 1 to 32 characters from a-z, 0-9 and -")
	}
	// The error does not quote the URL, because any part of it may contain a secret.
	if u, err := url.Parse(t.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.Fragment != "" {
		return h, errors.New("url: want http:// or https:// with a host, and without credentials or a fragment")
	}
	if t.SecretFile == "" {
		return h, errors.New("secret_file is required; set it to the path of a file that contains the signing secret")
	}
	if err := localpath.CheckUnlessExists(dir, t.SecretFile); err != nil {
		return h, fmt.Errorf("secret_file %w", err)
	}
	path := config.In(dir, t.SecretFile)
	stored, err := textfile.Read(path, maxSecretBytes)
	if err != nil {
		return h, fmt.Errorf("secret_file: %w", err)
	}
	stored = bytes.TrimRight(stored, "\r\n")
	h.Secret = normalizeSecret(stored)
	if 3*bytes.Count(h.Secret, []byte{0}) > len(h.Secret) { // far more than a random secret has
		return h, fmt.Errorf("secret_file %s has many zero bytes, so %s", path, textfile.ZeroBytesCause)
	}
	if len(stored) < minSecretBytes || len(h.Secret) == 0 {
		return h, fmt.Errorf("secret_file %s has %d bytes: want at least %d; "+
			"generate a secret with `openssl rand -hex 32`",
			path, len(h.Secret), minSecretBytes)
	}
	if !bytes.Equal(stored, h.Secret) {
		h.Warning = fmt.Sprintf("the secret in %s was converted to UTF-8 and stripped of surrounding spaces and any byte-order mark: "+
			"a receiver that reads the same file must do the same", path)
	}
	err = t.parseSelection(&h)
	return h, err
}

// normalizeSecret converts a text secret to UTF-8, and strips surrounding spaces and any byte-order mark. The
// result is the text that an operator sees in an editor and copies to the receiver. A binary secret is
// returned unchanged.
func normalizeSecret(stored []byte) []byte {
	if text, err := textfile.Secret(stored); err == nil && !bytes.ContainsFunc(text, unicode.IsControl) {
		return text
	}
	return stored
}

// parseSelection sets the hook's kind, filter and starting height.
func (t *hookTable) parseSelection(h *Hook) error {
	for _, c := range []struct {
		name string
		text *string
		to   **crypto.Address
	}{{"account", t.Account, &h.Filter.Account}, {"asset", t.Asset, &h.Filter.Asset}, {"member", t.Member, &h.Filter.Member}} {
		if c.text == nil {
			continue
		}
		a, err := pasted.Address(*c.text)
		if err != nil {
			return fmt.Errorf("%s = %q: %w", c.name, *c.text, err)
		}
		*c.to = &a
	}
	if r := t.Reference; r != nil && !wire.PossibleReference(*r) {
		return fmt.Errorf("reference has %d bytes: want 1 to %d", len(*r), ledger.MaxReferenceBytes)
	}
	h.Filter.Reference = t.Reference
	switch t.Kind {
	case "", "receipts":
	case "newBlocks":
		if h.Filter != (feed.Filter{}) {
			return errors.New("kind = \"newBlocks\" cannot be combined with account, asset, member or reference")
		}
		h.Blocks = true
	default:
		return fmt.Errorf("kind = %q: want \"receipts\" or \"newBlocks\"", t.Kind)
	}
	if t.From != nil {
		if *t.From < 0 || uint64(*t.From) > ledger.MaxJSONInteger {
			return fmt.Errorf("from = %d: want a block height", *t.From)
		}
		h.From = new(ledger.Height(*t.From))
	}
	return nil
}
