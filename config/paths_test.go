package config

import (
	"os"
	"strings"
	"testing"
)

// A new setting whose value is a path fails this test until CheckPaths or unsafePaths checks it.
func TestEveryPathSettingRejectsURLs(t *testing.T) {
	const url = "sftp://bank:geheim@host/x"
	home := t.TempDir()
	for i := range new(Config).settings() {
		c := Default()
		c.Explorer.Listen = "127.0.0.1:0"
		s := c.settings()[i]
		isText := s.name == "moniker" || s.name == "explorer.operator_name"
		if isText || !s.parse(url) || s.check() != nil {
			continue
		}
		var problems string
		if err := c.CheckPaths(home); err != nil {
			problems = err.Error()
		}
		for _, u := range c.UnsafeSettings(home) {
			problems += u.Error()
		}
		if !strings.HasPrefix(problems, s.name+" ") || strings.Contains(problems, "geheim") || s.show == nil || strings.Contains(s.show(), "geheim") {
			t.Errorf("%s accepts a URL, or shows its password: %s", s.name, problems)
		}
	}
}

func TestExistingPathsStayInUse(t *testing.T) {
	c, home := Default(), t.TempDir()
	c.RPC.KeysFile, c.Storage.Archive = "nas:/keys.toml", "~/archive"
	for _, path := range []string{c.RPC.KeysFile, c.Storage.Archive} {
		if err := os.MkdirAll(In(home, path), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err, unsafe := c.CheckPaths(home), c.UnsafeSettings(home); err != nil || len(unsafe) > 0 {
		t.Error(err, unsafe)
	}
}

func TestArchiveOnAnotherHostIsUnsafeButValid(t *testing.T) {
	for path, want := range map[string]int{
		"nas:archive": 1, "s3:bucket/tally": 1, "192.0.2.1:archive": 1,
		"./nas:archive": 0, `C:\archive`: 0, "archive-2026-01-02T14:00:00Z": 0, "old/nas:archive": 0,
	} {
		c, home := Default(), t.TempDir()
		c.Storage.Archive = path
		if unsafe, err := c.UnsafeSettings(home), c.CheckPaths(home); len(unsafe) != want || err != nil {
			t.Errorf("%s: %v, %v", path, unsafe, err)
		}
	}
}
