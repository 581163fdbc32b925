#!/bin/sh
# Writes the interface baselines that package surface reads. The record command runs
# it from the repository root:
#
#	interfaces.sh COMMIT SOURCE OUTPUT
#
# SOURCE has COMMIT's files. Both directories are absolute paths.
set -eu
commit=$1 source=$2 output=$3

# Interfaces are compared only with the latest release.
rm -f "$output"/../*/commands.json "$output"/../*/openapi.json "$output"/../*/samples.json "$output"/../*/typescript.txt

# The public Go packages, the packages they import, and the golden files.
packages=$(cd "$source" && go list -deps ./client ./client/proof ./rpc/wire ./ledger ./crypto/...)
set -f # git expands the patterns, not the shell
git archive --format=zip -9 --output="$output/source.zip" "$commit" -- \
	$(echo "$packages" | sed -n 's|^github.com/tallystick/tallystick/\(.*\)|:(glob)\1/*.go|p') \
	':(exclude,glob)**/*_test.go' \
	'config/testdata/*.toml' 'rpc/*openrpc.json' 'node/*card/testdata/card.json' 'ledger/testdata/*.*'

# The TypeScript package's exported types. The record command also runs this build.
scripts/build-typescript
"$source/scripts/build-typescript"
node client/typescript/scripts/exported-types.mjs "$source/client/typescript" >"$output/typescript.txt"

# The other baselines come from running the release's own test functions.
writer() { # PACKAGE IMPORTS STATEMENTS
	cat <<GO
package $1

import (
	"encoding/json"
	"os"
	"testing"

$(printf '\t"github.com/tallystick/tallystick/%s"\n' $2)
)

func TestWrite(t *testing.T) {
	write := func(name string, value any) {
		text, err := json.MarshalIndent(value, "", " ")
		if err == nil {
			err = os.WriteFile("$output/"+name, append(text, '\n'), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	$3
}
GO
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$source"
surface=test/compat/surface
variables=$(grep -oE '[[:alnum:].]+Variable' cmd/tally/surface_test.go | paste -sd, -)
writer surface explorer/api 'write("samples.json", samples(t))
	write("openapi.json", json.RawMessage(api.New(api.Options{Version: "dev"}).Document()))' >"$work/surface.go"
writer main "cmd/internal/nodecmd $surface" 'write("transaction.json", json.RawMessage(sampleTxJSON(t)))
	write("commands.json", surface.DescribeCommands(t, newRoot, exitNames, '"$variables))" >"$work/tally.go"
cat >"$work/overlay.json" <<JSON
{"Replace": {"$surface/write_test.go": "$work/surface.go", "cmd/tally/write_test.go": "$work/tally.go"}}
JSON
go test -overlay "$work/overlay.json" -vet=off -count=1 -run '^TestWrite$' "./$surface" ./cmd/tally
