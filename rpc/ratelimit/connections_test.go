package ratelimit

import "testing"

func TestConnectionLimitRespectsOpenFileLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ most, files, want int }{
		{4096, 0, 4096}, {4096, 1 << 20, 4096}, {4096, 256, 64}, {10, 256, 10}, {4096, 3, 1},
	} {
		if got := connections(c.most, c.files); got != c.want {
			t.Errorf("of %d connections and %d files: %d, want %d", c.most, c.files, got, c.want)
		}
	}
}
