package index

import (
	"cmp"
	"context"
	commandline "flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// market is a generated chain. Its first blocks create accounts in random order, and every fourth account also gets a
// second asset. Later blocks have transfers between random holders. All payments have varied amounts and random references.
type market struct {
	*finished
	second   crypto.Address
	size     int // the number of accounts
	perBlock int // transfers in a block

	// Block `first` becomes available at the time `began`. Another block follows every `interval`, up to block `top`.
	first, top ledger.Height
	began      time.Time
	interval   time.Duration
}

const accountsPerBlock = 2000

func newMarket(t testing.TB, size int) *market {
	m := &market{finished: newFinished(t, 1, 0, 1), size: size}
	m.blocks, m.each = 1<<20, 0
	for _, e := range m.genesis.Events {
		if e.Type == ledger.EventAssetCreated && e.Asset != m.asset {
			m.second = e.Asset
		}
	}
	for _, asset := range []crypto.Address{m.asset, m.second} {
		m.genesis.Events = append(m.genesis.Events, ledger.Event{Type: ledger.EventIssue, Asset: asset, To: m.accounts[0], Amount: ledger.NewAmount(1 << 60)})
	}
	return m
}

// funded returns the height at which all accounts have been created.
func (m *market) funded() ledger.Height { return ledger.Height(m.size / accountsPerBlock) }

func (m *market) timeOf(h ledger.Height) time.Time {
	return m.began.Add((time.Duration(h) - time.Duration(m.first)) * m.interval)
}

func (m *market) Height(context.Context) (ledger.Height, error) {
	if m.interval == 0 {
		return m.top, nil
	}
	return min(m.top, m.first+ledger.Height(time.Since(m.began)/m.interval)), nil
}

func (m *market) WaitHeight(ctx context.Context, h ledger.Height) error {
	if h > m.top {
		<-ctx.Done()
	}
	awake.Sleep(ctx, time.Until(m.timeOf(h)))
	return ctx.Err()
}

func (m *market) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if head, _ := m.Height(ctx); h > head {
		return nil, nil
	}
	b, err := m.finished.Block(ctx, h)
	if h == 0 {
		return b, err
	}
	if m.interval > 0 {
		b.Time = ledger.UnixTime(m.timeOf(h).Unix())
	}
	random := rand.New(rand.NewPCG(uint64(h), 0))
	if h <= m.funded() {
		m.fund(b, random)
		return b, err
	}
	for range m.perBlock {
		asset, step := m.asset, 1
		if random.IntN(4) == 0 {
			asset, step = m.second, 4
		}
		from, to := numberedAccount(step*random.IntN(m.size/step)), numberedAccount(step*random.IntN(m.size/step))
		addTransfer(b, from, 250, ledger.Event{Type: ledger.EventTransfer, From: from, To: to, Asset: asset,
			Amount: variedAmount(random, 1, 6), Reference: randomReference(random)})
	}
	return b, err
}

func (m *market) fund(b *explorer.Block, random *rand.Rand) {
	var events []ledger.Event
	for i := range accountsPerBlock {
		to := numberedAccount(int(b.Height-1)*accountsPerBlock + i)
		pay := func(asset crypto.Address) ledger.Event {
			return ledger.Event{Type: ledger.EventTransfer, From: m.accounts[0], To: to, Asset: asset, Amount: variedAmount(random, 8, 10),
				Reference: randomReference(random)}
		}
		events = append(events, ledger.Event{Type: ledger.EventAccountCreated, Account: to}, pay(m.asset))
		if i%4 == 0 {
			events = append(events, pay(m.second))
		}
	}
	addTransfer(b, m.accounts[0], 40*len(events), events...)
}

func randomReference(random *rand.Rand) string { return fmt.Sprintf("%016x", random.Uint64()) }

// variedAmount returns a random amount between 10^low and 10^high, with a log-uniform distribution.
func variedAmount(random *rand.Rand, low, high float64) ledger.Amount {
	return ledger.NewAmount(uint64(math.Pow(10, low+(high-low)*random.Float64())))
}

var (
	costAccounts = commandline.Int("cost.accounts", 500*accountsPerBlock, "the number of accounts in BenchmarkCost")
	costDatabase = commandline.String("cost.database", "", "a database in which BenchmarkCost keeps its accounts for later runs")
)

// BenchmarkCost measures the index's CPU time and written bytes per transfer among a million accounts, including the
// work that it defers. Under scripts/postgres, it uses PostgreSQL, and does not count the server's resources.
//
//	go test ./explorer/index -run '^$' -bench Cost -benchtime 1x -timeout 1h
func BenchmarkCost(b *testing.B) {
	useDefaultRankLimits(b)
	d, ok := explorertest.Postgres(b)
	if !ok {
		d = explorertest.SQLite(b)
	}
	d.Where = cmp.Or(*costDatabase, d.Where)
	scale, accounts := 500, *costAccounts
	if testing.Short() {
		scale, accounts = 1, accountsPerBlock
	}
	if accounts <= 0 || accounts%accountsPerBlock != 0 {
		b.Fatalf("-cost.accounts is %d; want a positive multiple of %d", accounts, accountsPerBlock)
	}
	db, m := d.Open(b), newMarket(b, accounts)
	if height, _ := db.Height(); height < m.funded() {
		m.index(b, db, int(m.funded()-height))
	}
	for _, load := range []struct {
		name             string
		blocks, perBlock int
		interval         time.Duration
	}{
		{"backlog", scale/4 + 1, 1000, 0},
		{"2000-per-second", scale/5 + 1, 500, 250 * time.Millisecond},
		{"500-per-second", 8 * scale, 25, 50 * time.Millisecond}, // runs long enough for the holder ranking to be updated
		{"100-per-second", 8 * scale, 5, 50 * time.Millisecond},
	} {
		b.Run(load.name, func(b *testing.B) {
			m.perBlock, m.interval = load.perBlock, load.interval
			transfers := float64(b.N * load.blocks * load.perBlock)
			cpu := cpuTime(b)
			written, stored := writtenBytes()
			elapsed := m.index(b, db, b.N*load.blocks)
			b.ReportMetric(transfers/elapsed.Seconds(), "transfers/s")
			b.ReportMetric(float64((cpuTime(b)-cpu).Microseconds())/transfers, "CPU-µs/transfer")
			writtenAfter, storedAfter := writtenBytes()
			b.ReportMetric(float64(writtenAfter-written)/1000/transfers, "KB/transfer")
			b.ReportMetric(float64(storedAfter-stored)/1000/transfers, "disk-KB/transfer")
		})
	}
}

// index adds blocks to the chain, and returns how long it took to index them. Before returning, it waits for the
// indexer's background writes to finish.
func (m *market) index(b *testing.B, db *store.Store, blocks int) time.Duration {
	height, _ := db.Height()
	m.first = height + 1
	m.top = height + ledger.Height(blocks)
	m.began = time.Now()
	ctx, cancel := context.WithCancel(b.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- New(db, m, Options{Fatal: true, Reconcile: -1}).Run(ctx)
		cancel()
	}()
	_ = db.Wait(ctx, m.top) // an error here means that Run failed, which is checked below
	elapsed := time.Since(m.began)
	for idle := testing.Short(); !idle; {
		before, _ := writtenBytes()
		awake.Sleep(ctx, 3*time.Second)
		after, _ := writtenBytes()
		idle = after <= before+10_000
	}
	cancel()
	if err := <-ended; err != nil {
		b.Fatal(err)
	}
	return elapsed
}

func cpuTime(b *testing.B) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		b.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// writtenBytes returns the bytes that this process has written to files and sockets, and the bytes that the kernel
// must store as a result, in whole blocks. Only Linux reports them.
func writtenBytes() (written, stored int64) {
	if text, err := os.ReadFile("/proc/self/io"); err == nil {
		var other int64
		fmt.Sscanf(string(text), "rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d\nread_bytes: %d\nwrite_bytes: %d",
			&other, &written, &other, &other, &other, &stored)
	}
	return written, stored
}
