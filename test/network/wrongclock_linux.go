package network

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

// clockAhead returns the environment variable that offsets the clock of a binary from buildWrongClock, in whole
// seconds. Durations are unaffected.
func clockAhead(d time.Duration) string { return "WRONG_CLOCK_AHEAD=" + d.String() }

// sharedClock is a fake clock that the test can advance. It is shared by processes that run the binary
// from buildWrongClock.
type sharedClock struct {
	file  string
	ahead *atomic.Int64 // the clock's offset in seconds, stored in a file that every process memory-maps
}

// newSharedClock returns a clock that shows the right time until it is advanced.
func newSharedClock(t testing.TB) *sharedClock {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "clock"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	const size = 8
	if err := file.Truncate(size); err != nil {
		t.Fatal(err)
	}
	memory, err := syscall.Mmap(int(file.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Munmap(memory) })
	return &sharedClock{file.Name(), (*atomic.Int64)(unsafe.Pointer(&memory[0]))}
}

// variable returns the environment variable that makes a program read this clock.
func (c *sharedClock) variable() string { return "WRONG_CLOCK_FILE=" + c.file }

// now returns the clock's time, rounded down to a second like a block time.
func (c *sharedClock) now() time.Time { return time.Unix(time.Now().Unix()+c.ahead.Load(), 0) }

// advanceTo sets the clock to the given time, unless the clock has already passed it.
func (c *sharedClock) advanceTo(at time.Time) { c.ahead.Add(max(at.Unix()-c.now().Unix(), 0)) }

// wrongClockSource is compiled into tally. Go reads the system time through a function pointer, which this code
// redirects to a wrapper that adds the offset.
const wrongClockSource = `package main

/*
#include <stdint.h>
#include <time.h>

typedef int (*clock_function)(clockid_t, struct timespec *);

static clock_function right;
static int64_t *ahead;

static int wrong(clockid_t clock, struct timespec *now) {
	int result = right(clock, now);
	if (clock == CLOCK_REALTIME) {
		now->tv_sec += __atomic_load_n(ahead, __ATOMIC_SEQ_CST);
	}
	return result;
}

static uintptr_t put_ahead(uintptr_t function, int64_t *seconds) {
	right = (clock_function)function;
	ahead = seconds;
	return (uintptr_t)wrong;
}
*/
import "C"

import (
	"os"
	"syscall"
	"time"
	"unsafe"
)

//go:linkname vdsoClockgettimeSym runtime.vdsoClockgettimeSym
var vdsoClockgettimeSym uintptr

func init() {
	seconds, err := secondsAhead()
	if err != nil || vdsoClockgettimeSym == 0 {
		panic("this program can only run with a wrong clock, and where Linux tells the time without a system call")
	}
	vdsoClockgettimeSym = uintptr(C.put_ahead(C.uintptr_t(vdsoClockgettimeSym), seconds))
}

// secondsAhead returns the address of the clock's offset, which is either fixed or shared with the test.
func secondsAhead() (*C.int64_t, error) {
	path, shared := os.LookupEnv("WRONG_CLOCK_FILE")
	if !shared {
		ahead, err := time.ParseDuration(os.Getenv("WRONG_CLOCK_AHEAD"))
		fixedSeconds = C.int64_t(ahead / time.Second)
		return &fixedSeconds, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	memory, err := syscall.Mmap(int(file.Fd()), 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	return (*C.int64_t)(unsafe.Pointer(unsafe.SliceData(memory))), err
}

var fixedSeconds C.int64_t
`

var buildingWrongClock sync.Mutex

// buildWrongClock returns the path of a tally binary with an adjustable clock. It skips the test if there is no C
// compiler.
func buildWrongClock(t testing.TB) string {
	t.Helper()
	dir := Dir(t)
	buildingWrongClock.Lock()
	defer buildingWrongClock.Unlock()
	file := filepath.Join(dir, "tally-wrong-clock")
	source := filepath.Join(dir, "wrongclock.go")
	overlay := filepath.Join(dir, "overlay.json")
	if _, err := os.Stat(file); err == nil {
		return file
	}
	ask := func(command ...string) string {
		t.Helper()
		out, err := exec.Command("go", command...).Output()
		if err != nil {
			t.Fatalf("go %s: %v", strings.Join(command, " "), err)
		}
		return strings.TrimSpace(string(out))
	}
	if ask("env", "CGO_ENABLED") != "1" {
		t.Skip("a program whose clock is wrong needs a C compiler")
	}
	added := filepath.Join(ask("list", "-f", "{{.Dir}}", tally), "wrongclock.go")
	files, err := json.Marshal(map[string]any{"Replace": map[string]string{added: source}})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{source: wrongClockSource, overlay: string(files)} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// As in Build, go run caches the linked binary.
	if out, err := exec.Command("go", "run", "-overlay", overlay, "-exec", "cp", tally, file).CombinedOutput(); err != nil {
		t.Fatalf("build %s with a wrong clock: %v\n%s", tally, err, out)
	}
	return file
}
