package api

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // minimal containers have no time zone database

	"github.com/tallystick/tallystick/ledger"
)

// Zone is a time zone in which dates are read and times are shown. The zero value is UTC.
type Zone struct{ location *time.Location }

// zoneName matches IANA names. It excludes a host's other zone files, such as localtime and right/UTC.
var zoneName = regexp.MustCompile(`^[A-Z][\w+-]*(/[A-Z][\w+-]*){0,2}$`)

// irregularWords are the words in zone names that are not simply capitalized.
var irregularWords = strings.Fields(`ACT BajaNorte BajaSur CDT CET CHAT CST ComodRivadavia DeNoronha DumontDUrville EDT EET EST
	EasterIsland GB GMT HST IN LHI MDT MET MST McMurdo NSW NZ PDT PRC PST ROC ROK SU UCT US UTC WET au es of`)

var zoneWord = regexp.MustCompile(`[A-Za-z]+`)

// spellWord returns a word of a zone name in the case that the time zone database uses.
func spellWord(word string) string {
	if i := slices.IndexFunc(irregularWords, func(w string) bool { return strings.EqualFold(w, word) }); i >= 0 {
		return irregularWords[i]
	}
	return strings.ToUpper(word[:1]) + strings.ToLower(word[1:])
}

// ParseZone parses an IANA name such as Europe/Berlin, ignoring case. An empty name means UTC.
func ParseZone(typed string) (Zone, error) {
	for _, name := range []string{zoneWord.ReplaceAllStringFunc(typed, spellWord), typed} { // a new zone can have an irregular word
		if name == "" || zoneName.MatchString(name) && name != "Local" {
			if location, err := time.LoadLocation(name); err == nil {
				return Zone{location}, nil
			}
		}
	}
	return Zone{}, errors.New("must be an IANA time zone such as Europe/Berlin, America/New_York or UTC")
}

// String returns the zone's IANA name.
func (z Zone) String() string { return z.location.String() }

// At converts Unix seconds to a time in the zone.
func (z Zone) At(seconds uint64) time.Time {
	return time.Unix(int64(seconds), 0).In(cmp.Or(z.location, time.UTC))
}

// offset returns the zone's offset from UTC, in seconds, at a Unix time.
func (z Zone) offset(at int64) int64 {
	_, seconds := z.At(uint64(at)).Zone()
	return int64(seconds)
}

// reaches returns the first second at which the zone's clocks show `wall` or later. `wall` is a clock reading,
// expressed as if it were UTC. `times` is how often the clocks show it: 0 or 2 when they are changed, otherwise 1.
// time.Date cannot be used, because its result is unspecified in those two cases.
func (z Zone) reaches(wall int64) (first int64, times int) {
	before, after := z.offset(wall-int64(Day)), z.offset(wall+int64(Day))
	oldClock, newClock := z.offset(wall-before) == before, z.offset(wall-after) == after
	switch {
	case oldClock && newClock && before != after:
		return wall - before, 2
	case oldClock:
		return wall - before, 1
	case newClock:
		return wall - after, 1
	}
	low := wall - after
	return low + int64(sort.Search(int(after-before), func(i int) bool { return z.offset(low+int64(i)) == after })), 0
}

// ParseDay parses a date, and returns the day's first second and the next day's first second.
func (z Zone) ParseDay(value string) (start, end ledger.UnixTime, ok bool) {
	midnight, ok := ParseDay(value)
	first, _ := z.reaches(int64(midnight))
	next, _ := z.reaches(int64(midnight + Day))
	return ledger.UnixTime(max(first, 0)), ledger.UnixTime(max(next, 0)), ok
}

// Format formats Unix seconds for people, for example as 2026-10-25 02:30:00 CEST.
func (z Zone) Format(seconds uint64) string { return z.At(seconds).Format("2006-01-02 15:04:05 MST") }

// Zone.rfc3339 formats Unix seconds for programs, with the zone's offset. After the year 9999, it returns the number.
func (z Zone) rfc3339(seconds uint64) string {
	if t := z.At(seconds); t.Year() <= 9999 {
		return t.Format(time.RFC3339)
	}
	return strconv.FormatUint(seconds, 10)
}

// startsDay reports whether a time is the first second of a day in the zone.
func (z Zone) startsDay(seconds uint64) bool {
	start, _, ok := z.ParseDay(z.At(seconds).Format(time.DateOnly))
	return ok && uint64(start) == seconds
}
