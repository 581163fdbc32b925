//go:build long

package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/test/simulation/report"
)

var (
	episodesFlag  = flag.Int("episodes", sampleEpisodes, "the number of episodes")
	seedFlag      = flag.Uint64("seed", 1, "the seed of the first network; each further network uses the next number")
	workersFlag   = flag.Int("workers", 1, "the number of networks that run at once, each on one core")
	scenarioFlag  = flag.String("scenario", "", "run only this scenario of simulator/scenarios.go")
	findFlag      = flag.String("find", "", "report only these comma-separated kinds of failure")
	failuresFlag  = flag.Int("failures", 1, "start no further network after this many failures")
	tracesFlag    = flag.String("traces", os.TempDir(), "the directory for the traces of failures")
	mutationsFlag = flag.String("mutations", "", "make TestInjectedConsensusBugsAreNoticed run the mutations that match this pattern")
)

const (
	sampleEpisodes     = 300
	episodesPerNetwork = 50
	// mutationEpisodes is the number of simulated fault scenarios (episodes) within which an injected
	// bug must be detected.
	mutationEpisodes = 2000
	// hangTimeout is the real time after which a stuck simulator process is killed. A run normally takes a few seconds.
	hangTimeout = 20 * time.Minute
	// shownLines is how many final lines of a failure's trace are copied to the test log, because CI keeps no files.
	shownLines = 150
)

func TestConsensusStaysSafeAndLiveUnderSimulatedFaults(t *testing.T) {
	s := search{binary: buildSimulator(t), episodes: *episodesFlag, scenario: *scenarioFlag, kinds: *findFlag, maxFailures: *failuresFlag}
	s.run(t)
	for _, seed := range slices.Sorted(maps.Keys(s.failed)) {
		r := s.failed[seed]
		path := filepath.Join(*tracesFlag, fmt.Sprintf("simulation-%d-%s.txt", seed, r.Failure.Kind))
		if err := os.WriteFile(path, []byte(r.Trace), 0o600); err != nil {
			t.Error(err)
		}
		lines := strings.Split(r.Trace, "\n")
		t.Log(strings.Join(lines[max(0, len(lines)-shownLines):], "\n"))
		t.Errorf("seed %d, episode %d: %s; the trace is in %s", seed, r.Episodes, r.Failure, path)
	}
	for _, name := range slices.Sorted(maps.Keys(s.counts)) {
		t.Logf("exercised: %8d %s", s.counts[name], name)
	}
	if *scenarioFlag == "" && s.finished >= sampleEpisodes {
		for _, name := range []string{"signatures checked", "WAL files evicted", "restarts of a locked validator", "nodes killed after logging a prevote"} {
			if s.counts[name] == 0 {
				t.Errorf("the episodes had no %s", name)
			}
		}
		if remote := s.counts[report.RemoteEpisodes]; len(s.failed) == 0 && 3*remote < s.finished {
			t.Errorf("only %d episodes had remote signers, want a third", remote)
		}
	}
	t.Logf("%d episodes simulated, %d with remote signers, %d failed, %d signatures checked, %.3f s of CPU time per episode",
		s.finished, s.counts[report.RemoteEpisodes], len(s.failed), s.counts["signatures checked"], s.cpu.Seconds()/float64(s.finished))
}

func TestInjectedConsensusBugsAreNoticed(t *testing.T) {
	if *mutationsFlag == "" {
		t.Skip("each mutation needs a build; use -mutations PATTERN")
	}
	pattern, noticed := regexp.MustCompile(*mutationsFlag), 0
	selected := slices.DeleteFunc(readMutations(t), func(m mutation) bool { return !pattern.MatchString(m.Name) })
	if len(selected) == 0 {
		t.Fatalf("no mutation matches %s", pattern)
	}
	for _, m := range selected {
		if t.Run(m.Name, m.expectNotice) {
			noticed++
		}
	}
	t.Logf("%d of %d mutations noticed", noticed, len(selected))
}

func (m mutation) expectNotice(t *testing.T) {
	if m.Test != "" {
		output, _ := goCommand(t, "test", m.overlay(t), "-vet=off", "-ldflags=-s", "-count=1", "-failfast", "-run=^"+m.Test+"$", "./"+m.Package)
		if !bytes.Contains(output, []byte("--- FAIL: "+m.Test+" ")) {
			t.Fatalf("%s did not report a failure:\n%s", m.Test, output)
		}
		t.Logf("noticed by %s: %s", m.Test, regexp.MustCompile(`\w+_test\.go:\d+: .*`).Find(output))
		return
	}
	s := search{
		binary:      buildSimulator(t, m.overlay(t)),
		episodes:    mutationEpisodes,
		scenario:    cmp.Or(*scenarioFlag, m.Scenario),
		kinds:       m.Failure,
		maxFailures: 1,
	}
	if s.run(t); len(s.failed) == 0 {
		t.Fatalf("%d episodes had no failure of the kind %s", s.finished, m.Failure)
	}
	for _, r := range s.failed {
		t.Logf("noticed within %d episodes: %s", s.finished, r.Failure)
	}
}

// overlay returns the build flag that applies a mutation.
func (m mutation) overlay(t *testing.T) string {
	write := func(content []byte) string {
		path := filepath.Join(t.TempDir(), "overlay")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := map[string]string{}
	for file, text := range m.apply(t) {
		replace[file] = write([]byte(text))
	}
	encoded, _ := json.Marshal(map[string]any{"Replace": replace}) // strings can always be encoded
	return "-overlay=" + write(encoded)
}

func goCommand(t *testing.T, verb string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(t.Context(), "go", append([]string{verb, "-tags=long"}, args...)...)
	cmd.Dir = root
	return cmd.CombinedOutput()
}

// buildSimulator builds the simulator, and returns its path. Its special flags affect only the linker, so it
// reuses the build cache.
func buildSimulator(t *testing.T, flags ...string) string {
	binary := filepath.Join(t.TempDir(), "simulator")
	if output, err := goCommand(t, "build", append(flags, "-ldflags=-s -checklinkname=0", "-o", binary, "./test/simulation/simulator")...); err != nil {
		t.Fatalf("build the simulator: %v\n%s", err, output)
	}
	return binary
}

// search runs simulated networks until it reaches the requested number of episodes (fault scenarios) or failures.
type search struct {
	binary, scenario      string
	kinds                 string // the comma-separated kinds of failure that count; empty for all
	episodes, maxFailures int

	mu                sync.Mutex // guards the fields below
	networks          uint64
	running, finished int // the numbers of episodes in progress and completed
	cpu               time.Duration
	counts            map[string]int
	failed            map[uint64]report.Report // by seed
}

func (s *search) run(t *testing.T) {
	s.counts, s.failed = map[string]int{}, map[uint64]report.Report{}
	var workers sync.WaitGroup
	for range max(1, *workersFlag) {
		workers.Go(func() {
			for seed, episodes := s.next(); episodes > 0 && !t.Failed(); seed, episodes = s.next() {
				if err := s.simulate(t, seed, episodes); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			}
		})
	}
	workers.Wait()
}

// next returns the seed and the number of episodes for the next simulator run. It returns 0 episodes once
// the search is complete.
func (s *search) next() (seed uint64, episodes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.failed) < s.maxFailures {
		episodes = min(episodesPerNetwork, s.episodes-s.running-s.finished)
	}
	seed = *seedFlag + s.networks
	s.networks++
	s.running += episodes
	return seed, episodes
}

// simulate runs one simulator process, with its files in /dev/shm if there is enough space.
func (s *search) simulate(t *testing.T, seed uint64, episodes int) error {
	dir, err := os.MkdirTemp(memoryDir(), "simulation")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.binary, "-dir", dir,
		"-seed", fmt.Sprint(seed), "-episodes", fmt.Sprint(episodes), "-scenario", s.scenario, "-find", s.kinds)
	var stderr strings.Builder
	cmd.Stderr, cmd.Cancel = &stderr, func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
	var r report.Report
	if output, err := cmd.Output(); cmd.ProcessState == nil {
		return err
	} else if err != nil {
		first, _, _ := strings.Cut(stderr.String(), "\n")
		r.Failure, r.Trace = report.Failf(report.Crash, "%v: %s", err, first), stderr.String()
	} else if err := json.Unmarshal(output, &r); err != nil {
		return fmt.Errorf("read the report: %w: %.200s", err, output)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.running -= episodes
	s.finished += max(1, r.Episodes)
	s.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	for name, n := range r.Counts {
		s.counts[name] += n
	}
	if r.Failure != nil {
		t.Logf("seed %d ended with %s", seed, r.Failure)
		if s.kinds == "" || slices.Contains(strings.Split(s.kinds, ","), string(r.Failure.Kind)) {
			s.failed[seed] = r
		}
	}
	return nil
}

// memoryDir returns a directory in memory, or "" for the default temporary directory. A container's /dev/shm is often so
// small that nodes would stop for lack of space.
func memoryDir() string {
	const dir, needed = "/dev/shm", 2 << 30
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil || fs.Bavail*uint64(fs.Bsize) < needed {
		return ""
	}
	return dir
}
