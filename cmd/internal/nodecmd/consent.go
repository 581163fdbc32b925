package nodecmd

import (
	"errors"
	"time"
)

// maxConsent is how far ahead the deadline of --new-chain-until may be. The flag tends to stay in a deployment's
// definition, and must have expired when that deployment next starts on an empty volume.
const maxConsent = 24 * time.Hour

// consentFlag is the value of --new-chain-until.
type consentFlag struct{ deadline *time.Time }

// Set implements pflag.Value.
func (f consentFlag) Set(text string) error {
	deadline, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return errors.New("want a time with its zone, such as 2027-01-31T18:00:00Z")
	}
	if time.Until(deadline) > maxConsent {
		return errors.New("the time must be at most 24 hours ahead, so that the consent cannot apply to a later empty volume")
	}
	*f.deadline = deadline
	return nil
}

// String implements pflag.Value. The flag has no default to show.
func (consentFlag) String() string { return "" }

// Type implements pflag.Value.
func (consentFlag) Type() string { return "time" }
