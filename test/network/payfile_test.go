//go:build long

package network

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// backOffice runs `tally pay` for the first account.
type backOffice struct {
	t         testing.TB
	home, url string
	want      map[string]int // how often each reference must be paid
	cents     map[string]int // the total of each file, which confirms its repeated rows
}

func newBackOffice(t testing.TB, url string) *backOffice {
	b := &backOffice{t: t, home: t.TempDir(), url: url, want: map[string]int{}, cents: map[string]int{}}
	if _, err := keystore.Store(filepath.Join(b.home, "keys"), key(0), passphrase, true); err != nil {
		t.Fatal(err)
	}
	return b
}

// writeFile writes a new payment file, in which every tenth row repeats the row before it.
func (b *backOffice) writeFile(rows int) string {
	text := bytes.NewBufferString("to,amount,reference\n")
	var row, reference string
	for i := range rows {
		if i%10 != 9 {
			reference = fmt.Sprint("INV-", len(b.want))
			row = fmt.Sprintf("%s,0.01,%s\n", key(1+i%3).Address(), reference)
		}
		b.want[reference]++
		text.WriteString(row)
	}
	path := filepath.Join(b.home, fmt.Sprintf("%d.csv", len(b.want)))
	if err := os.WriteFile(path, text.Bytes(), 0o600); err != nil {
		b.t.Fatal(err)
	}
	b.cents[path] = rows
	return path
}

func (b *backOffice) command(file string, more ...string) *exec.Cmd {
	arguments := []string{
		"pay", file, "--asset", Second, "--yes", "--rpc", b.url, "--keys", filepath.Join(b.home, "keys"),
		"--journal-dir", filepath.Join(b.home, "journals"), "--expect-total", fmt.Sprintf("%d.%02d", b.cents[file]/100, b.cents[file]%100),
	}
	cmd := exec.Command(Build(b.t), append(arguments, more...)...)
	cmd.Env, cmd.Stderr = append(cleanEnvironment(), "TALLY_PASSPHRASE="+passphrase, "HOME="+b.home), &bytes.Buffer{}
	return cmd
}

func (b *backOffice) journalBytes() (size int64) {
	paths, _ := filepath.Glob(filepath.Join(b.home, "journals", "*", "*.jsonl"))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			size += info.Size()
		}
	}
	return size
}

// runAndKill kills the command at a random point, and returns its exit code, which is -1 if it was killed. One kill in
// five happens during start-up or validation. The others happen just after a write to the payment journal.
func (b *backOffice) runAndKill(cmd *exec.Cmd, random *rand.Rand) int {
	threshold, delay := b.journalBytes()+1+random.Int64N(20_000), time.Duration(random.Int64N(int64(10*time.Millisecond)))
	if random.IntN(5) == 0 {
		threshold, delay = 0, 20*delay
	}
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for len(ended) == 0 && b.journalBytes() < threshold {
		time.Sleep(2 * time.Millisecond)
	}
	time.Sleep(delay)
	_ = cmd.Process.Kill()
	<-ended
	return cmd.ProcessState.ExitCode()
}

// check compares the references on the ledger with those in the files.
func (b *backOffice) check(url string) (payments int) {
	c, err := client.Dial(b.t.Context(), url)
	if err != nil {
		b.t.Fatal(err)
	}
	defer c.Close()
	got := map[string]int{}
	for item, err := range c.WholeHistory(b.t.Context(), wire.Subject{Account: new(key(0).Address())}) {
		if err != nil {
			b.t.Fatal(err)
		}
		if item.Receipt == nil {
			continue
		}
		for _, e := range item.Receipt.Events {
			if e.Type == ledger.EventTransfer {
				got[e.Reference]++
				payments++
			}
		}
	}
	for reference, want := range b.want {
		if got[reference] != want {
			b.t.Errorf("%s was paid %d times, want %d", reference, got[reference], want)
		}
	}
	return payments
}

// `tally pay` is killed at random points and restarted, and must pay each row exactly once. In a campaign (a long test
// run), the requests also pass through a faulty gateway, and transactions expire between restarts.
func TestPayCommandPaysEachRowOnceDespiteKills(t *testing.T) {
	t.Parallel()
	n, random := New(t, 1, Options{}), Random(t)
	n.StartAll()
	direct := "http://" + n.validators[0].rpc
	b, flags := newBackOffice(t, direct), []string{}
	gateway := newFaultyGateway(rand.New(rand.NewPCG(random.Uint64(), 0)), direct)
	if InCampaign() {
		server := httptest.NewServer(gateway)
		defer server.Close()
		b.url, flags = server.URL, []string{"--valid-for", "2s"}
	}
	wantKills, kills := Rounds(t, 5, 12, 100), 0
	for kills < wantKills {
		file := b.writeFile(25 * wantKills)
		for code, failures := -1, 0; code != 0; {
			cmd := b.command(file, flags...)
			if kills < wantKills {
				code = b.runAndKill(cmd, random)
			} else if _ = cmd.Run(); cmd.ProcessState != nil {
				code = cmd.ProcessState.ExitCode()
			}
			switch {
			case code == -1:
				kills++
			case code == 11: // duplicates found: the previous process paid every row before it was killed
				code = 0
			case code != 0:
				if failures++; !InCampaign() || failures > 2000 {
					t.Fatalf("exit code %d: %s", code, cmd.Stderr)
				}
			}
		}
	}
	// Resend every transaction. Any that `tally pay` replaced with a newly signed one must not be paid as well.
	for raw := range gateway.submitted {
		_, _ = n.RPC(0).Call(t.Context(), Ask("ledger_sendRawTransactionSync", raw))
	}
	t.Logf("%d transfers in runs with %d kills and %d gateway faults", b.check(direct), kills, gateway.faults)
}
