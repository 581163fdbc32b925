package network

import (
	"os/exec"
	"syscall"
)

// dieWithParent makes the kernel kill the child if this process dies, so that no validator is orphaned.
func dieWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
