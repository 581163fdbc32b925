//go:build long

package compat

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// showsRelease checks that `tally peers` and `tally proposal create` report that the given validators run a release.
func (m *mixed) showsRelease(r released.Release, validators ...int) {
	m.t.Helper()
	home := string(m.Home(m.last()))
	for _, i := range validators {
		line := fmt.Sprintf(`validator%d, power \d+, release %s`, i, r.Name)
		m.prints(line, "peers", "--home", home)
		m.prints(line, "peers", "--home", string(m.Home(i)))
		m.prints(fmt.Sprintf(`"version":"%s","protocols":\[[\d,]*%d\]`, r.Name, r.Protocol), "peers", "--json", "--home", home)
		m.prints(line+": would halt", "proposal", "create", "--home", home, "--from", ledgertest.Address("validator0").String(),
			"--schedule-upgrade", fmt.Sprintf("%d@1000000:next", r.Protocol+1), "--upgrade-notice", "0", "--build", filepath.Join(m.t.TempDir(), "draft"))
	}
}

// prints repeats a command of the current release until its output matches a pattern.
func (m *mixed) prints(pattern string, arguments ...string) {
	m.t.Helper()
	m.Until(fmt.Sprintf("tally %v prints %s", arguments, pattern), func() error {
		out, err := exec.Command(network.Build(m.t), arguments...).CombinedOutput()
		if !regexp.MustCompile(pattern).Match(out) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}
