package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

func TestPrintedConfigurationKeepsWhetherQueueResumeIsSet(t *testing.T) {
	for want, args := range map[bool][]string{false: nil, true: {"--limit", "queue_resume_ms=30000"}} {
		c := load(t, args, nil)
		var printed strings.Builder
		if err := c.Print(&printed); err != nil {
			t.Fatal(err)
		}
		again := load(t, []string{"--config", written(t, printed.String())}, nil)
		if c.QueueResumeSet != want || again.QueueResumeSet != want {
			t.Errorf("%q: set is %v, and %v after printing", args, c.QueueResumeSet, again.QueueResumeSet)
		}
	}
}

func TestWildcardLimitCoversAllQueuesUnlessItIsSet(t *testing.T) {
	for limits, want := range map[string]int64{
		"queues_per_family_max=5":                                  bounds.QueuesPerFamilyMax,
		"queues_per_family_max=500000":                             500000,
		"queues_per_family_max=500000,queue_wildcard_queues_max=7": 7,
	} {
		if got := load(t, []string{"--limit", limits}, nil).Limits.QueueWildcardQueuesMax; got != want {
			t.Errorf("%s: %d, want %d", limits, got, want)
		}
	}
}

func TestKeysThatExpireBeforeTheLastResendStartWithAWarning(t *testing.T) {
	resend := sdk.DefaultQueueKeyedResend.Milliseconds()
	for ms, warnings := range map[int64]int{1: 1, resend: 1, resend + 1: 0} {
		c := load(t, []string{"--limit", fmt.Sprint("queue_key_ms=", ms)}, nil)
		if c.Limits.QueueKeyMs != ms || len(c.Warnings) != warnings {
			t.Errorf("%d: the limit is %d, warnings %q", ms, c.Limits.QueueKeyMs, c.Warnings)
		}
	}
}

func TestLenientLossesIsZeroOrOne(t *testing.T) {
	load(t, []string{"--limit", "queue_lenient_losses=1"}, nil)
	if lines := problems(t, []string{"--limit", "queue_lenient_losses=2"}, nil); !strings.Contains(lines[0], "0 or 1") {
		t.Error(lines)
	}
}

func TestRemovedLimitIsRejectedWithTheUpgradeStep(t *testing.T) {
	for _, name := range []string{"queue_finishing_bytes_max", "queue_finishing_flows_max", "queue_value_excess_bytes_max"} {
		for place, lines := range map[string][]string{
			"--limit":     problems(t, []string{"--limit", name + "=1"}, nil),
			"FITZ_LIMITS": problems(t, nil, map[string]string{"FITZ_LIMITS": name + "=1"}),
			":1":          problems(t, []string{"--config", written(t, "limits: {"+name+": 1}")}, nil),
		} {
			want := place + ": limit " + name + " does not exist any more: remove it. queue_flow_excess_bytes_max sets the spare"
			if len(lines) != 1 || !strings.Contains(lines[0], want) {
				t.Errorf("%q, want %q", lines, want)
			}
		}
	}
}
