package main

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
)

func TestCommandsAreUniqueAndHaveADescription(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		names := map[string]bool{}
		for _, verb := range c.Commands() {
			if names[verb.Name()] || verb.Short == "" {
				t.Errorf("%s is there twice, or says nothing", verb.CommandPath())
			}
			names[verb.Name()] = true
			walk(verb)
		}
	}
	walk(newRoot())
}

// A private key or mnemonic that is passed as another argument by mistake never appears in the output.
func TestErrorsDoNotEchoMisplacedSecrets(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	digits := strings.Repeat("0b", 31) + "0c"
	mnemonic := "test test test test test test test test test test test junk"
	for _, line := range [][]string{
		{"key", "show", "0x" + digits},
		{"key", "show", digits},
		{"key", "import", "0x" + digits},
		{"key", "import", digits},
		{"key", "import", mnemonic},
		{"key", "show", mnemonic},
		{"bench", "--keystore=" + mnemonic},
		{"key", "list", digits},
		{"account", "show", digits, "--json"},
		{"account", "show", "0x" + digits[1:]},
		{"bench", "--keystore", "0x" + digits},
		{"transfer", "--valid-for", digits},
		{"block", "show", digits},
		{digits},
	} {
		var out, errs bytes.Buffer
		code := execute(t.Context(), line, &out, &errs)
		if code != exitUsage && code != exitConfig || strings.Contains(out.String()+errs.String(), "0b0b") ||
			strings.Contains(errs.String(), "junk") || !strings.Contains(errs.String(), "not repeated") {
			t.Errorf("%q: exit code %d, %s", line, code, &errs)
		}
	}
	if said := program.WithoutKeys("no account has "+crypto.Address{1}.String(), []string{crypto.Address{1}.String()}); strings.Contains(said, "repeated") {
		t.Error(said)
	}
}

// A flag is suggested only if it is similar to the mistyped one.
func TestMistypedFlagSuggestsASimilarFlag(t *testing.T) {
	for line, want := range map[string]string{
		"tx build --from x":           "",
		"transfer --ammount 1":        "did you mean --amount?",
		"transfer --form x":           "did you mean --from?",
		"transfer --passphrase x":     "did you mean --passphrase-file?",
		"transfer --pasphrase-fiel x": "did you mean --passphrase-file?",
		"transfer --colour x":         "",
	} {
		var out, errs bytes.Buffer
		code := execute(t.Context(), strings.Fields(line), &out, &errs)
		if code != exitUsage || !strings.Contains(errs.String(), want) || strings.Contains(errs.String(), "did you mean") != (want != "") {
			t.Errorf("%s: exit code %d, %s", line, code, &errs)
		}
	}
}

func TestCancelledCommandReportsThatItWasInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c := &cobra.Command{Use: "wait"}
	c.SetContext(ctx)
	wait := run(func(c *cobra.Command, _ []string) error {
		cancel()
		return fmt.Errorf("fetch a part: %w", c.Context().Err())
	})
	if f := asFailure(wait(c, nil)); f.code != exitFailed || f.Error() != "interrupted" {
		t.Errorf("exit code %d, %v", f.code, f)
	}
}
