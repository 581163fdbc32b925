package live

import (
	"net/http"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// Notification is the data of a `block` event with the `notify` parameter. Such a stream never reads the database.
type Notification struct {
	Height uint64 `json:"height"`
	// Changed is true if the accounts' funds moved since the previous event, or if the hub does not know whether
	// they did, as when a client resumes.
	Changed bool `json:"changed"`
}

// parseNotify parses the `notify` parameter of a request that filterByAccount has returned. If the parameter is
// invalid, it responds and ok is false.
func (h *Hub) parseNotify(w http.ResponseWriter, r *http.Request, value string) (notify, ok bool) {
	switch {
	case value == "" || value == "false":
		return false, true
	case value != "true":
		h.o.Refuse(w, http.StatusUnprocessableEntity, "the `notify` parameter must be true or false")
	case apikey.BindingOf(r.Context()) == nil:
		h.o.Refuse(w, http.StatusUnprocessableEntity, "the `notify` parameter requires `account`, or a key that is bound to accounts")
	default:
		return true, true
	}
	return false, false
}

func (s stream) notify(height uint64, changed bool) bool {
	return s.write(encode("block", height, Notification{height, changed}))
}
