//go:build long

package network

import (
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
)

// BenchmarkBackupMemory backs up a running validator that has a snapshot and many funded accounts, and checks the backup.
// It fails if the peak resident size of either command reaches the limit.
func BenchmarkBackupMemory(b *testing.B) {
	sizes := []int{1_000_000, 3_000_000}
	if testing.Short() {
		sizes = []int{2000}
	}
	n := New(b, 1, Options{Config: func(_ int, c *config.Config) { c.State, c.Snapshot.Interval = config.Default().State, 0 }})
	n.StartAll()
	home, opened := string(n.Home(0)), 0
	var nonce ledger.Nonce
	for _, accounts := range sizes {
		nonce, opened = n.openAccounts(nonce, opened, accounts), accounts
		runForPeakMiB(b, "snapshot", "create", "--home", home)
		b.Run(strconv.Itoa(accounts), func(b *testing.B) {
			for b.Loop() {
				dir := b.TempDir()
				for _, command := range [][]string{{"backup", "--home", home, dir}, {"restore", "--check", dir}} {
					peak := runForPeakMiB(b, command...)
					b.ReportMetric(peak, command[0]+"-MiB")
					if peak >= maxBackupMiB {
						b.Errorf("tally %s needed %.0f MiB, want less than %d", command[0], peak, maxBackupMiB)
					}
				}
			}
		})
	}
}

const maxBackupMiB = 400

// runForPeakMiB runs tally, and returns its peak resident size.
func runForPeakMiB(b *testing.B, arguments ...string) float64 {
	b.Helper()
	cmd := exec.Command(Build(b), arguments...)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("tally %s: %v\n%s", arguments[0], err, out)
	}
	return float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) / 1024
}
