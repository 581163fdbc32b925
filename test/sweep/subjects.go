package sweep

import (
	"reflect"
	"slices"
)

// subject is a valid message in one situation.
type subject struct {
	name    string
	route   Route
	channel byte
	joining bool // the connection announces only the channels of `tally join`
	dials   bool // the subject opens its own connection
	answers bool // the node's requests on the channel are left for the subject to answer
	inRound bool // the message matters only while the member's turn lasts
	commits bool // the control must be committed
	refused bool // the control may end the connection

	// redundant is optional. It reports whether a case of the route Turn is not worth a turn.
	redundant func(*delivery) bool

	root    reflect.Type
	deliver func(*delivery) error
}

var subjects = slices.Concat(signedSubjects(), roundSubjects(), serviceSubjects(), historySubjects(), connectionSubjects(), newcomerSubjects())

// scripted completes a subject whose script passes a *T through `changed`, and sends it.
func scripted[T any](s subject, script func(*delivery) error) *subject {
	s.root, s.deliver = reflect.TypeFor[T](), script
	return &s
}

// plain completes a subject that sends one message to a validator.
func plain[T any](s subject, sample func(*delivery) *T) *subject {
	s.route = Peer
	return scripted[T](s, func(d *delivery) error {
		d.send(s.channel, changed(d, sample(d)))
		if s.joining { // a node holds back the message until it has this response, which it cannot request from such a peer
			d.send(historyChannel, &historyResponse{Kind: kindResponse})
		}
		return nil
	})
}
