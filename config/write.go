package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

const fileHead = `# Tallystick node configuration.
#
# Every setting is optional. An unknown setting is an error.
# Environment variables override this file: TALLY_RPC_LISTEN sets rpc.listen.
# Lists in variables are comma-separated. Durations look like "500ms", "10s"
# or "2m". Sizes are in bytes.
#
# To see the effective values, run: tally config show
`

const cometHead = `
# Raw CometBFT settings that are not covered above, under CometBFT's names.
# They cannot be set by environment variables. For example:
#
#   [comet.p2p]
#   send_rate = 20000000
`

// Write validates c and atomically creates or replaces the file at path. The file lists every key
// with its description, range and default. Load reads it back as c, except that empty lists and
// tables become nil.
func Write(path string, c Config) error {
	if err := c.Validate(); err != nil {
		return fmt.Errorf("write config file %s:\n%w", path, err)
	}
	data := render(c)
	if len(data) > MaxFileBytes {
		return fmt.Errorf("write config file %s: %d bytes, which exceeds the limit of %d", path, len(data), MaxFileBytes)
	}
	if err := atomicfile.Write(path, 0o644, atomicfile.Bytes(data)); err != nil {
		return fmt.Errorf("write config file %s: %w", path, err)
	}
	return nil
}

// render writes a valid c as commented TOML.
func render(c Config) []byte {
	var b strings.Builder
	b.WriteString(fileHead)
	settings, defaults := c.settings(), new(Default()).settings()
	for _, section := range sections {
		if section.name != "" {
			fmt.Fprintf(&b, "\n# %s\n[%s]\n", section.doc, section.name)
		}
		for i, s := range settings {
			key := s.name[strings.Index(s.name, ".")+1:] // a top-level key has no dot
			if s.name != joined(section.name, key) {
				continue
			}
			fmt.Fprintf(&b, "\n# %s\n# Allowed: %s. Default: %s.\n%s = %s\n",
				strings.ReplaceAll(s.doc, "\n", "\n# "), s.form, defaults[i].render(), key, s.render())
		}
	}
	b.WriteString(cometHead)
	if len(c.Comet) > 0 {
		renderTable(&b, "comet", c.Comet)
	}
	return []byte(b.String())
}

// renderTable writes a validated table: first its values and then its subtables, both sorted by name.
func renderTable(b *strings.Builder, path string, table map[string]any) {
	fmt.Fprintf(b, "\n[%s]\n", path)
	names := slices.Sorted(maps.Keys(table))
	for _, name := range names {
		if _, isTable := table[name].(map[string]any); !isTable {
			fmt.Fprintf(b, "%s = %s\n", name, inlineTOML(table[name]))
		}
	}
	for _, name := range names {
		if inner, isTable := table[name].(map[string]any); isTable {
			renderTable(b, path+"."+name, inner)
		}
	}
}

// tomlString formats valid UTF-8 as a TOML 1.0 basic string.
func tomlString(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r < ' ' || r == 0x7f:
			fmt.Fprintf(&b, `\u%04X`, r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// floatText writes a finite number so that TOML reads a float, not an integer.
func floatText(f float64) string {
	s := strconv.FormatFloat(f, 'g', -1, 64)
	if !strings.ContainsAny(s, ".e") {
		s += ".0"
	}
	return s
}
