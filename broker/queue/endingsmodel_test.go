package queue_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// endingsModel ends jobs in every way that leaves a record or a dead letter, while the disk stalls,
// fills and loses power, standbys take over, and a writer holds the stream. It compares the stream with
// those records, which the outbox has no part in. No job ends twice, because none is requeued.
type endingsModel struct {
	world
	*rand.Rand
	lossy          bool // the limits are low, so there may be gaps. A full disk alone makes none
	client, writer session
	standby        *queue.Mirror
	delivered      []uint64
	seen           []streamedEnding // by a reader, so they must stay
	gaps           uint64
}

func (m *endingsModel) send() {
	e := []entry{{}, grouped("a")[0], replacing("b", "k"), expiring("c", 1)}[m.IntN(4)]
	m.client.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, e, e))
}

func (m *endingsModel) work() {
	var reply wire.QueueTakeReply
	worker := m.session()
	defer worker.end()
	worker.Call(wire.TypeQueueTake, taking(3, 0), &reply) // the power may have failed
	var settlements []settlement
	for _, d := range reply.Deliveries {
		m.delivered = append(m.delivered, d.MessageID)
		switch roll := m.IntN(6); roll {
		case 0: // it is lost with its worker
		case 1:
			worker.request(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{completePart(d, true)}})
		case 2:
			settlements = append(settlements, withResult(d, fmt.Sprint("result ", d.MessageID)))
		default:
			settlements = append(settlements, outcome(d, []wire.QueueOutcome{again, reject, release}[roll-3], "reason"))
		}
	}
	worker.beginSettle(settlements...)
}

// begin starts a lifetime, in which the pending endings of the last one reach the stream.
func (m *endingsModel) begin() {
	m.Check()
	m.client, m.writer, m.standby = m.controlling(), m.session(), m.follow()
	endings, info := m.client.readEndings(endingLog), m.endingInfo()
	equal(m.t, info.PendingEndings, 0)
	if uint64(len(endings))+info.EndingGaps != info.Finished+info.Dead {
		m.t.Fatalf("%d jobs have ended, with %d records and %d gaps", info.Finished+info.Dead, len(endings), info.EndingGaps)
	}
	if len(endings) < len(m.seen) || info.EndingGaps < m.gaps || !m.lossy && info.EndingGaps > 0 {
		m.t.Fatalf("%d records and %d gaps follow %d and %d", len(endings), info.EndingGaps, len(m.seen), m.gaps)
	}
	ended := map[uint64]bool{}
	for i, e := range endings {
		equal(m.t, ended[e.ID], false)
		ended[e.ID] = true
		if i < len(m.seen) {
			equal(m.t, e.text, m.seen[i].text)
			continue
		}
		if e.ResultDropped {
			equal(m.t, e.State+" "+m.read(e.ID), "completed dropped")
			continue
		}
		job := m.get(e.ID)
		equal(m.t, [3]any{e.State, e.Result, e.ResultDropped}, [3]any{job.State.String(), string(job.Result), job.ResultDropped})
		if job.State == wire.QueueJobStateDead {
			equal(m.t, e.Error, job.LastError)
		}
	}
	m.seen, m.gaps = endings, info.EndingGaps
}

func (m *endingsModel) crash() {
	m.PowerCut(0)
	m.begin()
}

// heal removes every obstacle. The pending endings must then move without a restart.
func (m *endingsModel) heal() {
	m.CutAfter(0)
	m.Fill(false)
	m.Resume()
	m.writer.end()
	m.Advance(2 * time.Second)
	if !m.Dark() {
		equal(m.t, m.endingInfo().PendingEndings, 0)
	}
}

func (m *endingsModel) step() {
	switch roll := m.IntN(41); {
	case roll < 9:
		m.send()
	case roll < 20:
		m.work()
	case roll < 22 && len(m.delivered) > 0:
		m.client.request(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: m.delivered[len(m.delivered)-1]})
	case roll < 26:
		m.Advance(700 * time.Millisecond)
	case roll < 27:
		m.Stall()
	case roll < 30:
		m.Resume()
	case roll < 34:
		m.writer.end()
		if roll < 32 {
			m.writer = m.occupyStream()
		}
	case roll < 36:
		m.Fill(roll == 34)
	case roll < 38:
		m.CutAfter(1 + m.IntN(8))
	case roll < 39:
		m.crash()
	case roll < 40:
		m.heal()
	default:
		m.CutAfter(0)
		storetest.TakeOver(m.World, m.standby)
		m.begin()
	}
	if m.Dark() {
		m.crash()
	}
}

// each ending is in the stream exactly once, or is counted as a gap.
//
//fitz:tier bulky
func TestEndingsModel(t *testing.T) {
	var records, gaps uint64
	for seed := range uint64(size(8, 1000)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := &endingsModel{Rand: rand.New(rand.NewPCG(seed, 96)), lossy: seed%2 == 1}
			m.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
				l.QueueAttemptsMax, l.QueueLossWindowMs = 2, int64(seed/2%2*100)
				if m.lossy {
					l.QueuePendingEndingsMax, l.QueueEndingWaitMs = 4, 1000
				}
			}}), t}
			m.streaming().configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
			m.begin()
			for range 150 {
				m.step()
			}
			m.crash()
			records, gaps = records+uint64(len(m.seen)), gaps+m.gaps
		})
	}
	t.Logf("%d records and %d gaps", records, gaps)
}
