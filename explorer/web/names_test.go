//go:build long

package web

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// slowMembers blocks queries for members until the test releases them.
type slowMembers struct {
	nameQueries
	asked, answer chan struct{}
}

func (s *slowMembers) Members(context.Context) ([]query.Member, error) {
	s.asked <- struct{}{}
	<-s.answer
	return []query.Member{{Member: crypto.Address{1}, Name: "First Bank"}}, nil
}

// While one page waits for the members' names, other pages use the cached names.
func TestSlowMemberNameRefreshDoesNotBlockOtherPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slowMembers{asked: make(chan struct{}), answer: make(chan struct{})}
		n, done := &names{q: s}, make(chan struct{})
		ask := func() {
			go func() { n.Account(crypto.Address{1}); done <- struct{}{} }()
			<-s.asked
		}
		ask()
		s.answer <- struct{}{}
		<-done
		n.refreshed = time.Time{}
		ask()
		if got := n.Account(crypto.Address{1}); got != "First Bank" { // would deadlock if it waited for the query
			t.Errorf("it is called %q", got)
		}
		s.answer <- struct{}{}
		<-done
	})
}
