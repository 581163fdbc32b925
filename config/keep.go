package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Keep is the block retention policy. The zero value keeps all blocks.
type Keep struct {
	Blocks uint64        // keep at least this many recent blocks
	Period time.Duration // or at least the blocks of this period
}

const keepForm = `"all", a time such as "90d", or a number of blocks such as "100000 blocks"`

// ParseKeep parses the value of storage.keep. An ambiguous period keeps all blocks, and is an UnsafeSetting.
func ParseKeep(text string) (Keep, bool) {
	if text == "all" {
		return Keep{}, true
	}
	if number, found := strings.CutSuffix(text, " blocks"); found {
		blocks, err := strconv.ParseUint(number, 10, 40)
		return Keep{Blocks: blocks}, err == nil && blocks > 0
	}
	period, err := ParsePeriod(text)
	if _, ambiguous := errors.AsType[*AmbiguousPeriodError](err); ambiguous {
		return Keep{}, true
	}
	return Keep{Period: period}, err == nil && period > 0
}

func goodKeep(text string) bool {
	_, ok := ParseKeep(text)
	return ok
}

// ambiguousKeep finds a retention that would delete all but the last minutes of history, if its author meant months.
func (c Config) ambiguousKeep() []UnsafeSetting {
	_, err := ParsePeriod(c.Storage.Keep)
	e, ambiguous := errors.AsType[*AmbiguousPeriodError](err)
	if !ambiguous {
		return nil
	}
	return []UnsafeSetting{{
		Key: "storage.keep", Closes: ServicePruning, Problem: fmt.Sprintf("= %q %s", c.Storage.Keep, ambiguity), Remedy: e.remedy(),
	}}
}
