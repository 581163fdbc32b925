package program

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionIsDerivedForEveryKindOfBuild(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	for _, c := range []struct{ name, linked, module, commit, modified, want string }{
		{"release", "v1.2.3", "v0.0.0-20260102030405-0123456789ab", commit, "false", "v1.2.3"},
		{"tag", "", "v1.2.3", commit, "false", "v1.2.3"},
		{"clone without tags", "", "v0.0.0-20260102030405-0123456789ab", commit, "false", sourceVersion + "+0123456789ab"},
		{"edited clone", "", "v0.3.1-0.20260102030405-0123456789ab+dirty", commit, "true", sourceVersion + "+0123456789ab.dirty"},
		{"go install of a commit", "", "v0.0.0-20260102030405-0123456789ab", "", "", sourceVersion + "+0123456789ab"},
		{"archive or image", "", "(devel)", "", "", sourceVersion},
		{"no build information", "", "", "", "", sourceVersion},
	} {
		info := &debug.BuildInfo{
			Main:     debug.Module{Version: c.module},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: c.commit}, {Key: "vcs.modified", Value: c.modified}},
		}
		if got := describeBuild(c.linked, info).Version; got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestSourceVersionMatchesTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := regexp.MustCompile(`(?m)^## (\S+)`).FindAllStringSubmatch(string(changelog), -1)
	if newest := sections[0][1]; newest != "Unreleased" {
		if sourceVersion != "v"+newest {
			t.Errorf("the changelog begins with release %s: set sourceVersion in version.go to v%[1]s", newest)
		}
		return
	}
	next, unreleased := strings.CutSuffix(sourceVersion, "-dev")
	for _, section := range sections {
		if !unreleased || next == "v"+section[1] {
			t.Fatal("the changelog has unreleased changes: set sourceVersion in version.go to the next version, followed by -dev")
		}
	}
}
