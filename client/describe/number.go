package describe

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// PlainDecimal formats an amount for programs, with all its decimals and no
// separators.
func PlainDecimal(amount ledger.Amount, decimals uint8) string {
	digits := amount.String()
	if decimals == 0 {
		return digits
	}
	if missing := int(decimals) + 1 - len(digits); missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	at := len(digits) - int(decimals)
	return digits[:at] + "." + digits[at:]
}

// Decimal formats an amount, given in smallest units, for display, with thousands
// separators and a decimal point. It removes trailing zeros only beyond the
// second decimal, so that a column of typical amounts lines up.
func Decimal(amount ledger.Amount, decimals uint8) string {
	whole, fraction, point := strings.Cut(PlainDecimal(amount, decimals), ".")
	if !point {
		return Thousands(whole)
	}
	for len(fraction) > 2 && fraction[len(fraction)-1] == '0' {
		fraction = fraction[:len(fraction)-1]
	}
	return Thousands(whole) + "." + fraction
}

// Thousands inserts thousands separators into a string of digits.
func Thousands(digits string) string {
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}

func whole(n uint64) string { return Thousands(strconv.FormatUint(n, 10)) }

// Count formats a number with a singular or plural noun: 1 block, 2 blocks.
func Count(n uint64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return whole(n) + " " + many
}

// maxFormattedTime is the last Unix time that has a four-digit year.
const maxFormattedTime = 253402300799

// UTC formats a ledger time, given in Unix seconds.
func UTC(seconds uint64) string {
	if seconds > maxFormattedTime {
		return fmt.Sprintf("second %d", seconds)
	}
	return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02 15:04:05 UTC")
}

// Duration formats a duration exactly.
func Duration(seconds uint64) string { return inUnits(seconds, 4) }

// Lasting formats a duration using only its two largest units.
func Lasting(seconds uint64) string { return inUnits(seconds, 2) }

func inUnits(seconds uint64, maxUnits int) string {
	var parts []string
	for _, u := range []struct {
		seconds   uint64
		one, many string
	}{{86400, "day", "days"}, {3600, "hour", "hours"}, {60, "minute", "minutes"}, {1, "second", "seconds"}} {
		n := seconds / u.seconds
		if n > 0 {
			parts = append(parts, Count(n, u.one, u.many))
		}
		if len(parts) > 0 {
			maxUnits--
		}
		if maxUnits == 0 {
			break
		}
		seconds %= u.seconds
	}
	return cmp.Or(strings.Join(parts, " "), "0 seconds")
}

// Setting formats the value of a network parameter according to its meaning.
func Setting(name string, value uint64) string {
	switch name {
	case "accountPolicy":
		switch ledger.AccountPolicy(value) {
		case ledger.PolicyAdmitted:
			return "admitted accounts only"
		case ledger.PolicyOpen:
			return "open to every account"
		}
	case "maxMultiPartyLifetime", "minProposalDelay", "keyRotationCooldown":
		if value == 0 {
			return "none"
		}
		return Duration(value)
	case "maxBlockBytes":
		if value > 0 && value%(1<<20) == 0 {
			return whole(value>>20) + " MiB"
		}
		return Count(value, "byte", "bytes")
	}
	return whole(value)
}
