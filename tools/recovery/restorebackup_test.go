package recovery

import (
	"errors"
	"os"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestRestoreRemovesTheLastSignStateOnlyIfItsHeightIsZero(t *testing.T) {
	t.Parallel()
	home := nodehome.Dir(t.TempDir())
	noErrors(t, os.Mkdir(home.DataDir(), 0o700))
	for text, keep := range map[string]bool{`{"height":"0"}`: false, `{"height":"7"}`: true, "\ufeff" + `{"height":"7"}`: true, `{"height":"7`: true} {
		noErrors(t, os.WriteFile(home.ValidatorStateFile(), []byte(text), 0o600), removeZeroSignState(home))
		if _, err := os.Stat(home.ValidatorStateFile()); (err == nil) != keep {
			t.Errorf("%q: kept is %t", text, err == nil)
		}
	}
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
