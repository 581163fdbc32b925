package pebbledb

import (
	"errors"
	"os"
	"testing"
)

func TestSeekLastReadsAnyRangeOfTheOriginalSnapshot(t *testing.T) {
	db, err := Open("seek", t.TempDir(), 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range "abcde" {
		err = errors.Join(err, db.Set([]byte{byte(k)}, []byte{}))
	}
	if err := errors.Join(err, engine(db).Flush(), db.Delete([]byte("c"))); err != nil {
		t.Fatal(err)
	}
	it, err := db.Iterator([]byte("m"), []byte("m"))
	if err := errors.Join(err, db.Delete([]byte("a")), db.Set([]byte("f"), []byte{})); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ start, end, want string }{{"d", "z", "ed"}, {"c", "d", ""}, {"a", "d", "ba"}, {"b", "e", "db"}, {"b", "e", "db"}} {
		got := ""
		for it.(*iterator).SeekLast([]byte(test.start), []byte(test.end)); it.Valid(); it.Next() {
			got += string(it.Key())
		}
		if got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
	if err := errors.Join(it.Error(), it.Close(), db.Close()); err != nil {
		t.Fatal(err)
	}
}

// A caller that checks for errors only after its last seek must not mistake a failed read for an empty range.
func TestSeekLastKeepsTheErrorOfAnEarlierRead(t *testing.T) {
	db, err := Open("seek", t.TempDir(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := errors.Join(db.Set([]byte("z"), []byte{}), engine(db).Flush(), db.Set([]byte("a"), []byte{})); err != nil {
		t.Fatal(err)
	}
	path := Tables(db)[0]
	table, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	table[0] ^= 1 // in the only data block
	if err := os.WriteFile(path, table, 0o600); err != nil {
		t.Fatal(err)
	}
	it, err := db.Iterator([]byte("m"), []byte("m"))
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	it.(*iterator).SeekLast([]byte("z"), []byte("zz"))
	it.(*iterator).SeekLast([]byte("a"), []byte("b"))
	if it.Valid() || !IsCorrupt(it.Error()) {
		t.Errorf("valid %v, error %v", it.Valid(), it.Error())
	}
}
