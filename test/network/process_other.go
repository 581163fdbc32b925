//go:build !linux

package network

import "os/exec"

// dieWithParent does nothing, because only Linux supports it.
func dieWithParent(*exec.Cmd) {}
