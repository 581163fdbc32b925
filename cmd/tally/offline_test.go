//go:build long

package main

import "testing"

func TestScriptsPassWithoutANode(t *testing.T) { runScripts(t, "testdata/script/*.txtar") }
