package main

import (
	"bytes"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// walkFlags visits every flag of every command below c.
func walkFlags(c *cobra.Command, visit func(command string, f *pflag.Flag)) {
	for _, child := range c.Commands() {
		child.InitDefaultHelpFlag()
		child.Flags().VisitAll(func(f *pflag.Flag) { visit(strings.TrimPrefix(child.CommandPath(), "tally "), f) })
		walkFlags(child, visit)
	}
}

func matchesAny(patterns []string, ids ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		return slices.ContainsFunc(ids, func(id string) bool { ok, _ := path.Match(pattern, id); return ok })
	})
}

func TestEveryFlagIsParsedStrictly(t *testing.T) {
	root := newRoot()
	var ids []string
	walkFlags(root, func(command string, f *pflag.Flag) {
		flag := "--" + f.Name
		id := command + " " + flag
		ids = append(ids, command, id)
		accepts := func(want bool, arguments ...string) {
			if err := flagRules.Apply(root, append(strings.Fields(command), arguments...)); (err == nil) != want {
				t.Errorf("%s %q: error %v, want accepted = %t", command, arguments, err, want)
			}
		}
		_, isList := f.Value.(interface{ Append(string) error })
		accepts(matchesAny(flagRules.AllowEmpty, command), "")
		accepts(matchesAny(flagRules.AllowEmpty, id), flag+"=")
		accepts(isList || matchesAny(flagRules.AllowRepeat, id), flag+"=0", flag+"=1")
		accepts(true, flag+"=1", flag+"=1")
		accepts(true, flag+"=--json")
		accepts(f.Value.Type() == "bool", flag, "--json")
		if strings.Contains(f.Value.Type(), "int") {
			if err := f.Value.Set("010"); err != nil || strings.Trim(f.Value.String(), "[]") != "10" {
				t.Errorf("%s 010 is read as %s (%v)", id, f.Value, err)
			}
		}
	})
	patterns := slices.Concat(flagRules.AllowEmpty, flagRules.AllowRepeat)
	for id, names := range flagRules.Conflicts {
		command, _, _ := strings.Cut(id, "--")
		for _, name := range names {
			patterns = append(patterns, id, command+"--"+name)
		}
	}
	for _, pattern := range patterns {
		if !matchesAny([]string{pattern}, ids...) {
			t.Errorf("the rule %q matches no flag", pattern)
		}
	}
}

// commandLine splits a line at spaces and fills in its placeholders.
func commandLine(line string) []string {
	fill := strings.NewReplacer("EMPTY", "", "BLANK", " \t", "ADDRESS", "0x"+strings.Repeat("1", 40), "ZERO", "0x"+strings.Repeat("0", 40))
	arguments := strings.Split(strings.ReplaceAll(line, "MONEY", "--asset USD --amount 1"), " ")
	for i := range arguments {
		arguments[i] = fill.Replace(arguments[i])
	}
	return arguments
}

func TestAmbiguousCommandLinesFailWithExitCode2(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv(apiKeyVariable, "invalid key") // an invalid key ensures that the command never contacts a node
	for _, c := range [][2]string{
		{"hold capture ADDRESS --amount EMPTY", "--amount is empty"},
		{"hold create MONEY --to ADDRESS --expires-in 1h --arbiter EMPTY", "--arbiter is empty"},
		{"hold create MONEY --to ADDRESS --expires-in 1h --payer EMPTY", "--payer is empty"},
		{"hold create MONEY --to ADDRESS --expires-in 1h --payer ZERO", "--payer is the zero address"},
		{"asset redeem MONEY --holder EMPTY", "--holder is empty"},
		{"asset redeem MONEY --holder ZERO", "--holder is the zero address"},
		{"asset issue MONEY --to EMPTY", "--to is empty"},
		{"asset issue MONEY --to ZERO", "--to is the zero address"},
		{"asset clawback MONEY --holder ADDRESS --reason 1 --to ZERO", "--to is the zero address"},
		{"transfer MONEY --to ADDRESS --build EMPTY", "--build is empty"},
		{"transfer MONEY --to ADDRESS --build BLANK", "--build is empty"},
		{"transfer MONEY --to ADDRESS --from=", "--from is empty"},
		{"transfer MONEY --to ADDRESS --home EMPTY", "--home is empty"},
		{"transfer MONEY --to ADDRESS --amount 2", "--amount is given twice"},
		{"transfer MONEY --to ADDRESS --memo --build=tx.json", "--memo has no value"},
		{"transfer MONEY --to ADDRESS --reference --nonce 7", "--reference has no value"},
		{"transfer MONEY --to ADDRESS --memo --node=x", "--memo has no value"},
		{"transfer MONEY --to ADDRESS --memo -h", "--memo has no value"},
		{"transfer MONEY --to ADDRESS --also-sign ADDRESS,", "--also-sign has an empty item"},
		{"transfer MONEY --to ADDRESS --also-sign ADDRESS\nADDRESS", "--also-sign has several lines"},
		{"transfer MONEY --to ADDRESS --yes false", "unexpected argument"},
		{"transfer MONEY --to ADDRESS --valid-for 10", "--valid-for"},
		{"tx build --leg x --sender EMPTY", "--sender is empty"},
		{"tx build --body b.json --nonce 7", "--nonce cannot be combined with --body"},
		{"tx build --valid-for 1h --body b.json", "--valid-for cannot be combined with --body"},
		{"key export --private-key EMPTY", "argument 1 is empty"},
		{"key import words --mnemonic-passphrase-file EMPTY", "--mnemonic-passphrase-file is empty"},
		{"genesis create --network-id n --file EMPTY card.json", "--file is empty"},
		{"receipt verify p.json --genesis EMPTY", "--genesis is empty"},
	} {
		var out, errs bytes.Buffer
		if code := execute(t.Context(), commandLine(c[0]), &out, &errs); code != exitUsage || !strings.Contains(errs.String(), c[1]) {
			t.Errorf("%s: exit code %d, %s", c[0], code, &errs)
		}
	}
}

func TestUnusualButUnambiguousCommandLinesAreAccepted(t *testing.T) {
	for _, c := range [][3]string{
		{"transfer --memo EMPTY --reference EMPTY --also-sign EMPTY", "memo", ""},
		{"transfer --memo --urgent--", "memo", "--urgent--"},
		{"transfer --memo=--yes --yes", "memo", "--yes"},
		{"transfer --reference 007", "reference", "007"},
		{"transfer --timeout 1s --timeout 2s", "timeout", "2s"},
		{"transfer --nonce 009", "nonce", "9"},
		{"transfer --nonce 000", "nonce", "0"},
		{"transfer --nonce 0x10", "nonce", "16"},
		{"transfer --to EMPTY --help", "help", "true"},
		{"tx build --body - --memo EMPTY", "body", "-"},
	} {
		root, arguments := newRoot(), commandLine(c[0])
		command, rest, _ := root.Find(arguments)
		err := flagRules.Apply(root, arguments)
		if err == nil {
			err = command.ParseFlags(rest)
		}
		if got := command.Flag(c[1]).Value.String(); err != nil || got != c[2] {
			t.Errorf("%s: --%s is %q (%v)", c[0], c[1], got, err)
		}
	}
}
