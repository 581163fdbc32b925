package ledger

import (
	"encoding/hex"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// fielded is implemented by operations, actions and the structs within them. The fields
// method declares the fields once for all encodings: it defines their names and order
// in JSON and EIP-712, and their order in RLP. It also declares the stateless
// validation rules.
type fielded interface {
	fields(v *visitor)
}

// visitor validates, encodes, decodes or hashes each field that it visits, depending on
// its mode.
type visitor struct {
	mode   visitMode
	w      *encoder // modeEncode: the output
	d      decoder  // modeDecode: the input
	record bool     // modeEncode, modeDecode: a state record, which encodes a zero address as the empty string
	m      *message // modeTypedData: the output
	fault  Code     // modeValidate: the first applicable code in order of precedence

	body *Body    // modeValidate: the enclosing body, or nil
	net  *Network // modeValidate: the body's network

	cause *Location // modeValidate: receives the location of the fault; nil except in LocateInvalid
}

// visitMode selects what a visitor does with each field.
type visitMode uint8

const (
	modeValidate  visitMode = iota // validates without modifying
	modeEncode                     // encodes RLP
	modeDecode                     // decodes RLP
	modeTypedData                  // adds to an EIP-712 message
)

// fields writes the fields of x as a list.
func (w *encoder) fields(x fielded) { w.visit(x, false) }

func (w *encoder) visit(x fielded, record bool) {
	outer := w.visitor // x may be nested in another value
	w.visitor = visitor{mode: modeEncode, w: w, record: record}
	n := w.visitor.enter()
	x.fields(&w.visitor)
	w.visitor.leave(n)
	w.visitor = outer
}

// fields reads a list into the fields of x, which must be empty.
func (d *decoder) fields(x fielded) { d.fieldsWith(new(visitor), x) }

// fieldsWith is like fields, but overwrites a visitor instead of allocating one.
func (d *decoder) fieldsWith(v *visitor, x fielded) {
	*v = visitor{mode: modeDecode, d: *d}
	n := v.enter()
	x.fields(v)
	v.leave(n)
	*d = v.d
}

// writeRecord writes a state record as a list of its fields.
func writeRecord[T any, P part[T]](w *encoder, x *T) { w.visit(P(x), true) }

// decodeRecord decodes and validates a record written by writeRecord.
func decodeRecord[T any, P part[T]](name string, value []byte) (x T, err error) {
	v := visitor{mode: modeDecode, d: decoder{rest: value}, record: true}
	n := v.enter()
	P(&x).fields(&v)
	v.leave(n)
	if !v.d.done() || faultOf(P(&x)) != Applied {
		return *new(T), fmt.Errorf("%s record %x is not well formed", name, value)
	}
	return x, nil
}

// readRecord reads a record from committed state. ok is false if it does not exist.
func readRecord[T any](r Reader, key []byte, decode func([]byte) (T, error)) (x T, ok bool, err error) {
	value, err := r.Get(key)
	if err != nil || len(value) == 0 {
		return x, false, err
	}
	x, err = decode(value)
	return x, err == nil, err
}

// faultOf validates the fields of x without reference to an enclosing body.
func faultOf(x fielded) Code {
	var v visitor
	x.fields(&v)
	return v.fault
}

// refuse records the code when `invalid` is true. If a code with higher precedence is already recorded, that
// code is kept.
func (v *visitor) refuse(invalid bool, code Code) { v.refuseField(invalid, code, "", "") }

// refuseField is like refuse, and names the field and the rule that it breaks.
func (v *visitor) refuseField(invalid bool, code Code, name, rule string) {
	if invalid && first(v.fault, code) != v.fault {
		v.fault = code
		if v.cause != nil {
			*v.cause = Location{Field: name, Rule: rule}
		}
	}
}

// limit refuses a string or a list that is longer than `most` units.
func (v *visitor) limit(name string, length, most int, units string) {
	if length <= most {
		return
	}
	rule := ""
	if v.cause != nil { // validation alone must not allocate for each invalid field
		rule = "must have at most " + strconv.Itoa(most) + " " + units
	}
	v.refuseField(true, CodeLimitExceeded, name, rule)
}

// element validates one element of a list.
func (v *visitor) element(list string, index int, x fielded) {
	before := v.fault
	x.fields(v)
	if v.cause != nil && v.fault != before {
		v.cause.List, v.cause.Index = list, index
	}
}

// address visits an address that must not be zero.
func (v *visitor) address(name string, a *crypto.Address) {
	v.addressOrNone(name, a)
	v.refuseField(a.IsZero(), CodeInvalidField, name, "must not be the zero address")
}

func (v *visitor) addressOrNone(name string, a *crypto.Address) {
	switch {
	case v.mode == modeEncode && v.record:
		v.w.optional(a[:])
	case v.mode == modeEncode:
		v.w.address(*a)
	case v.mode == modeDecode && v.record:
		v.d.optional(a[:])
	case v.mode == modeDecode:
		*a = v.d.address()
	case v.mode == modeTypedData:
		v.m.add(name, "address", crypto.EncodeAddress(*a), func() any { return a.String() })
	}
}

// addresses visits a list of addresses, none of which may be zero.
func (v *visitor) addresses(name string, all *[]crypto.Address) {
	if v.mode == modeTypedData {
		addWords(v.m, name, "address[]", *all, func(a crypto.Address) ([32]byte, any) { return crypto.EncodeAddress(a), a.String() })
		return
	}
	values(v, all, func(a *crypto.Address) { v.address(name, a) })
}

// amount visits an amount that must be above zero.
func (v *visitor) amount(name string, a *Amount) {
	v.amountOrZero(name, a)
	v.refuseField(a.IsZero(), CodeZeroAmount, name, "must be above zero")
}

func (v *visitor) amountOrZero(name string, a *Amount) {
	switch v.mode {
	case modeEncode:
		v.w.amount(*a)
	case modeDecode:
		*a = v.d.amount()
	case modeTypedData:
		v.m.add(name, "uint128", a.Bytes32(), func() any { return a.String() })
	}
}

// uint visits an integer that must be at most MaxJSONInteger.
func (v *visitor) uint(name string, n *uint64) {
	switch v.mode {
	case modeEncode:
		v.w.uint(*n)
	case modeDecode:
		*n = v.d.uint()
	case modeTypedData:
		v.m.add(name, "uint64", crypto.EncodeUint(*n), func() any { return strconv.FormatUint(*n, 10) })
	}
	v.refuseField(*n > MaxJSONInteger, CodeInvalidField, name, "must be below 2^53")
}

// The `small` function visits an integer of up to 32 bits, which JSON carries as a number.
func small[T ~uint8 | ~uint16 | ~uint32](v *visitor, name string, n *T) {
	smallUpTo(v, name, n, ^T(0))
}

func smallUpTo[T ~uint8 | ~uint16 | ~uint32](v *visitor, name string, n *T, limit T) {
	switch v.mode {
	case modeEncode:
		v.w.uint(uint64(*n))
	case modeDecode:
		*n = T(v.d.uintUpTo(uint64(limit)))
	case modeTypedData:
		typ := "uint" + strconv.Itoa(bits.Len32(uint32(^T(0))))
		v.m.add(name, typ, crypto.EncodeUint(uint64(*n)), func() any { return uint32(*n) })
	}
	v.refuseField(*n > limit, CodeInvalidField, name, "is out of range")
}

// bool visits a Boolean, which is encoded as 0 or 1.
func (v *visitor) bool(name string, b *bool) {
	n := uint8(0)
	if *b {
		n = 1
	}
	if v.mode == modeTypedData {
		v.m.add(name, "bool", crypto.EncodeUint(uint64(n)), func() any { return *b })
		return
	}
	smallUpTo(v, name, &n, 1)
	if v.mode == modeDecode {
		*b = n == 1
	}
}

func (v *visitor) bytes32(name string, b *[32]byte) {
	switch v.mode {
	case modeEncode:
		v.w.bytes(b[:])
	case modeDecode:
		v.d.fixed(b[:])
	case modeTypedData:
		v.m.add(name, "bytes32", *b, func() any { return "0x" + hex.EncodeToString(b[:]) })
	}
}

// bytes32OrNone visits 32 bytes that are encoded in RLP as the empty string if they are
// all zero.
func (v *visitor) bytes32OrNone(name string, b *[32]byte) {
	switch v.mode {
	case modeEncode:
		v.w.optional(b[:])
	case modeDecode:
		v.d.optional(b[:])
	default:
		v.bytes32(name, b)
	}
}

func (v *visitor) string(name string, s *string) {
	switch v.mode {
	case modeEncode:
		v.w.string(*s)
	case modeDecode:
		*s = string(v.d.bytes())
	case modeTypedData:
		v.m.add(name, "string", crypto.EncodeString(*s), func() any { return *s })
	}
}

// text visits a string that must be accepted by the `valid` function and be at most `limit` bytes long.
func (v *visitor) text(name string, s *string, limit int, valid func(string) bool) {
	if v.mode != modeValidate {
		v.string(name, s)
		return
	}
	v.limit(name, len(*s), limit, "bytes")
	if !valid(*s) {
		v.refuseField(strings.Trim(*s, " ") == "", CodeInvalidField, name, "must not be blank")
		v.refuseField(true, CodeInvalidField, name, "has a character that is not allowed")
	}
}

// reference visits the sender's optional reference.
func (v *visitor) reference(s *string) {
	v.text("reference", s, MaxReferenceBytes, validText)
	v.optional()
}

// nodeIDs visits a list of node IDs, which must be ascending. In EIP-712 each is a
// bytes20, which is padded on the right.
func (v *visitor) nodeIDs(name string, nodes *NodeIDs) {
	switch v.mode {
	case modeEncode:
		values(v, (*[]NodeID)(nodes), func(n *NodeID) { v.w.bytes(n[:]) })
	case modeDecode:
		values(v, (*[]NodeID)(nodes), func(n *NodeID) { v.d.fixed(n[:]) })
	case modeTypedData:
		addWords(v.m, name, "bytes20[]", *nodes, func(n NodeID) (word [32]byte, shown any) {
			copy(word[:], n[:])
			return word, "0x" + n.String()
		})
	case modeValidate:
		v.limit(name, len(*nodes), MaxNodes, "items")
		v.refuse(!validNodes(*nodes), CodeInvalidField)
	}
}

// part is a pointer to a struct that is an element of a list in an operation.
type part[T any] interface {
	*T
	fielded
}

// list visits a list of structs of the type that typ describes.
func list[T any, P part[T]](v *visitor, name string, typ *structType, parts *[]T) {
	n := v.enter()
	items[T, P](v, name, typ, parts)
	v.leave(n)
}

// items is like the `list` function, but adds no enclosing RLP list. The elements must be the only content of
// the current list.
func items[T any, P part[T]](v *visitor, name string, typ *structType, parts *[]T) {
	if v.mode == modeTypedData {
		v.m.array(name, typ, len(*parts), func(i int) fielded { return P(&(*parts)[i]) })
		return
	}
	if v.mode == modeValidate {
		for i := range *parts {
			v.element(name, i, P(&(*parts)[i]))
		}
		return
	}
	each(v, parts, func(one *T) {
		n := v.enter()
		P(one).fields(v)
		v.leave(n)
	})
}

// values visits a list of non-struct values. It does not support typed data.
func values[T any](v *visitor, all *[]T, visit func(*T)) {
	n := v.enter()
	each(v, all, visit)
	v.leave(n)
}

// The `each` function visits every element of a list. When decoding, it appends elements until the current RLP
// list is exhausted.
func each[T any](v *visitor, all *[]T, visit func(*T)) {
	if v.mode != modeDecode {
		for i := range *all {
			visit(&(*all)[i])
		}
		return
	}
	*all = slices.Grow(*all, v.d.capacity(len(crypto.Address{})))
	for len(v.d.rest) > 0 && !v.d.bad {
		*all = append(*all, *new(T))
		visit(&(*all)[len(*all)-1])
	}
}

// nesting saves a visitor's position when it enters a list.
type nesting struct {
	begin int
	outer decoder
}

// enter starts a nested RLP list.
func (v *visitor) enter() (n nesting) {
	switch v.mode {
	case modeEncode:
		n.begin = v.w.list()
	case modeDecode:
		n.outer = v.d
		v.d = n.outer.list()
	}
	return n
}

// leave finishes the list that visitor.enter started.
func (v *visitor) leave(n nesting) {
	switch v.mode {
	case modeEncode:
		v.w.end(n.begin)
	case modeDecode:
		n.outer.close(v.d)
		v.d = n.outer
	}
}

// structType describes a type for EIP-712 and JSON. It is derived by visiting the
// type's fields.
type structType struct {
	name   string
	fields []TypedField
	parts  []*structType // element types of its list fields
	form   jsonfile.Schema
	hash   crypto.Hash // the EIP-712 type hash
}

// typeOf returns the description of the type of x, which must be empty.
func typeOf(name string, x fielded) *structType {
	t := &structType{name: name, form: jsonfile.Schema{}} // a nil schema would accept any field
	x.fields(&visitor{mode: modeTypedData, m: &message{typ: t}})
	t.hash = crypto.TypeHash(t.encoded())
	return t
}

// optional marks the last visited field as optional in JSON.
func (v *visitor) optional() {
	if v.mode == modeTypedData && v.m.typ != nil {
		form := v.m.typ.form
		form[len(form)-1].Optional = true
	}
}

// encoded implements EIP-712's encodeType: the type itself, followed by the types that
// it refers to, sorted by name.
func (t *structType) encoded() string {
	parts := mapped(t.parts, (*structType).encoded)
	slices.Sort(parts)
	fields := mapped(t.fields, func(f TypedField) string { return f.Type + " " + f.Name })
	return t.name + "(" + strings.Join(fields, ",") + ")" + strings.Join(parts, "")
}
