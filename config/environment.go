package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// environmentPrefix is the prefix of every variable that this package reads.
const environmentPrefix = "TALLY_"

// reserved lists the TALLY_ variables that are not settings.
var reserved = []string{"TALLY_HOME", "TALLY_PASSPHRASE", "TALLY_API_KEY", "TALLY_RPC", "TALLY_RPC_CA", "TALLY_SIGNER_COMMAND"}

// serviceVariable matches the variables that Kubernetes sets in every container for a service
// named tally-something. No setting has such a suffix.
var serviceVariable = regexp.MustCompile(
	`_SERVICE_(HOST|PORT(_.*)?)$|_PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$`)

// injected reports whether Kubernetes set the variable. A name that ends in _PORT could also be
// an operator's mistake, so such a variable counts as injected only if its value is a URL.
func injected(name, value string) bool {
	return serviceVariable.MatchString(name) ||
		strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
}

// unknownVariables reports the entries of environ ("NAME=value") that look like misspelled
// settings: their name has the prefix of a known section, or is close to a setting's name.
func unknownVariables(environ []string) []error {
	var known []string
	for _, s := range new(Config).settings() {
		known = append(known, s.environment())
	}
	var problems []error
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, environmentPrefix) || slices.Contains(known, name) ||
			slices.Contains(reserved, name) || injected(name, value) {
			continue
		}
		if err := unknownVariable(name, known); err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}

// unknownVariable returns an error if name, which is not a setting, looks like one.
func unknownVariable(name string, known []string) error {
	upper := strings.ToUpper(name)
	if strings.HasPrefix(upper, environmentPrefix+"COMET_") {
		return fmt.Errorf("%s: CometBFT's settings are not read from the environment; set them in the [comet] table", name)
	}
	nearest := Nearest(upper, known)
	const maxTypos = 2
	if !ofKnownSection(upper) && (nearest == "" || edits(upper, nearest) > maxTypos) {
		return nil
	}
	return fmt.Errorf("%s: no such setting%s", name, didYouMean(nearest))
}

func ofKnownSection(variable string) bool {
	return slices.ContainsFunc(sections, func(s section) bool {
		return s.name != "" && strings.HasPrefix(variable, environmentPrefix+strings.ToUpper(s.name)+"_")
	})
}

// didYouMean returns the suggestion to append to an error, or "" if nearest is empty.
func didYouMean(nearest string) string {
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %s?", nearest)
}

// Nearest returns the first of the known strings with the smallest edit distance to the unknown string. An edit
// adds, removes or replaces a character, or swaps two neighbours. It returns "" if every distance exceeds 1 +
// len(unknown)/2. Each comparison costs the product of the two lengths.
func Nearest(unknown string, known []string) string {
	const longest = 200 // longer input is not a typo
	if len(unknown) > longest {
		return ""
	}
	best, bestEdits := "", len(unknown)/2+2
	for _, candidate := range known {
		if n := edits(unknown, candidate); n < bestEdits {
			best, bestEdits = candidate, n
		}
	}
	return best
}

// edits is the optimal string alignment distance of a and b in bytes.
func edits(a, b string) int {
	var before []int // the row of a[:i-1]
	above := make([]int, len(b)+1)
	for j := range above {
		above[j] = j
	}
	for i := range len(a) {
		row := make([]int, len(b)+1)
		row[0] = i + 1
		for j := range len(b) {
			replace := above[j]
			if a[i] != b[j] {
				replace++
			}
			row[j+1] = min(replace, row[j]+1, above[j+1]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, above = above, row
	}
	return above[len(b)]
}
