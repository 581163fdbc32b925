//go:build long

package network

import (
	"bytes"
	"errors"
	"os/exec"
	"strings"
)

// passphrase encrypts every keystore in these tests.
const passphrase = "x"

// The exit codes for a node that does not respond in time, or that reports a stalled chain.
const (
	unhealthy   = 4
	unreachable = 5
)

// tally runs a command and checks its exit code. It returns the standard output, or the error output after a
// failure.
func (n *Network) tally(want int, arguments ...string) string {
	n.t.Helper()
	out, problems := n.tallyWith(nil, want, "", arguments...)
	if want != 0 {
		return problems
	}
	return out
}

// tallyWith is like tally, with additional environment variables and an expected output. It retries after a
// transient failure, as a user would.
func (n *Network) tallyWith(env []string, want int, says string, arguments ...string) (out, problems string) {
	n.t.Helper()
	return n.tallyOn(starts, Build(n.t), env, want, says, arguments...)
}

// tallyOn is like tallyWith, for any binary on any host.
func (n *Network) tallyOn(host *thread, binary string, env []string, want int, says string, arguments ...string) (out, problems string) {
	n.t.Helper()
	n.Until("tally "+strings.Join(arguments, " "), func() error {
		n.t.Helper()
		cmd := exec.Command(binary, arguments...)
		cmd.Env = append(append(cleanEnvironment(), "TALLY_PASSPHRASE="+passphrase, "HOME="+Dir(n.t)), env...)
		var o, e bytes.Buffer
		cmd.Stdout, cmd.Stderr = &o, &e
		err := host.do(cmd.Start)
		if err == nil {
			err = cmd.Wait()
		}
		out, problems = o.String(), e.String()
		code := -1
		if cmd.ProcessState != nil {
			code = cmd.ProcessState.ExitCode()
		}
		switch {
		case code == want && strings.Contains(out+problems, says):
			return nil
		case code == unreachable || code == unhealthy:
			return errors.New(problems)
		}
		n.t.Fatalf("tally %s: %v, want exit code %d and %q\n%s%s", strings.Join(arguments, " "), err, want, says, out, problems)
		return nil
	})
	return out, problems
}
