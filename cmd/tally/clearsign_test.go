package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Only clearsign.go may call the signing methods, because it shows each transaction to the user before signing.
func TestSigningMethodsAreCalledOnlyFromTheClearSigningCode(t *testing.T) {
	signs := regexp.MustCompile(`\.(Pay|Sign|SignRandomized|SignDigest|SignHash|SignTypedData)\(`)
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !signs.Match(data) {
			continue
		}
		if file != "clearsign.go" {
			t.Errorf("%s signs past clearsign.go", file)
		}
		found = true
	}
	if !found {
		t.Error("nothing signs: the test looks for the wrong names")
	}
}
