//go:build long

package main

import "testing"

func TestScripts(t *testing.T) { runScripts(t, "testdata/script/*.txtar") }
