package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
)

// durationFlag is a duration flag that also accepts days, as in 7d. It suits timeouts, which nobody gives in months.
type durationFlag time.Duration

func durationVar(c *cobra.Command, d *time.Duration, name string, value time.Duration, usage string) {
	*d = value
	c.Flags().Var((*durationFlag)(d), name, usage)
	c.Flags().Lookup(name).DefValue = value.String()
}

func (*durationFlag) Type() string { return "duration" }

func (d *durationFlag) String() string { return time.Duration(*d).String() }

func (d *durationFlag) Set(text string) error {
	v, err := config.ParseDuration(text)
	*d = durationFlag(v)
	return err
}

// secondsFlag is a duration flag in whole seconds, for a period that can be months long (see config.ParsePeriod).
type secondsFlag time.Duration

func (d *secondsFlag) seconds() uint64 { return uint64(time.Duration(*d) / time.Second) }

func (*secondsFlag) Type() string { return "duration" }

func (d *secondsFlag) String() string {
	const day = 24 * time.Hour
	if v := time.Duration(*d); v == 0 || v%day != 0 {
		return v.String()
	}
	return fmt.Sprintf("%dd", time.Duration(*d)/day)
}

func (d *secondsFlag) Set(text string) error {
	v, err := config.ParsePeriod(text)
	if isAmbiguousPeriod(err) {
		return err
	}
	if err != nil || v < 0 || v%time.Second != 0 {
		return errors.New("expected a duration in whole seconds, such as 90s, 72h or 7d")
	}
	*d = secondsFlag(v)
	return nil
}

func isAmbiguousPeriod(err error) bool {
	_, ambiguous := errors.AsType[*config.AmbiguousPeriodError](err)
	return ambiguous
}
