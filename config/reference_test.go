package config

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestConfigurationReferenceIsCurrent(t *testing.T) {
	const (
		path  = "../docs/reference/configuration.md"
		begin = "<!-- Generated from config/keys.go by: go test ./config -update -->\n"
		end   = "<!-- End of generated text -->\n"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(page), begin)
	got, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s must contain the markers %q and %q", path, begin, end)
	}
	want := referenceTables()
	if got == want {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date; run go test ./config -update", path)
	}
	if err := os.WriteFile(path, []byte(before+begin+want+end+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

// referenceTables renders the settings as one Markdown table per section.
func referenceTables() string {
	escape := strings.NewReplacer("\n", " ", "|", `\|`, "*", `\*`, "<", `\<`).Replace
	defaults := Default()
	rows := map[string]string{}
	for _, s := range defaults.settings() {
		section, _, nested := strings.Cut(s.name, ".")
		if !nested {
			section = ""
		}
		rows[section] += fmt.Sprintf("| `%s` | `%s` | %s | %s |\n", s.name, s.render(), escape(s.doc), escape(s.form))
	}
	var b strings.Builder
	for _, section := range sections {
		fmt.Fprintf(&b, "\n## %s\n\n", cmp.Or(section.name, "Top level"))
		if section.doc != "" {
			b.WriteString(escape(section.doc) + "\n\n")
		}
		b.WriteString("| Setting | Default | Description | Allowed values |\n| --- | --- | --- | --- |\n")
		b.WriteString(rows[section.name])
	}
	return b.String() + "\n"
}
