package disk

import (
	"fmt"
	"iter"
	"slices"

	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/overlay"
)

// The tables tell the number of their last write, but that is no proof that they have it: a block may be corrupt,
// and without the list of files, a drain that a crash has cut looks finished. So a salvage also repeats the writes
// that the tables claim. That is right as long as every later write is repeated too.
//
// A write in front of a gap is doubtful, because the lost write may have replaced its values in the tables. It only
// supplies what the tables may lack.

// logSurvey is what the logs have.
type logSurvey struct {
	overlay.Extent
	numbers  []uint64 // of the intact writes, ascending
	inTables uint64   // the last write that the tables claim
	certain  uint64   // the first write that is not doubtful
}

// readLogs puts the intact writes into the pile, and lists the others. synced writes are known to have existed.
func (s *salvaging) readLogs(synced uint64) error {
	found, err := s.surveyLogs()
	if err != nil {
		return err
	}
	if err := overlay.CheckNames(s.source.FS, s.source.dbDir()); err != nil {
		s.Lost(fmt.Sprintf("the order of the latest writes, so their keys may have other values: %v", err))
		found.certain = found.inTables + 1
	}
	if err := s.replayPebbleLogs(found.certain); err != nil {
		return err
	}
	if err := s.replayOverlayLogs(found.certain); err != nil {
		return err
	}
	s.listLostWrites(found, max(synced, found.Last, found.inTables))
	return nil
}

func (s *salvaging) surveyLogs() (found logSurvey, err error) {
	for _, c := range s.claims {
		found.inTables = max(found.inTables, c.last)
	}
	err = s.eachWriteOfPebble(func(number uint64, write []byte) error {
		found.numbers = append(found.numbers, number)
		if uint64(batchrepr.ReadSeqNum(write)) <= s.lastSequence { // which holds even if the tables' tally is lost
			found.inTables = max(found.inTables, number)
		}
		return nil
	})
	if err != nil {
		return found, err
	}
	found.Extent, err = overlay.Salvage(s.source.FS, s.source.dbDir(), func(number uint64, _ iter.Seq[store.Op]) error {
		found.numbers = append(found.numbers, number)
		return nil
	})
	slices.Sort(found.numbers)
	found.certain = found.inTables + 1
	for _, number := range slices.Backward(found.numbers) {
		if number == found.certain-1 {
			found.certain = number
		}
	}
	return found, err
}

// logsAreComplete reports whether the logs go back to the first write of the directory.
func (s *salvaging) logsAreComplete() bool {
	found, err := s.surveyLogs()
	return err == nil && slices.Contains(found.numbers, 1)
}

// replayPebbleLogs leaves out doubtful writes, unless their keys are in a hole. Gaps between these logs are normal,
// because Pebble keeps only some of the old ones for reuse.
func (s *salvaging) replayPebbleLogs(certain uint64) error {
	var leftOut []uint64
	err := s.eachWriteOfPebble(func(number uint64, write []byte) error {
		if number < certain {
			leftOut = append(leftOut, number)
		}
		for ops, sequence := batchrepr.Read(write), uint64(batchrepr.ReadSeqNum(write)); ; sequence++ {
			kind, key, value, more, err := ops.Next()
			switch {
			case !more:
				return err
			case number >= certain:
				err = s.pile.add(kind, key, value, tableRank(sequence))
			case s.inHole(key):
				err = s.pile.add(kind, key, value, rank{0, sequence})
			}
			if err != nil {
				return err
			}
		}
	})
	if s.unlisted && len(leftOut) > 0 {
		s.Lost(fmt.Sprintf("writes %d to %d in the logs of %s, unless the table files have them; they are not repeated, "+
			"because later writes are missing", slices.Min(leftOut), slices.Max(leftOut), s.source.dbDir()))
	}
	return err
}

// replayOverlayLogs ranks the writes from certain on above all tables. A doubtful one ranks below its own drain if
// the list of files is lost. Otherwise it counts only in a hole, below everything.
func (s *salvaging) replayOverlayLogs(certain uint64) error {
	var order uint64
	_, err := overlay.Salvage(s.source.FS, s.source.dbDir(), func(number uint64, ops iter.Seq[store.Op]) error {
		var sequence uint64
		if number >= certain {
			sequence = aboveTables
		} else if s.unlisted {
			sequence = s.sequenceOfDrain(number)
		}
		for op := range ops {
			order++
			if number < certain && !s.unlisted && op.Verb == store.Set && !s.inHole(op.Key) {
				continue
			}
			if err := s.pile.add(kindOf[op.Verb], op.Key, op.Value, rank{sequence, order}); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// sequenceOfDrain returns the sequence number with which the drain of a write begins.
func (s *salvaging) sequenceOfDrain(number uint64) uint64 {
	first := claim{last: ^uint64(0)}
	for _, c := range s.claims {
		if number <= c.last && c.last < first.last {
			first = c
		}
	}
	return first.sequence
}

// listLostWrites lists the writes up to the last that no log has, unless the tables are known to have them.
func (s *salvaging) listLostWrites(found logSurvey, last uint64) {
	dir, next := s.source.dbDir(), found.inTables+1
	oldest := last + 1
	if len(found.numbers) > 0 {
		oldest = found.numbers[0]
	}
	if found.First > 0 {
		oldest = min(oldest, found.First)
	}
	unsure := s.inHole(tallyKey) // the tables may have come further than they tell
	if unsure && oldest > next {
		s.Lost(fmt.Sprintf("the count of writes in the table files of %s, so it is unknown whether a log is missing", dir))
		next = oldest
	}
	if s.unlisted && found.First > 0 {
		next = min(next, found.First)
	}
	for _, number := range append(found.numbers, last+1) {
		if number > next {
			effect := "have their earlier values"
			if unsure || next <= found.inTables {
				effect = "may have their earlier values, because the table files may have these writes only in part"
			}
			s.Lost(fmt.Sprintf("writes %d to %d in the logs of %s; their keys are unknown, and %s", next, number-1, dir, effect))
		}
		next = max(next, number+1)
	}
}
