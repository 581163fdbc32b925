package ledger

import (
	"encoding/hex"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/crypto"
)

// fielded is an operation, an action or a struct in one. Its method fields lists
// what it has, once for all of its forms: the names and the order are those of
// its JSON, of its EIP-712 type and, but for the names, of its RLP. Beside them
// stands what makes a value invalid by itself.
type fielded interface {
	fields(v *visitor)
}

// visitor does one thing with each field that it is shown.
type visitor struct {
	does   visit
	w      *encoder // writes to
	d      decoder  // reads from
	record bool     // writes, reads: a record of the state, where no address is the empty string
	m      *message // signs
	fault  Code     // judges: the first code, in order of precedence, that fits

	body *Body    // judges: where the fields stand; nil for none
	net  *Network // and for which network
}

// visit is what a visitor does.
type visit uint8

const (
	judges visit = iota // and changes nothing
	writes              // RLP
	reads               // RLP
	signs               // adds to an EIP-712 message
)

// fields writes what x has, as a list.
func (w *encoder) fields(x fielded) { w.visit(x, false) }

func (w *encoder) visit(x fielded, record bool) {
	outer := w.visitor // x may stand within another
	w.visitor = visitor{does: writes, w: w, record: record}
	n := w.visitor.enter()
	x.fields(&w.visitor)
	w.visitor.leave(n)
	w.visitor = outer
}

// fields reads what x has, which is empty, from a list.
func (d *decoder) fields(x fielded) {
	v := visitor{does: reads, d: *d}
	n := v.enter()
	x.fields(&v)
	v.leave(n)
	*d = v.d
}

// writeRecord writes a record of the state: a list of its fields.
func writeRecord[T any, P part[T]](w *encoder, x *T) { w.visit(P(x), true) }

// decodeRecord reads what writeRecord wrote, and judges it.
func decodeRecord[T any, P part[T]](name string, value []byte) (x T, err error) {
	v := visitor{does: reads, d: decoder{rest: value}, record: true}
	n := v.enter()
	P(&x).fields(&v)
	v.leave(n)
	if !v.d.done() || faultOf(P(&x)) != Applied {
		return *new(T), fmt.Errorf("%s record %x is not well formed", name, value)
	}
	return x, nil
}

// readRecord reads a record of committed state; ok is false where there is none.
func readRecord[T any](r Reader, key []byte, decode func([]byte) (T, error)) (x T, ok bool, err error) {
	value, err := r.Get(key)
	if err != nil || len(value) == 0 {
		return x, false, err
	}
	x, err = decode(value)
	return x, err == nil, err
}

// faultOf judges x by itself: by its own fields, wherever it stands.
func faultOf(x fielded) Code {
	var v visitor
	x.fields(&v)
	return v.fault
}

// refuse notes that a value is not valid.
func (v *visitor) refuse(invalid bool, code Code) {
	if invalid {
		v.fault = first(v.fault, code)
	}
}

// address is not zero.
func (v *visitor) address(name string, a *crypto.Address) {
	v.addressOrNone(name, a)
	v.refuse(a.IsZero(), CodeInvalidField)
}

func (v *visitor) addressOrNone(name string, a *crypto.Address) {
	switch {
	case v.does == writes && v.record:
		v.w.optional(a[:])
	case v.does == writes:
		v.w.address(*a)
	case v.does == reads && v.record:
		v.d.optional(a[:])
	case v.does == reads:
		*a = v.d.address()
	case v.does == signs:
		v.m.add(name, "address", crypto.EncodeAddress(*a), func() any { return a.String() })
	}
}

// amount is above zero.
func (v *visitor) amount(name string, a *Amount) {
	v.amountOrZero(name, a)
	v.refuse(a.IsZero(), CodeZeroAmount)
}

func (v *visitor) amountOrZero(name string, a *Amount) {
	switch v.does {
	case writes:
		v.w.amount(*a)
	case reads:
		*a = v.d.amount()
	case signs:
		v.m.add(name, "uint128", a.Bytes32(), func() any { return a.String() })
	}
}

// uint is at most MaxJSONInteger.
func (v *visitor) uint(name string, n *uint64) {
	switch v.does {
	case writes:
		v.w.uint(*n)
	case reads:
		*n = v.d.uint()
	case signs:
		v.m.add(name, "uint64", crypto.EncodeUint(*n), func() any { return strconv.FormatUint(*n, 10) })
	}
	v.refuse(*n > MaxJSONInteger, CodeInvalidField)
}

// small visits an integer that JSON carries as a number.
func small[T ~uint8 | ~uint16 | ~uint32](v *visitor, name string, n *T) {
	smallUpTo(v, name, n, ^T(0))
}

func smallUpTo[T ~uint8 | ~uint16 | ~uint32](v *visitor, name string, n *T, most T) {
	switch v.does {
	case writes:
		v.w.uint(uint64(*n))
	case reads:
		*n = T(v.d.uintUpTo(uint64(most)))
	case signs:
		typ := "uint" + strconv.Itoa(bits.Len32(uint32(^T(0))))
		v.m.add(name, typ, crypto.EncodeUint(uint64(*n)), func() any { return uint32(*n) })
	}
	v.refuse(*n > most, CodeInvalidField)
}

// bool is 0 or 1.
func (v *visitor) bool(name string, b *bool) {
	n := uint8(0)
	if *b {
		n = 1
	}
	smallUpTo(v, name, &n, 1)
	if v.does == reads {
		*b = n == 1
	}
}

func (v *visitor) bytes32(name string, b *[32]byte) {
	switch v.does {
	case writes:
		v.w.bytes(b[:])
	case reads:
		v.d.fixed(b[:])
	case signs:
		v.m.add(name, "bytes32", *b, func() any { return "0x" + hex.EncodeToString(b[:]) })
	}
}

// bytes32OrNone is, in RLP, the empty string where all bytes are zero.
func (v *visitor) bytes32OrNone(name string, b *[32]byte) {
	switch v.does {
	case writes:
		v.w.optional(b[:])
	case reads:
		v.d.optional(b[:])
	default:
		v.bytes32(name, b)
	}
}

func (v *visitor) string(name string, s *string) {
	switch v.does {
	case writes:
		v.w.string(*s)
	case reads:
		*s = string(v.d.bytes())
	case signs:
		v.m.add(name, "string", crypto.EncodeString(*s), func() any { return *s })
	}
}

// text is a string of at most so many bytes, and valid.
func (v *visitor) text(name string, s *string, most int, valid func(string) bool) {
	if v.does != judges {
		v.string(name, s)
		return
	}
	v.refuse(len(*s) > most, CodeLimitExceeded)
	v.refuse(!valid(*s), CodeInvalidField)
}

// reference is the sender's own, and may be left out.
func (v *visitor) reference(s *string) {
	v.text("reference", s, MaxReferenceBytes, validText)
	v.optional()
}

// nodeIDs ascend. In EIP-712 each is a bytes20, which is padded on the right.
func (v *visitor) nodeIDs(name string, nodes *NodeIDs) {
	switch v.does {
	case writes:
		v.w.nodes(*nodes)
	case reads:
		*nodes = v.d.nodes()
	case signs:
		addWords(v.m, name, "bytes20[]", *nodes, func(n NodeID) (word [32]byte, shown any) {
			copy(word[:], n[:])
			return word, "0x" + n.String()
		})
	case judges:
		v.refuse(len(*nodes) > MaxNodes, CodeLimitExceeded)
		v.refuse(!validNodes(*nodes), CodeInvalidField)
	}
}

// part is a pointer to a struct of which an operation has a list.
type part[T any] interface {
	*T
	fielded
}

// list visits a list of structs of a type.
func list[T any, P part[T]](v *visitor, name string, typ *structType, parts *[]T) {
	n := v.enter()
	items[T, P](v, name, typ, parts)
	v.leave(n)
}

// items visits a list of structs that is, in RLP, all that there is.
func items[T any, P part[T]](v *visitor, name string, typ *structType, parts *[]T) {
	if v.does == signs {
		v.m.array(name, typ, len(*parts), func(i int) fielded { return P(&(*parts)[i]) })
		return
	}
	each(v, parts, func(one *T) {
		n := v.enter()
		P(one).fields(v)
		v.leave(n)
	})
}

// values visits a list of values that are no structs, in a record.
func values[T any](v *visitor, all *[]T, visit func(*T)) {
	n := v.enter()
	each(v, all, visit)
	v.leave(n)
}

// each visits what is in a list, or there to be read into it.
func each[T any](v *visitor, all *[]T, visit func(*T)) {
	if v.does != reads {
		for i := range *all {
			visit(&(*all)[i])
		}
		return
	}
	for len(v.d.rest) > 0 && !v.d.bad {
		*all = append(*all, *new(T))
		visit(&(*all)[len(*all)-1])
	}
}

// nesting is where a visitor was when it entered a list.
type nesting struct {
	begin int
	outer decoder
}

// enter begins what has, in RLP, a list of its own.
func (v *visitor) enter() (n nesting) {
	switch v.does {
	case writes:
		n.begin = v.w.list()
	case reads:
		n.outer = v.d
		v.d = n.outer.list()
	}
	return n
}

// leave ends what enter began.
func (v *visitor) leave(n nesting) {
	switch v.does {
	case writes:
		v.w.end(n.begin)
	case reads:
		n.outer.close(v.d)
		v.d = n.outer
	}
}

// structType is what a visit finds out about a type.
type structType struct {
	name   string
	fields []TypedField
	parts  []*structType // those that its fields have lists of
	form   jsonfile.Schema
	hash   crypto.Hash // of the EIP-712 type
}

// typeOf finds out about the type of x, which is empty.
func typeOf(name string, x fielded) *structType {
	t := &structType{name: name}
	x.fields(&visitor{does: signs, m: &message{typ: t}})
	t.hash = crypto.TypeHash(t.encoded())
	return t
}

// optional says that JSON may leave the last field out.
func (v *visitor) optional() {
	if v.does == signs && v.m.typ != nil {
		form := v.m.typ.form
		form[len(form)-1].Optional = true
	}
}

// encoded is EIP-712's encodeType: the type, and then its parts by their names.
func (t *structType) encoded() string {
	parts := make([]string, len(t.parts))
	for i, p := range t.parts {
		parts[i] = p.encoded()
	}
	slices.Sort(parts)
	fields := make([]string, len(t.fields))
	for i, f := range t.fields {
		fields[i] = f.Type + " " + f.Name
	}
	return t.name + "(" + strings.Join(fields, ",") + ")" + strings.Join(parts, "")
}
