package main

import (
	"os/exec"
	"testing"

	"github.com/tallystick/tallystick/cmd/internal/program"
)

// A path in a hint is quoted so that a shell reads it literally.
func TestShellArgumentsWithSpecialCharactersAreQuoted(t *testing.T) {
	for text, want := range map[string]string{
		"/srv/tally-1/config.toml": "/srv/tally-1/config.toml", "Bänk": "Bänk",
		"Bank A": "'Bank A'", "it's": `'it'\''s'`, "": "''", "~/x": "'~/x'", "$HOME": "'$HOME'", "a;b": "'a;b'", "`id`": "'`id`'", "a\nb": "'a\nb'",
	} {
		word := program.ShellWord(text)
		if word != want {
			t.Errorf("%q is %s, want %s", text, word, want)
		}
		if out, err := exec.Command("sh", "-c", "printf %s "+word).Output(); err != nil || string(out) != text {
			t.Errorf("a shell reads %s as %q (%v), and not as %q", word, out, err, text)
		}
	}
}
