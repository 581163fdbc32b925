package nodecmd

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/cmd/internal/program"
)

// A restore loses the blocks that are newer than the backup, unless another node has them.
func TestAdviceForACorruptDatabaseWarnsAboutTheOnlyCopy(t *testing.T) {
	failure, _ := errors.AsType[*program.Failure](DatabaseFailure(io.ErrUnexpectedEOF))
	if !strings.Contains(failure.Hint, "if no other node has the chain") {
		t.Errorf("the hint is %q", failure.Hint)
	}
}
