package network

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Rounds returns a test's repetition count: `short` under go test -short, and `usual` otherwise. In a campaign,
// the count is CAMPAIGN_PERCENT percent of `full`, but never less than `usual`.
func Rounds(t testing.TB, short, usual, full int) int {
	t.Helper()
	if testing.Short() {
		return short
	}
	if !InCampaign() {
		return usual
	}
	text := os.Getenv("CAMPAIGN_PERCENT")
	percent, err := strconv.Atoi(text)
	if err != nil || percent < 1 || percent > 1000 {
		t.Fatalf("CAMPAIGN_PERCENT is %q: want a whole number from 1 to 1000", text)
	}
	return max(usual, full*percent/100)
}

// InCampaign reports whether the test was started by scripts/campaign.
func InCampaign() bool { return os.Getenv("CAMPAIGN_PERCENT") != "" }

// Random returns a random source with a fixed seed, or with CAMPAIGN_SEED if that is set. A seed
// reproduces a test's choices, but not the timing of its processes.
func Random(t testing.TB) *rand.Rand {
	t.Helper()
	seed := uint64(1)
	if text := os.Getenv("CAMPAIGN_SEED"); text != "" {
		given, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("CAMPAIGN_SEED is %q: want a whole number", text)
		}
		seed = given
	}
	t.Logf("CAMPAIGN_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}
