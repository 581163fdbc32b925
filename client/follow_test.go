package client

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestFollowingReceiptsRequiresACursor(t *testing.T) {
	c, err := Dial(t.Context(), newFake(t, "net-a").URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var got error
	for _, got = range c.Follow(t.Context(), Receipts, wire.SubscribeOptions{Account: &crypto.Address{1}}) {
		break
	}
	if e, ok := errors.AsType[*Error](got); !ok || e.Name != NameStartRequired {
		t.Errorf("got %v, want %s", got, NameStartRequired)
	}
}
