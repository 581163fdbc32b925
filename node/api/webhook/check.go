package webhook

import (
	"errors"
	"fmt"
)

// CheckStarts names each webhook that would stop for lack of a start, as far as its cursor file shows. It writes nothing, and
// needs only the Dir, NetworkID and NodeID of o. It skips a cursor file that it cannot read, which New reports.
func CheckStarts(hooks []Hook, o Options) error {
	s := &Sender{options: o}
	for _, h := range hooks {
		s.hooks = append(s.hooks, &hookSender{Hook: h, Sender: s, file: s.cursorFile(h.Name)})
	}
	var problems []error
	for _, w := range s.hooks {
		var stop *startError
		switch {
		case w.loadCursor() != nil || !w.isNew:
		case w.From == nil:
			stop = w.missingStart("from = 1 delivers all past blocks")
		case w.rejected != nil && w.rejected.From == *w.From:
			stop = w.rejected.explain()
		}
		if stop != nil {
			problems = append(problems, fmt.Errorf("webhook %s would stop, because %s: %s", w.Name, stop.cause, stop.remedy))
		}
	}
	return errors.Join(problems...)
}
