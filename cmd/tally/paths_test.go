package main

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/signing"
	"github.com/tallystick/tallystick/cmd/internal/strictflags"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// notPaths are the placeholders of values that are not file paths. DATABASE has a separate check, PATH is part of a
// URL, PROGRAM is a command line, and a KEY can be a link to an address.
var notPaths = strings.Fields(`DATABASE KEY KEYS PATH PROGRAM
	ACCOUNT ADDRESS ADDRESSES AMOUNT ASSET CHECKSUM CURSOR FLAGS HASH HEIGHT HOLD ID INVITATION LABEL LEG LEVEL LIST MARK MEMBER MNEMONIC
	N NAME NAMES NETWORKS NODE-ID NODEID OPERATIONS ORIGINS PERIOD POLICY PURPOSE REFERENCE ROLES SCHEME SCOPES SENDER SIGNATURE SYMBOL
	TEXT TIME TOTAL URI URL URLS VERSION`)

// compoundPlaceholder matches the placeholder of a value that has several parts or forms, such as HOST:PORT.
var compoundPlaceholder = regexp.MustCompile(`[:=|@/]`)

// A new flag or argument fails this test until its placeholder is in notPaths, or in the list of package strictflags.
func TestEveryPathFlagAndArgumentRejectsURLs(t *testing.T) {
	const url = "sftp://bank:geheim@host/x"
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		check := func(placeholder string, arguments ...string) {
			arguments = append(strings.Fields(c.CommandPath())[1:], arguments...)
			err := strictflags.Rules{}.Apply(c.Root(), arguments)
			isPath := !slices.Contains(notPaths, placeholder) && !compoundPlaceholder.MatchString(placeholder)
			if (err != nil) != isPath || err != nil && strings.Contains(err.Error(), "geheim") {
				t.Errorf("%s %q, whose placeholder is %s: %v", c.Root().Name(), arguments, placeholder, err)
			}
		}
		var flags []*pflag.Flag
		c.Flags().VisitAll(func(f *pflag.Flag) { flags = append(flags, f) })
		for _, f := range flags {
			if placeholder, _ := pflag.UnquoteUsage(f); !scalarType.MatchString(f.Value.Type()) {
				check(placeholder, "--"+f.Name, url)
			}
		}
		for i, name := range strings.Fields(c.Use)[1:] {
			check(strings.Trim(name, "[].…"), append(slices.Repeat([]string{"x"}, i), url)...)
		}
		for _, child := range c.Commands() {
			visit(child)
		}
	}
	visit(newRoot())
	visit(nodecmd.Root(build))
	visit(signing.Root(struct{ remotesigner.Modules }{}, nil))
}

var scalarType = regexp.MustCompile(`^(bool|u?int|float|duration)`)

func TestPathsThatAreNotLocalAreRejectedBeforeAnythingIsCreated(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv(passphraseVariable, "only for a test")
	for _, c := range [][3]string{
		{"", "backup s3://bucket/x", "argument 1 (DIR) is a URL"},
		{"", "backup bank@nas:backups", "is a URL or a remote path"},
		{"", "archive create nas:/archive", "is a URL or a remote path"},
		{"", "archive restore a b https://bank:geheim@host/c", "argument 3 (DIR)"},
		{"", "explorer --rpc http://127.0.0.1:0 --archive a,~/b", "--archive starts with ~"},
		{"", "key new --light --keys=~/keys", "--keys starts with ~"},
		{"", "key new --light --keys $HOME/keys", "--keys starts with $"},
		{"", `init --home "node"`, `--home starts with "`},
		{"", "signer init --home s3://bucket/x", "--home is a URL"},
		{"TALLY_HOME=~/tally", "key new --light", "$TALLY_HOME"},
		{"TALLY_HOME=s3://bucket/x", "key new --light", "$TALLY_HOME"},
		{"TALLY_HOME='node'", "init", "$TALLY_HOME"},
		{"TALLY_RPC_CA=https://bank:geheim@host/ca.pem", "status --rpc http://127.0.0.1:0", "$TALLY_RPC_CA is a URL"},
		{"TALLY_EXPLORER_KEYS_FILE=~/keys.toml", "explorer --rpc http://127.0.0.1:0", "$TALLY_EXPLORER_KEYS_FILE starts with ~"},
		{"TALLY_EXPLORER_DATABASE=host=db password=geheim", "explorer --rpc http://127.0.0.1:0", "$TALLY_EXPLORER_DATABASE looks like a connection string"},
		{"TALLY_EXPLORER_DATABASE=postgres://tally:a@geheim@127.0.0.1:0/x", "explorer --rpc http://127.0.0.1:0", "write @ as %40"},
		{"", "explorer --rpc http://127.0.0.1:0 --db jdbc:postgresql://db/x?password=geheim", "--db looks like a connection string"},
		{"", "explorer --rpc http://127.0.0.1:0 --db=~/explorer.db", "--db starts with ~"},
	} {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			if name, value, ok := strings.Cut(c[0], "="); ok {
				t.Setenv(name, value)
			}
			var out bytes.Buffer
			code := execute(t.Context(), strings.Fields(c[1]), &out, &out)
			if text := out.String(); code == exitOK || !strings.Contains(text, c[2]) || strings.Contains(text, "geheim") {
				t.Errorf("exit code %d, %s", code, text)
			}
			if created, _ := os.ReadDir("."); len(created) > 0 {
				t.Errorf("created %v", created)
			}
		})
	}
}

func TestDataUnderARejectedNameStaysReachable(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv(passphraseVariable, "only for a test")
	tally := func(want int, line string) string {
		t.Helper()
		var out bytes.Buffer
		if code := execute(t.Context(), strings.Fields(line), &out, &out); code != want {
			t.Fatalf("%s: exit code %d, %s", line, code, &out)
		}
		return out.String()
	}
	for _, name := range []string{"s3://bucket/x", "~/x"} {
		if refusal := tally(exitUsage, "init --home "+name); !strings.Contains(refusal, "put ./ before it") {
			t.Errorf("%s: %s", name, refusal)
		}
		tally(exitOK, "init --light --name Bank --home ./"+name)
		if keys := tally(exitOK, "key list --keys ./"+name+"/keys"); !strings.Contains(keys, "0x") {
			t.Errorf("%s: %s", name, keys)
		}
		// An existing home needs no prefix, so the node gets as far as reading it.
		if failure := tally(exitConfig, "start --home "+name); !strings.Contains(failure, "genesis install") {
			t.Errorf("%s: %s", name, failure)
		}
	}
	tally(exitOK, "key list --keys=~/x/keys")
	tally(exitUsage, "key list --keys s3://bucket/x/keys") // its owner still believes that it is remote
	t.Setenv(nodecmd.HomeVariable, "~/missing")
	tally(exitOK, "key list --home ~/x")
}
