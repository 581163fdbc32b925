package store

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestValuesRoundTripThroughTheRowBuffer(t *testing.T) {
	row := []any{int64(math.MinInt64), int64(math.MaxInt64), int64(0), "", strings.Repeat("é", 300), []byte{}, []byte{0, 1}, nil, []byte(nil)}
	b := rowBuffer{table: &Table{columns: make([]string, len(row))}}
	b.add(row)
	b.add(row)
	row[len(row)-1] = nil // a nil slice is NULL, but an empty slice is not
	for _, key := range b.keys {
		if got := b.appendRow(nil, key); !reflect.DeepEqual(got, row) {
			t.Errorf("got %#v, want %#v", got, row)
		}
	}
}

func TestBufferSortsRowsByKeyThenByInsertionOrder(t *testing.T) {
	b := rowBuffer{table: Subjects}
	for position, subject := range []string{"b", "a", "b", "a"} {
		b.add([]any{[]byte(subject), int64(position)})
	}
	var got []int64
	for _, key := range slices.Sorted(slices.Values(b.keys)) {
		got = append(got, b.appendRow(nil, key)[1].(int64))
	}
	if want := []int64{1, 3, 0, 2}; !slices.Equal(got, want) {
		t.Errorf("the positions are %v, want %v", got, want)
	}
}

func TestWriterFlushesOnlyTheRowBuffersThatExceedTheirSizeLimit(t *testing.T) {
	ctx := t.Context()
	s, err := Open(ctx, t.TempDir()+"/explorer.db")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	w, err := s.Writer(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	large := make([]byte, maxSequentialBytes)
	w.Add(Subjects, large, int64(1))
	w.Add(ValidatorSets, int64(1), int64(1), large)
	if err := w.FlushIfLarge(ctx); err != nil {
		t.Fatal(err)
	}
	var scattered, sequential int
	err = w.QueryRow(ctx, "SELECT (SELECT count(*) FROM subjects), (SELECT count(*) FROM validator_sets)").Scan(&scattered, &sequential)
	if err != nil || scattered != 0 || sequential != 1 {
		t.Errorf("wrote %d scattered and %d sequential rows, want 0 and 1: %v", scattered, sequential, err)
	}
}
