package sweep

import (
	"bytes"
	"reflect"
	"slices"
	"strings"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// Case is one message to deliver.
type Case struct {
	Name    string
	subject *subject
	votes   *voteKind // the honest votes that replace those in the message; may be nil
	fields  []field   // the fields that get the value
	value   value
}

// Subject returns the name of the valid message from which the case is derived.
func (c Case) Subject() string { return c.subject.name }

// Route returns the way in which the case is delivered.
func (c Case) Route() Route { return c.subject.route }

// IsControl reports whether the case is the unchanged message.
func (c Case) IsControl() bool { return c.Name == c.subject.name }

// Cases returns all cases, grouped by subject. Each subject's control comes first.
func Cases() (all []Case) {
	for _, s := range subjects {
		fields := fieldsOf(s.root)
		all = append(all, Case{Name: s.name, subject: s})
		for _, f := range fields {
			all = append(all, s.valueCases(f.path, f)...)
		}
		all = append(append(all, s.namesakeCases(fields)...), s.voteCases(fields)...)
	}
	return all
}

func (s *subject) valueCases(path string, fields ...field) (all []Case) {
	for _, v := range valuesOf(fields[0]) {
		all = append(all, Case{Name: s.name + ":" + path + "=" + v.name, subject: s, fields: fields, value: v})
	}
	return all
}

// namesakeCases change all fields of one name and type together, to pass the checks that only compare them.
func (s *subject) namesakeCases(fields []field) (all []Case) {
	name := func(f field) string { return f.path[strings.LastIndex(f.path, ".")+1:] }
	for _, f := range fields {
		same := slices.DeleteFunc(slices.Clone(fields), func(o field) bool { return o.typ != f.typ || name(o) != name(f) })
		if len(same) > 1 && same[0].path == f.path {
			all = append(all, s.valueCases("*."+name(f), same...)...)
		}
	}
	return all
}

// voteCases present each kind of honest vote as the message's votes. The kinds differ in what they leave empty, so each is
// also combined with each empty structure.
func (s *subject) voteCases(fields []field) (all []Case) {
	if !slices.ContainsFunc(fields, func(f field) bool {
		return f.typ == reflect.TypeFor[*cmtproto.Commit]() || f.typ == reflect.TypeFor[*cmtproto.Vote]()
	}) {
		return nil
	}
	for _, kind := range voteKinds {
		name := s.name + ":votes=" + kind.name
		all = append(all, Case{Name: name, subject: s, votes: kind})
		for _, f := range fields {
			if isStruct(f.typ) {
				all = append(all, Case{Name: name + "," + f.path + "=empty", subject: s, votes: kind, fields: []field{f}, value: emptyValue()})
			}
		}
	}
	return all
}

// apply changes a valid message, and seals it. It reports whether the result must not be committed.
func (c Case) apply(m *Member, message any) (outOfRange bool) {
	root := reflect.ValueOf(message)
	m.seal(message, func() {})
	valid := marshal(message)
	if c.votes != nil {
		m.replaceVotes(message, c.votes)
	}
	values := make([]reflect.Value, len(c.fields))
	for i, f := range c.fields {
		values[i] = reflect.Zero(f.typ)
		if v := c.value.from(f.find(root.Elem(), m.own), m); v != nil {
			values[i] = reflect.ValueOf(v).Convert(f.typ)
		}
	}
	set := func() {
		for i, f := range c.fields {
			f.find(root.Elem(), m.own).Set(values[i])
		}
	}
	set()
	m.seal(message, set)
	return c.votes == nil && len(c.fields) == 1 && isExact(c.fields[0].row) && !bytes.Equal(valid, marshal(message))
}
