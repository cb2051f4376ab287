// Package queuepolicy has the rules that relate a queue's settings to each other. The broker enforces
// them, and "fitz contract check" reports them without a broker.
package queuepolicy

import (
	"errors"

	"github.com/fitzwire/fitz/generated/go/fieldset"
)

// longestFillMs is the longest time in which a bucket may fill. The broker counts it in nanoseconds.
const longestFillMs = 1_000_000 * 3_600_000

// Check returns an error if settings contradict each other. The codec checks their ranges.
func Check(p *fieldset.PolicySettings) error {
	switch {
	case p.Rate == 0 && (p.RatePeriod > 0 || p.Burst > 0):
		return errors.New("rate_period and burst need a rate")
	case float64(p.Burst)*float64(p.RatePeriod) > float64(p.Rate)*longestFillMs:
		return errors.New("burst must be at most what the rate allows in a million hours")
	case p.LongestBackoff > 0 && p.LongestBackoff < p.FirstBackoff:
		return errors.New("longest_backoff must be at least first_backoff")
	case p.GroupRate == 0 && p.GroupRatePeriod > 0:
		return errors.New("group_rate_period needs a group_rate")
	case p.GroupRate == 0 && p.GroupBurst > 0:
		return errors.New("group_burst needs a group_rate")
	case float64(p.GroupBurst)*float64(p.GroupRatePeriod) > float64(p.GroupRate)*longestFillMs:
		return errors.New("group_burst must be at most what group_rate allows in a million hours")
	}
	return nil
}
