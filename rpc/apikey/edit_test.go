package apikey

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gofrs/flock"
)

func writeKeys(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "keys.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRevokePreservesOtherKeysAndComments(t *testing.T) {
	a := customer(0).Entry()
	b := customer(1).Entry()
	c := customer(2).Entry()
	crlf := func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }
	spread := strings.NewReplacer("[[key]]", `  [[ "key" ]] # trailing`, `["0x`, "[\n# [[key]]\n\"0x", "sha256", "# inside\nsha256").Replace(b)
	for name, test := range map[string]struct{ before, after string }{
		"first":           {b + "\n" + c, c},
		"middle":          {a + "\n" + b + "\n" + c, a + "\n" + c},
		"last":            {a + strings.TrimSpace(b), a},
		"only":            {b, ""},
		"comments":        {"# top\n\n" + a + "\n# b\n" + b + "\n# c\n" + c, "# top\n\n" + a + "\n# b\n\n# c\n" + c},
		"unusual layout":  {a + spread + c, a + "# inside\n" + c},
		"Windows editors": {"\ufeff" + crlf(a+"\n"+b+"\n"+c), crlf(a + "\n" + c)},
	} {
		path := writeKeys(t, test.before)
		if key, err := Revoke(t.Context(), path, "customer-1"); err != nil || !key.Equal(customer(1)) {
			t.Errorf("%s: %+v, %v", name, key, err)
		}
		if got := readText(t, path); got != test.after {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, test.after)
		}
	}
}

func TestFailedRevocationChangesNothing(t *testing.T) {
	for want, text := range map[string]string{
		"no key has this name": customer(0).Entry(),
		"line 7":               customer(1).Entry() + "nonsense\n",
		"with an editor":       "key = [{name = 'customer-1', scopes = ['read'], sha256 = '" + hashA + "'}]",
	} {
		path := writeKeys(t, text)
		if _, err := Revoke(t.Context(), path, "customer-1"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
		if readText(t, path) != text {
			t.Errorf("%s: the file changed", want)
		}
	}
}

func TestRevokePreservesSymlinkAndFileMode(t *testing.T) {
	path, link := writeKeys(t, customers(1)), filepath.Join(t.TempDir(), "link.toml")
	if err := errors.Join(os.Chmod(path, 0o660), os.Symlink(path, link)); err != nil {
		t.Fatal(err)
	}
	if _, err := Revoke(t.Context(), link, "customer-0"); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o660 || info.Size() != 0 {
		t.Errorf("the link's target: %+v, %v", info, err)
	}
}

func TestConcurrentEditsOfTheAPIKeyFileAreAllSaved(t *testing.T) {
	const n = 10
	path := writeKeys(t, customers(n))
	var editors sync.WaitGroup
	for i := range n {
		editors.Go(func() {
			if _, err := Revoke(t.Context(), path, customer(i).Name); err != nil {
				t.Error(err)
			}
		})
		editors.Go(func() {
			if err := Add(t.Context(), path, customer(n+i)); err != nil {
				t.Error(err)
			}
		})
	}
	editors.Wait()
	keys, err := Parse([]byte(readText(t, path)))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 2 * n {
		if present := slices.ContainsFunc(keys, customer(i).Equal); present != (i >= n) {
			t.Errorf("customer %d is present: %v", i, present)
		}
	}
}

func TestAddStopsWaitingForFileLockWhenCancelled(t *testing.T) {
	path := writeKeys(t, "")
	lock := flock.New(path)
	if err := lock.Lock(); err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Add(ctx, path, customer(0)); !errors.Is(err, context.Canceled) || readText(t, path) != "" {
		t.Errorf("got %v", err)
	}
}
