package store_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// kvModel is kv.md for one lifetime. A transaction has a copy of its keyspace.
type kvModel struct {
	*model
	sessions     []*storetest.Session // the first ones of each family are subscribed to everything, and do nothing else
	hints        [families][]wire.KVNotify
	transactions []*transaction // of the whole lifetime
	resumed      []*transaction // their BEGIN has waited for a COMMIT that is done
}

type transaction struct {
	place
	session        *storetest.Session
	begin          *storetest.Request
	id             uint64
	readOnly, sync bool
	content        pairs
	idleAt, agedAt clock.Instant

	mutations, bytes, charged int64
	ended, committing         bool
	behind                    []*transaction
}

// The keys are neighbours in every way. The last is beyond kv_key_bytes_max.
var kvKeys = []string{"", "\x00", "a", "a\x00", "a\xff", "b", "k", "\xff", "\xff\xff", "abc"}

func (k *kvModel) key() string {
	if k.oneIn(30) {
		return kvKeys[len(kvKeys)-1]
	}
	return pick(k.model, kvKeys[:len(kvKeys)-1])
}

func (k *kvModel) tooLong(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return int64(len(key)) > k.world.Limits.KVKeyBytesMax })
}

// spell is R-05.
func (k *kvModel) spell(route string) string {
	if k.oneIn(4) {
		return strings.TrimPrefix(route, "kv://")
	}
	return route
}

// open returns the open transactions that are chosen (K-14, K-25).
func (k *kvModel) open(chosen func(*transaction) bool) (all []*transaction) {
	for _, t := range k.transactions {
		if !t.ended && k.world.Clock.Now() < min(t.idleAt, t.agedAt) && chosen(t) {
			all = append(all, t)
		}
	}
	return all
}

func every(*transaction) bool { return true }

func (k *kvModel) connect() {
	for i := range 3 * families {
		s := k.session(uint32(i%families + 1))
		if k.sessions = append(k.sessions, s); i < families {
			k.call(s, wire.TypeKVSubscribe, &wire.KVSubscribeRequest{Pattern: "kv://**"}, nil)
		}
	}
}

func (k *kvModel) step() {
	if k.sessions == nil {
		k.connect()
	}
	at, open := families+k.IntN(len(k.sessions)-families), k.open(every)
	switch s := k.sessions[at]; {
	case k.oneIn(60):
		s.End()
		k.sessions[at] = k.session(s.FamilyNumber)
		for _, t := range k.open(func(t *transaction) bool { return t.session == s }) {
			t.ended = true
		}
	case len(open) == 0 || k.oneIn(2*len(open)+1):
		k.sendBegin(s)
	case k.oneIn(20):
		k.operate(pick(k.model, k.transactions), s)
	default:
		t := pick(k.model, open)
		k.operate(t, t.session)
	}
}

func (k *kvModel) sendBegin(s *storetest.Session) {
	t := &transaction{place: place{s.FamilyNumber, pick(k.model, kvRoutes)}, session: s, readOnly: k.oneIn(4), sync: k.wantsSync()}
	request := &wire.KVBeginRequest{Route: k.spell(t.route), Persistence: persistence(t.sync)}
	if !t.readOnly {
		request.Mode = wire.KVTxModeReadWrite
	}
	t.begin = s.Send(wire.TypeKVBegin, request)
	k.decideBegin(t)
}

func persistence(sync bool) wire.KVPersistence {
	if sync {
		return wire.KVPersistenceSync
	}
	return wire.KVPersistenceBuffered
}

func (k *kvModel) count(chosen func(*transaction) bool) int64 { return int64(len(k.open(chosen))) }

func (k *kvModel) conflicts(t *transaction) bool {
	return !t.readOnly && k.count(func(o *transaction) bool { return o.place == t.place && !o.readOnly }) > 0
}

func (k *kvModel) lacksSlot(t *transaction) bool {
	return k.count(func(o *transaction) bool { return o.session == t.session }) == k.world.Limits.KVTxPerSessionMax ||
		k.count(func(o *transaction) bool { return o.family == t.family }) == k.world.Limits.KVTxPerFamilyMax
}

// decideResumed checks the BEGINs that have waited. They are concurrent, so any of them may get the last slot (K-15),
// and one that got none is checked after the others have taken theirs.
func (k *kvModel) decideResumed() {
	var busy []*transaction
	for _, t := range k.resumed {
		switch {
		case !slices.Contains(k.sessions, t.session): // it has ended while the BEGIN waited
		case t.begin.Result(nil) == wire.CodeKVBusy && !k.conflicts(t):
			busy = append(busy, t)
		default:
			k.decideBegin(t)
		}
	}
	for _, t := range busy {
		if !k.lacksSlot(t) {
			k.Fatalf("a BEGIN of %v got KV_BUSY although a slot is free", t.place)
		}
	}
	k.resumed = nil
}

// decideBegin is K-02, K-03, K-15 and K-21.
func (k *kvModel) decideBegin(t *transaction) {
	limits, now := &k.world.Limits, k.world.Clock.Now()
	switch at := slices.IndexFunc(k.transactions, func(o *transaction) bool { return o.committing && o.place == t.place }); {
	case at >= 0:
		if k.transactions[at].behind = append(k.transactions[at].behind, t); t.begin.Answered() {
			k.Fatal("a BEGIN has not waited for the COMMIT of its route")
		}
	case k.conflicts(t):
		k.expect(t.begin, wire.CodeKVIsolationConflict, nil)
	case k.lacksSlot(t):
		k.expect(t.begin, wire.CodeKVBusy, nil)
	default:
		var reply wire.KVBeginReply
		k.expect(t.begin, 0, &reply)
		t.id, t.content, t.idleAt, t.agedAt = reply.Tx, k.latest[t.place], now.Add(domain.Ms(limits.KVTxIdleMs)), clock.Never
		if t.readOnly {
			t.agedAt = now.Add(domain.Ms(limits.KVTxAgeMs))
		}
		k.transactions = append(k.transactions, t)
	}
}

// operation is a request of a transaction.
type operation struct {
	*transaction
	session *storetest.Session
	route   string
	refusal wire.Code // of the first two checks of K-23
}

// operate sends the id of a transaction, which may have ended, in any session.
func (k *kvModel) operate(named *transaction, s *storetest.Session) {
	o := operation{transaction: named, session: s, route: k.spell(named.route)}
	if k.oneIn(30) {
		o.route = pick(k.model, kvRoutes)
	}
	switch found := k.open(func(t *transaction) bool { return t.session == s && t.id == named.id }); {
	case len(found) == 0:
		o.refusal = wire.CodeKVTransactionNotFound
	case strings.TrimPrefix(o.route, "kv://") != strings.TrimPrefix(found[0].route, "kv://"):
		o.refusal = wire.CodeKVInvalidRoute
	default:
		o.transaction = found[0]
		o.idleAt = k.world.Clock.Now().Add(domain.Ms(k.world.Limits.KVTxIdleMs))
	}
	switch n := k.IntN(100); {
	case n < 50:
		k.mutate(o)
	case n < 60:
		k.get(o)
	case n < 78:
		k.scan(o)
	case n < 97:
		k.commit(o)
	default:
		r := s.Send(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: o.id, Route: o.route})
		if k.expect(r, o.refusal, nil); o.refusal == 0 {
			o.ended = true
		}
	}
}

// mutate is K-07 to K-09, K-16, K-23 and K-24.
func (k *kvModel) mutate(o operation) {
	key, value, end := k.key(), "", ""
	var request domain.Message
	var content pairs
	typ := pick(k.model, []wire.MessageType{wire.TypeKVPut, wire.TypeKVPut, wire.TypeKVInsert, wire.TypeKVDelete, wire.TypeKVDeleteRange})
	charge := int64(len(o.place.route) - len("kv://"))
	switch typ {
	case wire.TypeKVDelete:
		request = &wire.KVDeleteRequest{Tx: o.id, Route: o.route, Key: []byte(key)}
		content = o.content.without(func(other string) bool { return other == key })
	case wire.TypeKVDeleteRange:
		end, charge = k.key(), 2*charge
		request = &wire.KVDeleteRangeRequest{Tx: o.id, Route: o.route, Start: []byte(key), End: []byte(end)}
		content = o.content.without(func(other string) bool { return key <= other && other < end })
	default:
		if !k.oneIn(10) {
			value = k.value()
		}
		request = &wire.KVPutRequest{Tx: o.id, Route: o.route, Key: []byte(key), Value: []byte(value)}
		content = o.content.with(key, value)
	}
	size, total := int64(len(key)+len(value)+len(end)+bounds.KVMutationOverhead), int64(0)
	for _, t := range k.open(every) {
		total += t.charged
	}
	_, present := o.content[key]
	switch r, limits := o.session.Send(typ, request), &k.world.Limits; {
	case o.refusal != 0:
		k.expect(r, o.refusal, nil)
	case o.readOnly:
		k.expect(r, wire.CodeKVWriteInReadonly, nil)
	case k.tooLong(key, end), typ == wire.TypeKVDeleteRange && key >= end:
		k.expect(r, wire.CodeKVInvalidRoute, nil)
	case typ == wire.TypeKVInsert && present:
		k.expect(r, wire.CodeKVKeyExists, nil)
	case o.mutations == limits.KVTxMutationsMax, o.bytes+size > limits.KVTxBytesMax:
		k.expect(r, wire.CodeKVTransactionAborted, nil)
		o.ended = true
	case total+size+charge > limits.KVTxTotalBytesMax:
		k.expect(r, wire.CodeKVBusy, nil)
	default:
		k.expect(r, 0, nil)
		o.content, o.mutations, o.bytes, o.charged = content, o.mutations+1, o.bytes+size, o.charged+size+charge
	}
}

// get is K-03, K-04 and K-08.
func (k *kvModel) get(o operation) {
	key := k.key()
	if o.refusal == 0 && k.tooLong(key) {
		o.refusal = wire.CodeKVInvalidRoute
	}
	var reply wire.KVGetReply
	k.expect(o.session.Send(wire.TypeKVGet, &wire.KVGetRequest{Tx: o.id, Route: o.route, Key: []byte(key)}), o.refusal, &reply)
	if value, present := o.content[key]; o.refusal == 0 && (reply.HasValue != present || string(reply.Value) != value) {
		k.Fatalf("GET %q has %.9q (%t) in %v", key, reply.Value, reply.HasValue, o.content)
	}
}

// scan is K-10 and K-11.
func (k *kvModel) scan(o operation) {
	r := &wire.KVScanRequest{Tx: o.id, Route: o.route, Reverse: k.oneIn(2), StartExclusive: k.oneIn(2)}
	if r.HasStart = k.oneIn(2); r.HasStart {
		r.Start = []byte(k.key())
	}
	if r.HasEnd = k.oneIn(3); r.HasEnd {
		r.End = []byte(k.key())
	}
	if r.HasLimit = k.oneIn(2); r.HasLimit {
		r.Limit = k.Uint32N(4)
	}
	if o.refusal == 0 && k.tooLong(string(r.Start), string(r.End)) {
		o.refusal = wire.CodeKVInvalidRoute
	}
	var got, want wire.KVScanReply
	if k.expect(o.session.Send(wire.TypeKVScan, r), o.refusal, &got); o.refusal != 0 {
		return
	}
	order := strings.Compare
	if r.Reverse {
		order = func(a, b string) int { return strings.Compare(b, a) }
	}
	room := bounds.ReplyValueMax - len(domain.Encode(&want))
	for _, key := range slices.SortedFunc(maps.Keys(o.content), order) {
		start, pair := order(key, string(r.Start)), wire.KVPair{Key: []byte(key), Value: []byte(o.content[key])}
		if r.HasStart && (start < 0 || start == 0 && r.StartExclusive) || r.HasEnd && order(key, string(r.End)) >= 0 {
			continue
		}
		room -= len(domain.Encode(&pair))
		if want.HasMore = room < 0 || r.Limit > 0 && len(want.Pairs) == int(r.Limit); want.HasMore {
			break
		}
		want.Pairs = append(want.Pairs, pair)
	}
	if !slices.Equal(domain.Encode(&got), domain.Encode(&want)) {
		k.Fatalf("SCAN %+v has %.4q (more: %t) in %v", r, got.Pairs, got.HasMore, o.content)
	}
}

// commit is K-01, K-19, K-21 and K-22.
func (k *kvModel) commit(o operation) {
	request, sync := &wire.KVCommitRequest{Tx: o.id, Route: o.route, HasExt: k.oneIn(2)}, o.sync
	if request.HasExt {
		sync = k.wantsSync()
		request.Ext.Persistence = persistence(sync)
	}
	r := o.session.Send(wire.TypeKVCommit, request)
	if o.refusal != 0 || o.mutations == 0 {
		k.expect(r, o.refusal, nil)
		o.ended = o.ended || o.refusal == 0
		return
	}
	o.ended, o.committing = true, true
	k.note(&change{place: o.place, content: o.content, request: r, session: o.session, sync: sync, done: func() {
		o.committing = false
		k.hints[o.family-1] = append(k.hints[o.family-1], wire.KVNotify{ConcreteRoute: o.place.route, MutationCount: uint64(o.mutations)})
		k.resumed = append(k.resumed, o.behind...)
	}})
}

// checkHints is K-19.
func (k *kvModel) checkHints() {
	for family, s := range k.sessions[:min(families, len(k.sessions))] {
		var got []wire.KVNotify
		for _, value := range s.Pushes() {
			var hint wire.KVNotify
			if err := hint.DecodeValue(value); err != nil {
				k.Fatal(err)
			}
			got = append(got, wire.KVNotify{ConcreteRoute: hint.ConcreteRoute, MutationCount: hint.MutationCount})
		}
		if !slices.Equal(got, k.hints[family]) {
			k.Fatalf("hints %v, want %v", got, k.hints[family])
		}
		k.hints[family] = nil
	}
}
