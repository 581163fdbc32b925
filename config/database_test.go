package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConnectionStringsAreNeitherFilesNorRepeated(t *testing.T) {
	home := t.TempDir()
	for _, value := range []string{
		"host=db user=tally password=geheim", "host=/run/postgresql password=geheim", "Host=db;Password=geheim",
		"jdbc:postgresql://db/x?password=geheim", `"postgres://tally:geheim@db/x"`, " postgres://tally:geheim@db/x",
		"POSTGRES://tally:geheim@db/x", "postgres:/tally:geheim@db/x", "tally:geheim@db/x", "mysql://root:geheim@db",
		"postgres://tally:a@geheim@db/x", "postgres://tally:1/geheim@db/x", "postgres://tally:a@geheim/b@db/x",
		"postgres://tally:a@geheim?b=c@db/x", "postgres://tally:a@geheim/b?c@db/x?d=e",
		"postgres://db?password=a@geheim", "postgres://db/x&password=geheim", "postgres://db/x?password=a&geheim",
		"postgres://u:p@db/x password=geheim", "postgres://db/x?sslmode=require password = geheim",
	} {
		if err := CheckDatabase(home, value); err == nil || strings.Contains(err.Error(), "geheim") {
			t.Errorf("%s: %v", value, err)
		}
		path := filepath.Join(home, "config.toml")
		if err := os.WriteFile(path, []byte("[explorer]\ndatabase = "+tomlString(value)), 0o600); err != nil {
			t.Fatal(err)
		}
		shown, err := Show(path)
		if err != nil {
			t.Errorf("%s would stop the node: %v", value, err)
		}
		for _, s := range shown {
			if strings.Contains(s.Value, "geheim") {
				t.Errorf("%s is shown as %s", s.Key, s.Value)
			}
		}
	}
	for _, value := range []string{
		"", "explorer.db", "data/env=prod/12:00.db", "/srv/a=b.db", "./host=db", "postgresql://", "postgres://db1,db2:5433/x?",
		"postgres://tally:a%40b%2Fc@db/x", "postgres://tally:a:b?c#d=e@[::1]:5432/x", "postgres://db/x?user=tally@server&password=a@b",
	} {
		if err := CheckDatabase(home, value); err != nil {
			t.Errorf("%s: %v", value, err)
		}
	}
}
