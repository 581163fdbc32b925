//go:build long

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The test runs the Dockerfile's command, with another output directory.
func TestImageAndReleasesIncludeTheLicencesOfLinkedCode(t *testing.T) {
	find(t, "NOTICE", `GNU C Library`)
	find(t, "scripts/release", `^scripts/licences "\$work/same/licences"$`)
	find(t, "Dockerfile", `^COPY --from=build /out/licences /usr/share/doc/tallystick/licences$`)
	packages := strings.Fields(find(t, "Dockerfile", `^RUN scripts/licences /out/licences(.*)$`)[0])
	if _, err := os.Stat("/usr/share/doc/libc6-dev/copyright"); err != nil {
		t.Skip("the licences are collected on Debian, with a C compiler")
	}
	dir := t.TempDir()
	collect := exec.Command("scripts/licences", append([]string{dir}, packages...)...)
	collect.Dir = filepath.Join("..", "..")
	if output, err := collect.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for file, want := range map[string]string{
		"go": "The Go Authors",
		"github.com/ethereum/go-ethereum/COPYING.LESSER":                        "GNU LESSER GENERAL PUBLIC LICENSE",
		"github.com/ethereum/go-ethereum/crypto/secp256k1/libsecp256k1/COPYING": "Pieter Wuille",
		"github.com/DataDog/zstd/ZSTD_LICENSE":                                  "Zstandard",
		"github.com/ncruces/go-strftime/LICENSE":                                "MIT", // linked only on macOS
		"debian/libc6-dev/copyright":                                            "GNU C Library",
		"debian/common-licenses/LGPL-2.1":                                       "Version 2.1",
		"debian/libgcc-s1/copyright":                                            "GCC RUNTIME LIBRARY EXCEPTION",
		"debian/ca-certificates/copyright":                                      "Mozilla Public License Version 2.0",
	} {
		if text, err := os.ReadFile(filepath.Join(dir, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v", file, want, err)
		}
	}
}
