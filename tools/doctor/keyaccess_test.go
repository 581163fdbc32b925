//go:build long

package doctor

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestDoctorAcceptsRootOwnedKeyFilesReadableByTheNodesGroup(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can change owners")
	}
	const node, staff = 65532, 50
	home := newNetwork(t, 1).Home(0)
	if err := errors.Join(os.Chmod(string(home), 0o775), os.Chmod(home.KeysDir(), 0o775), os.Chown(home.DataDir(), node, node)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		user, group int
		mode        fs.FileMode
		remedy      string
	}{
		"the Helm chart":           {0, node, 0o440, ""},
		"a world-readable secret":  {0, node, 0o444, "chmod 640"},
		"another group":            {0, staff, 0o440, "chmod 600"},
		"unnecessary group access": {node, node, 0o640, "chmod 600"},
	} {
		if err := errors.Join(os.Chown(home.NodeKeyFile(), c.user, c.group), os.Chmod(home.NodeKeyFile(), c.mode)); err != nil {
			t.Fatal(err)
		}
		found := keys(&evidence{home: home})
		if (len(found) == 0) != (c.remedy == "") || len(found) > 0 && !strings.HasPrefix(found[0].Remedy, c.remedy) {
			t.Errorf("%s: got %+v, want the remedy %q", name, found, c.remedy)
		}
	}
}
