package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"unicode/utf8"

	"github.com/nats-io/nats-server/v2/server/gsl"

	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// calls is the number of operations in a step of a library, beside which a reading of the clock costs nothing.
const calls = 4096

// noBroker explains the rows that call a package in this process.
const noBroker = "a library"

func libraryRows() []row {
	return []row{matchRow(10), {
		claim: claim{Name: "decode", Work: "decoding ACQUIRE", Peer: "hand-written", Operation: "message", Timed: true, NoRelease: noBroker},
		ours:  decoding((*wire.LeaseAcquireRequestView).DecodeValue), peer: decoding(decodeByHand),
	}}
}

func matchRow(thousands int) row {
	return row{
		claim: claim{Name: fmt.Sprintf("match-%dk", thousands), Work: fmt.Sprintf("wildcard match, %d k subscriptions", thousands),
			Peer: "NATS gsl", Operation: "route", NoRelease: noBroker},
		ours: matching(1000*thousands, func() matcher { return newIndex() }),
		peer: matching(1000*thousands, func() matcher { return sublist{gsl.NewSublist[int]()} }),
	}
}

// A matcher takes patterns and routes as three segments with dots between them.
type matcher interface {
	add(id int, pattern string) error
	count(subject string) int
}

type index struct {
	*subscription.Index[int]
	matches subscription.Matches[int]
}

func newIndex() *index { return &index{Index: subscription.New[int]()} }

func (x *index) add(id int, pattern string) error {
	selector, err := route.Lease.ParseSelector("lease://" + strings.ReplaceAll(pattern, ".", "/"))
	if err == nil {
		x.Add(&subscription.Registration[int]{ID: uint64(id), Selector: selector})
	}
	return err
}

func (x *index) count(subject string) (n int) {
	first, last := strings.IndexByte(subject, '.'), strings.LastIndexByte(subject, '.')
	x.Match(&x.matches, []string{subject[:first], subject[first+1 : last], subject[last+1:]}, 0, math.MaxUint64)
	for x.matches.Next() != nil {
		n++
	}
	return n
}

type sublist struct{ *gsl.GenericSublist[int] }

func (s sublist) add(id int, pattern string) error { return s.Insert(pattern, id) }

func (s sublist) count(subject string) (n int) {
	s.Match(subject, func(int) { n++ })
	return n
}

// shapes has a bit for each segment that is a wildcard. Four patterns of ten have one, as in the benchmarks of the index.
var shapes = [10]int{0b100, 0b001, 0b010, 0b011}

func masked(subject string, shape int) string {
	segments := strings.Split(subject, ".")
	for i := range segments {
		if shape&(1<<i) != 0 {
			segments[i] = "*"
		}
	}
	return strings.Join(segments, ".")
}

// matching registers n random patterns, of which about one matches a route.
func matching(n int, newMatcher func() matcher) setup {
	return func(*bench) (*load, error) {
		rng, m, registered := rand.New(rand.NewPCG(1, uint64(n))), newMatcher(), map[string]int{}
		random := func() string {
			return fmt.Sprintf("realm-%d.area-%d.resource-%d", rng.IntN(n/500), rng.IntN(40), rng.IntN(n))
		}
		for i := range n {
			pattern := masked(random(), shapes[i%len(shapes)])
			registered[pattern]++
			if err := m.add(i+1, pattern); err != nil {
				return nil, err
			}
		}
		subjects, want := make([]string, calls), 0
		for i := range subjects {
			subjects[i] = random()
			for shape := range 0b111 {
				want += registered[masked(subjects[i], shape)]
			}
		}
		return matchAll(m, subjects, want), nil
	}
}

func matchAll(m matcher, subjects []string, want int) *load {
	return serial(nil, func() (int, error) {
		n := 0
		for _, subject := range subjects {
			n += m.count(subject)
		}
		return len(subjects), expectCount("matches", n, want)
	})
}

func decoding(decode func(*wire.LeaseAcquireRequestView, []byte) error) setup {
	return func(*bench) (*load, error) {
		want := wire.LeaseAcquireRequest{Route: "lease://realm-one/area-two/resource-three", OwnerID: owner, TTL: 30, Wait: 5}
		value, err := want.AppendValue(nil)
		return serial(nil, func() (int, error) {
			var v wire.LeaseAcquireRequestView
			for range calls {
				if err := decode(&v, value); err != nil {
					return 0, err
				}
			}
			if v.Owned() != want {
				return 0, fmt.Errorf("decoded %+v", v.Owned())
			}
			return calls, nil
		}), err
	}
}

var errMalformed = errors.New("malformed")

func decodeByHand(v *wire.LeaseAcquireRequestView, b []byte) error {
	var ok bool
	if v.Route, b, ok = cutText(b, bounds.RouteBytesMax); !ok {
		return errMalformed
	}
	if v.OwnerID, b, ok = cutText(b, bounds.LeaseOwnerBytesMax); !ok || len(b) != 8 && len(b) != 12 {
		return errMalformed
	}
	v.TTL, v.Wait = binary.BigEndian.Uint64(b), 0
	if len(b) == 12 {
		v.Wait = binary.BigEndian.Uint32(b[8:])
	}
	if v.TTL < 1 || v.TTL > bounds.LeaseTTLSecsMax || v.Wait > bounds.LeaseWaitSecsMax {
		return errMalformed
	}
	return nil
}

func cutText(b []byte, most int) (text, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	n := int(binary.BigEndian.Uint32(b))
	if n > most || n > len(b)-4 {
		return nil, nil, false
	}
	return b[4 : 4+n], b[4+n:], utf8.Valid(b[4 : 4+n])
}
