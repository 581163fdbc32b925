//go:build long

package network

import (
	"os"
	"testing"

	"github.com/tallystick/tallystick/test/byzantine"
)

// asLiar is the first argument by which this program is a validator that lies, and no test.
const asLiar = "byzantine"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == asLiar {
		os.Exit(byzantine.Main(os.Args[2:]))
	}
	Main(m)
}
