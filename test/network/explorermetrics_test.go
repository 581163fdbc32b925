//go:build long

package network

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// The alerts must also work for an explorer that serves no pages, and that starts while its node is down.
func TestStandaloneExplorerReportsTheAgeOfItsLastBlock(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{Config: slowBlocks})
	n.StartAll()
	nodes := []string{"http://" + n.validators[0].rpc}
	e := n.NewExplorer("")
	for address, hint := range map[string]string{
		n.validators[0].metrics: "pass another --metrics-listen",
		"127.0.0.1":             "use an address of this machine and a port",
	} {
		e.Start(nodes, "--metrics-listen", address)
		if code, output := e.WaitExit(); code == 0 || !strings.Contains(output, hint) {
			t.Fatalf("with the address %s, the explorer exited with code %d: %s", address, code, output)
		}
	}
	e.Start(nodes)
	e.CaughtUp(t)
	e.Stop()
	n.Stop(0)
	e.Start(nodes)
	status := e.Until("the explorer has restarted", func(ExplorerStatus) bool { return true })
	blockTime := time.Unix(status.BlockTime, 0)
	e.Stop()

	address := devnettest.FreeAddress(t)
	e.Start(nodes, "--listen", "", "--metrics-listen", address)
	n.Until("the explorer reports its index's height", func() error {
		height, err := scrapeGauge(address, "tally_explorer_height")
		if err == nil && height != float64(status.Height) {
			return fmt.Errorf("the height is %v, want %d", height, status.Height)
		}
		return err
	})
	for range 2 {
		n.Until("the metric is the current age of the last block", func() error {
			least := time.Since(blockTime).Seconds()
			age, err := scrapeGauge(address, "tally_explorer_block_age_seconds")
			if most := time.Since(blockTime).Seconds(); err == nil && (age < least || age > most) {
				return fmt.Errorf("the age is not that of the block at %s", blockTime)
			}
			return err
		})
	}
	checkMetricsAreDocumented(t, address)
	e.Stop()
}

// checkMetricsAreDocumented checks that the manual has every metric that is served at the address, with its description.
func checkMetricsAreDocumented(t *testing.T, address string) {
	t.Helper()
	page, readErr := os.ReadFile("../../docs/reference/metrics.md")
	text, scrapeErr := scrapeText(address)
	described := regexp.MustCompile(`(?m)^# HELP (tally\w+) (.*)$`).FindAllStringSubmatch(text, -1)
	if len(described) == 0 || readErr != nil {
		t.Fatalf("%d metrics have a description (%v)", len(described), errors.Join(readErr, scrapeErr))
	}
	for _, metric := range described {
		if !regexp.MustCompile("`" + metric[1] + "`.*" + regexp.QuoteMeta(metric[2])).Match(page) {
			t.Errorf("docs/reference/metrics.md lacks %s: %s", metric[1], metric[2])
		}
	}
}

func scrapeText(address string) (string, error) {
	response, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// scrapeGauge returns the value of a metric that has no labels.
func scrapeGauge(address, name string) (value float64, err error) {
	text, err := scrapeText(address)
	if err != nil {
		return 0, err
	}
	_, sample, found := strings.Cut(text, "\n"+name+" ")
	if !found {
		return 0, fmt.Errorf("there is no metric %s", name)
	}
	_, err = fmt.Sscan(sample, &value)
	return value, err
}
