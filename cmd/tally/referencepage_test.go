package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
)

// This file generates docs/reference/commands.md. Its functions return lists of Markdown blocks, such as paragraphs.

const referenceOpening = `# Commands and flags

This page lists the commands and flags of [tally](#tally), [tally-node](#tally-node) and
[tally-signer](#tally-signer-hsm). [Command-line conventions](cli.md) explains the exit codes, and how to write values
such as amounts and durations. Add ` + "`--help`" + ` to a command for the same text with all of its examples. The defaults
here assume that ` + "`TALLY_HOME`" + ` is not set.

<!-- Generated from the commands' help. To update: go test ./cmd/tally -run TestCommandReference -update -->`

const sharedOpening = `## Shared flags

A command accepts the flags in its own table, and those of the groups that it links to. If only part of a group applies,
"only" or "except" follows the link. If a shared flag has another default or description in one command, it appears in
that command's table instead.

### Global flags

Every command accepts these flags.

` + flagHeader + "| `-h, --help` | | Show the command's help |\n| `--json` | | Print machine-readable JSON |"

const flagHeader = "| Flag | Default | Description |\n| --- | --- | --- |\n"

// commandReference returns the page for the programs, the first of which is tally.
func commandReference(roots []*cobra.Command) string {
	tally, commands := roots[0], withSubcommands(roots...)
	shared := findSharedFlags(commands)
	blocks := []string{referenceOpening, taskTable(tally), sharedOpening}
	for _, g := range helptext.Groups {
		blocks = append(blocks, "### "+string(g)+" flags", flagTable(shared[g]))
	}
	for _, c := range commands {
		level := strings.Repeat("#", 1+len(strings.Fields(c.CommandPath())))
		blocks = append(blocks, level+" "+commandTitle(c))
		if twin := shared.twin(c, tally); twin != nil {
			blocks = append(blocks, "The same as "+commandLink(twin, twin.CommandPath())+".")
		} else {
			blocks = append(blocks, shared.section(c)...)
		}
	}
	return strings.Join(slices.DeleteFunc(blocks, func(b string) bool { return b == "" }), "\n\n") + "\n"
}

// commandTitle returns the heading of c. Without the suffix, `tally-signer` and `tally signer` would have one anchor.
func commandTitle(c *cobra.Command) string {
	if c.Root().Name() == "tally-signer" {
		return c.CommandPath() + " (HSM)"
	}
	return c.CommandPath()
}

func anchor(title string) string {
	return strings.NewReplacer(" ", "-", "(", "", ")", "").Replace(strings.ToLower(title))
}

func commandLink(c *cobra.Command, text string) string {
	return fmt.Sprintf("[`%s`](#%s)", text, anchor(commandTitle(c)))
}

// taskTable lists the top-level commands by the sections of `tally --help`.
func taskTable(root *cobra.Command) string {
	table := "| Task | Command | Description |\n| --- | --- | --- |"
	for _, g := range root.Groups() {
		task := g.ID
		for _, c := range root.Commands() {
			if c.GroupID == g.ID {
				table += fmt.Sprintf("\n| %s | %s | %s |", task, commandLink(c, c.Name()), markdown(c.Short))
				task = ""
			}
		}
	}
	return table
}

// subcommandTable returns "" if c has no subcommands, or if taskTable lists them.
func subcommandTable(c *cobra.Command) string {
	if !c.HasSubCommands() || len(c.Groups()) > 0 {
		return ""
	}
	table := "| Command | Description |\n| --- | --- |"
	for _, sub := range c.Commands() {
		table += fmt.Sprintf("\n| %s | %s |", commandLink(sub, sub.Name()), markdown(sub.Short))
	}
	return table
}

// A flagRow is a flag's name, and its line in a table.
type flagRow struct{ name, line string }

// flagRows returns the flags of c in g, except the global flags.
func flagRows(c *cobra.Command, g helptext.Group) (rows []flagRow) {
	g.Flags(c).VisitAll(func(f *pflag.Flag) {
		if f.Name == "help" || c.PersistentFlags().Lookup(f.Name) != nil {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		form := strings.TrimSpace("--" + f.Name + " " + value)
		if f.Shorthand != "" {
			form = "-" + f.Shorthand + ", " + form
		}
		usage = markdown(strings.ToUpper(usage[:1]) + usage[1:])
		rows = append(rows, flagRow{f.Name, fmt.Sprintf("| `%s` | %s | %s |", form, flagDefault(f), usage)})
	})
	return rows
}

func flagDefault(f *pflag.Flag) string {
	value := f.DefValue
	if _, list := f.Value.(pflag.SliceValue); list {
		value = strings.Trim(value, "[]")
	}
	switch {
	case f.Annotations[cobra.BashCompOneRequiredFlag] != nil:
		return "required"
	case value == "", f.Value.Type() != "string" && (value == "0" || value == "false"): // as in help
		return ""
	}
	return "`" + value + "`"
}

func flagTable(rows []flagRow) string {
	if len(rows) == 0 {
		return ""
	}
	return flagHeader + strings.Join(mapItems(rows, func(r flagRow) string { return r.line }), "\n")
}

// sharedFlags holds the flags of each group, sorted by name, each in the form that most commands give it.
type sharedFlags map[helptext.Group][]flagRow

func findSharedFlags(commands []*cobra.Command) sharedFlags {
	shared := sharedFlags{}
	for _, g := range helptext.Groups {
		var rows []flagRow
		uses := map[flagRow]int{}
		for _, c := range commands {
			for _, row := range flagRows(c, g) {
				rows = append(rows, row)
				uses[row]++
			}
		}
		slices.SortStableFunc(rows, func(a, b flagRow) int { return cmp.Or(cmp.Compare(a.name, b.name), uses[b]-uses[a]) })
		shared[g] = slices.CompactFunc(rows, func(a, b flagRow) bool { return a.name == b.name })
	}
	return shared
}

// section returns everything about c except its heading.
func (s sharedFlags) section(c *cobra.Command) []string {
	blocks := append(description(c), subcommandTable(c))
	if !c.HasSubCommands() {
		blocks = append(blocks, "Usage: `"+strings.TrimSuffix(c.UseLine(), " [flags]")+" [flags]`")
	}
	if len(c.Aliases) > 0 {
		blocks = append(blocks, "Alias: `"+strings.Join(c.Aliases, "`, `")+"`")
	}
	if example, _, _ := strings.Cut(strings.TrimSpace(c.Example), "\n"); example != "" {
		blocks = append(blocks, "```sh\n"+example+"\n```")
	}
	own, links := flagRows(c, helptext.Own), []string(nil)
	for _, g := range helptext.Groups {
		rows := flagRows(c, g)
		if link := s.link(g, rows); link != "" {
			links = append(links, link)
		}
		own = append(own, slices.DeleteFunc(rows, func(r flagRow) bool { return slices.Contains(s[g], r) })...)
	}
	blocks = append(blocks, flagTable(own))
	if len(links) > 0 {
		blocks = append(blocks, fill("Shared flags: "+strings.Join(links, ", ")+"."))
	}
	return blocks
}

// link returns the link to g for a command with the given flags, or "" if none of them is in the table of g.
func (s sharedFlags) link(g helptext.Group, rows []flagRow) string {
	var has, lacks []string
	for _, row := range s[g] {
		if slices.Contains(rows, row) {
			has = append(has, "`--"+row.name+"`")
		} else {
			lacks = append(lacks, "`--"+row.name+"`")
		}
	}
	link := fmt.Sprintf("[%s](#%s-flags)", g, anchor(string(g)))
	switch {
	case len(has) == 0:
		return ""
	case len(lacks) == 0:
		return link
	case len(lacks) < len(has):
		return link + " (except " + strings.Join(lacks, ", ") + ")"
	}
	return link + " (only " + strings.Join(has, ", ") + ")"
}

// twin returns the command of tally that differs from c only in the program's name, or nil if there is none.
func (s sharedFlags) twin(c, tally *cobra.Command) *cobra.Command {
	inTally := strings.NewReplacer("tally-node", "tally", "tally-signer", "tally signer")
	twin, _, err := tally.Find(strings.Fields(inTally.Replace(c.CommandPath()))[1:])
	words := func(c *cobra.Command) []string {
		return strings.Fields(inTally.Replace(strings.Join(s.section(c), " ")))
	}
	if err != nil || twin == c || !slices.Equal(words(c), words(twin)) {
		return nil
	}
	return twin
}

// description converts the help text of c. Indented paragraphs keep their layout, as they do in help.
func description(c *cobra.Command) (blocks []string) {
	for _, text := range helpParagraph.FindAllString(cmp.Or(c.Long, c.Short+"."), -1) {
		if strings.HasPrefix(text, " ") {
			blocks = append(blocks, "```text\n"+strings.TrimSuffix(text, "\n")+"\n```")
		} else {
			blocks = append(blocks, fill(markdown(text)))
		}
	}
	return blocks
}

var (
	// helpParagraph matches a run of indented lines, or one other line.
	helpParagraph = regexp.MustCompile(`(?m)^(?: .*\n?)+|^.+`)
	// markup matches code, a page of the manual, a flag, a variable, a URL, or a character that is special in Markdown.
	markup = regexp.MustCompile("`[^`]+`" + `|docs/[\w/-]+\.md(?:#[\w-]+)?|\B--\w[\w-]*|\$[A-Z_]+|\w+://[^\s,;]*[\w/]|[\\<>|*_~&$\[\]]`)
)

// markdown converts plain text, for a paragraph or a table cell.
func markdown(text string) string {
	return markup.ReplaceAllStringFunc(text, func(match string) string {
		switch page, isPage := strings.CutPrefix(match, "docs/"); {
		case len(match) == 1:
			return `\` + match
		case isPage:
			file, _, _ := strings.Cut(match, "#")
			return fmt.Sprintf("[%s](../%s)", file, page)
		}
		return "`" + strings.Trim(match, "`") + "`"
	})
}

// unbreakable matches a word or a code span, with any following words that would start a list or a heading on a new line.
var unbreakable = regexp.MustCompile("(?:`[^`]*`|\\S)+" + `(?: (?:[-+#=]|\d+[.)])\S*)*`)

// fill wraps a paragraph of Markdown at 120 columns.
func fill(text string) string {
	var lines []string
	for _, word := range unbreakable.FindAllString(text, -1) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= 120 {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}
