package store

import "testing"

func TestMemoSearchTokensIgnoreCaseAndUnicodeForm(t *testing.T) {
	for _, same := range [][]string{
		{"Caf\u00e9 7", "CAFE\u0301 7", "caf\u00e9, 7!"},
		{"H\u0331", "h\u0331", "\u1e96"}, // has no precomposed uppercase form
	} {
		for _, text := range same[1:] {
			if got, want := MemoWords(text), MemoWords(same[0]); got != want || got == "" {
				t.Errorf("%+q has the words %+q, and %+q %+q", text, got, same[0], want)
			}
		}
	}
}
