package sweep

import (
	_ "embed"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"

	"github.com/tallystick/tallystick/node/storage/chainproof"
)

//go:embed ranges.txt
var table string

// ranges has the rows of the table, by field.
var ranges = func() map[string]string {
	rows := map[string]string{}
	for line := range strings.Lines(table) {
		if name, text, _ := strings.Cut(strings.TrimSpace(line), " "); name != "" && name != "#" {
			rows[name] = strings.TrimSpace(text)
		}
	}
	return rows
}()

func isExcluded(row string) bool { return strings.HasPrefix(ranges[row], "excluded: ") }
func isExact(row string) bool    { return strings.HasPrefix(ranges[row], "exactly ") }

var number = regexp.MustCompile(`\b\d+\b`)

// limits returns 0, 1, and each number in a row with its successor, in ascending order.
func limits(row string) []int64 {
	all := []int64{0, 1}
	for _, text := range number.FindAllString(ranges[row], -1) {
		n := must(strconv.ParseInt(text, 10, 64))
		all = append(all, n, n+1)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Gaps compares a node's channels with the table and the cases. It describes each channel, message or field that is
// neither swept nor excluded, and each row that names no field.
func Gaps(registered []*p2p.ChannelDescriptor) (gaps []string) {
	found, swept := inventory{}, map[string]bool{}
	for _, channel := range registered {
		found.add(reflect.TypeOf(channel.MessageType))
		if !slices.ContainsFunc(subjects, func(s *subject) bool { return s.channel == channel.ID }) {
			gaps = append(gaps, fmt.Sprintf("channel %#x has no subject", channel.ID))
		}
	}
	found.add(reflect.TypeFor[bcproto.Message]())
	found.add(reflect.TypeFor[chainproof.Proof]())
	for _, s := range subjects {
		found.add(s.root)
		swept[s.root.String()] = true
	}
	for _, c := range Cases() {
		for _, f := range c.fields {
			swept[f.row] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if found[name] && ranges[name] == "" {
			gaps = append(gaps, name+" has no row in ranges.txt")
		} else if !swept[name] && !isExcluded(name) {
			gaps = append(gaps, name+" has no case, and is not excluded")
		}
	}
	for _, row := range slices.Sorted(maps.Keys(ranges)) {
		if !found[row] {
			gaps = append(gaps, row+" is in ranges.txt, but in no message")
		}
	}
	return gaps
}

// inventory maps the names of fields to true, and those of the alternative messages of a oneof to false.
type inventory map[string]bool

// add adds everything that a type contains. It skips CometBFT's decoded types, whose protobuf forms are sent.
func (in inventory) add(t reflect.Type) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if !isStruct(t) || t.PkgPath() == "github.com/cometbft/cometbft/types" {
		return
	}
	for _, f := range structFields(t) {
		row := rowOf(t, f)
		if in[row] = true; !isExcluded(row) {
			in.add(f.Type)
		}
	}
	for _, wrapper := range alternatives(t) {
		if inner := wrapper.Elem().Field(0).Type; inner.Kind() == reflect.Pointer {
			in[inner.Elem().String()], wrapper = false, inner
		}
		in.add(wrapper)
	}
}

// must is for calls that fail only if this package has a bug.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
