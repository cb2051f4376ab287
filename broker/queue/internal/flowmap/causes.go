package flowmap

import (
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// causes returns the jobs that break the flow, by ID: dead letters that did not die of another job, and
// cancelled jobs that a step needs. A failure below a step that allows it or has timed out is none,
// because the handler may have compensated for it. But a child's failed clean-up holds a parent that is being cancelled.
func (s *Survey) causes() (dead, cancelled []*node) {
	needed, seen := s.roots(), map[*node]bool{}
	for i := 0; i < len(needed); i++ {
		n := needed[i]
		if n.State == adminapi.FlowJobStateDead && !n.DiedOfStep {
			dead = append(dead, n)
		}
		for _, step := range n.Steps {
			tolerant := step.AllowFailure || step.TimedOut
			if tolerant && !n.CancelRequested || n.State == adminapi.FlowJobStateCancelled {
				continue
			}
			for _, member := range s.below(n, step.Name) {
				switch {
				case seen[member], tolerant && !member.CancelRequested:
				case member.State != adminapi.FlowJobStateCancelled:
					seen[member], needed = true, append(needed, member)
				case n.State != adminapi.FlowJobStateCompleted:
					seen[member], cancelled = true, append(cancelled, member)
				}
			}
		}
	}
	slices.SortFunc(dead, byID)
	slices.SortFunc(cancelled, byID)
	return dead, cancelled
}

func byID(a, b *node) int { return cmp.Compare(a.ref.ID, b.ref.ID) }

// Retryable returns the dead letters whose retry resumes the flow: their IDs by their queue's route.
func (s *Survey) Retryable() map[string]map[uint64]bool {
	dead, _ := s.causes()
	ids := map[string]map[uint64]bool{}
	for _, n := range dead {
		if ids[n.Route] == nil {
			ids[n.Route] = map[uint64]bool{}
		}
		ids[n.Route][n.ref.ID] = true
	}
	return ids
}
