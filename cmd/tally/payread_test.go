//go:build long

package main

import "testing"

func TestPayAsksWhichAssetPaysACurrency(t *testing.T) {
	runBoundScripts(t, "testdata/depositpay")
}
