package comet

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/evidence"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func TestClassifyHandshakeError(t *testing.T) {
	for cause, want := range map[error]bool{
		sm.ErrAppBlockHeightTooHigh{CoreHeight: 4, AppHeight: 9}: true,
		sm.ErrAppBlockHeightTooLow{AppHeight: 4, StoreBase: 9}:   true,
		errors.New("permission denied"):                          false,
	} {
		flattened := fmt.Errorf("error during handshake: %v", cause) // as NewNode does
		err := classifyHandshakeError(flattened)
		if _, damaged := errors.AsType[*DamagedError](err); damaged != want || !errors.Is(err, flattened) {
			t.Errorf("%v: got %#v, want damaged=%t", cause, err, want)
		}
	}
}

func TestPanicAdvice(t *testing.T) {
	c := chaintest.New(t, rand.New(rand.NewPCG(1, 1)), 2)
	pool, err := evidence.NewPool(cometdb.NewMemDB(), c.Store, cometstore.NewBlockStore(cometdb.NewMemDB()))
	must(t, err)
	noHeader := pool.CheckEvidence(types.EvidenceList{c.DoubleVote(t, 1)})
	for reason, want := range map[string]string{
		fmt.Sprint(noHeader): "fetched the header from its peers",
		"block time 2026-01-02 is too far in the future (wall clock 2026-01-01 + tolerance 1m0s)": "clock is more than 1m0s behind",
		"wrong Block.Header.AppHash": "",
	} {
		if got := panicAdvice(reason, time.Minute); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got the advice %q, want %q", reason, got, want)
		}
	}
}
