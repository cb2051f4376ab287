package store

import (
	"maps"
	"slices"
)

// FamilyState is what an operator has done to a family (ST-40 to ST-46). The zero value has no row.
type FamilyState struct {
	Frozen bool
	// Importing means that the family's rows are incomplete and unverified. Nothing but the import reads them.
	Importing bool
	// IDMask turns the identity of the data into that of the family by exclusive or, so that a restore changes both.
	IDMask uint64
}

// Serves reports whether the family is loaded and admits clients.
func (f FamilyState) Serves() bool { return !f.Frozen && !f.Importing }

// FamilyStateMap has the states that are not zero.
type FamilyStateMap map[uint32]FamilyState

// The first number of a state's row.
const (
	frozenFlag = 1 << iota
	importingFlag
)

func stateKey(family uint32) []byte { return FamilyStates.Key(family, "", nil) }

func (f FamilyState) op(family uint32) Op {
	if f == (FamilyState{}) {
		return Op{Verb: Delete, Key: stateKey(family)}
	}
	var flags uint64
	if f.Frozen {
		flags |= frozenFlag
	}
	if f.Importing {
		flags |= importingFlag
	}
	return Op{Verb: Set, Key: stateKey(family), Value: AppendNumbers(nil, flags, f.IDMask)}
}

func decodeFamilyState(value []byte) (f FamilyState, ok bool) {
	var flags uint64
	rest, ok := ReadNumbers(value, &flags, &f.IDMask)
	f.Frozen, f.Importing = flags&frozenFlag != 0, flags&importingFlag != 0
	return f, ok && len(rest) == 0 && flags <= frozenFlag|importingFlag && f.IDMask < dataIDLimit
}

// Suspends reports whether an operation stores the state of a family that does not serve.
func (op Op) Suspends() bool {
	if op.Verb != Set || len(op.Key) != nameOffset+1 || Table(op.Key[0]) != FamilyStates {
		return false
	}
	state, _ := decodeFamilyState(op.Value)
	return !state.Serves()
}

// ReadFamilyStates returns the states in the data.
func ReadFamilyStates(data Source) (states FamilyStateMap, err error) {
	states = FamilyStateMap{}
	failed := data.Scan([]byte{byte(FamilyStates)}, []byte{byte(FamilyStates) + 1}, false, func(key, value []byte) bool {
		k := Split(key)
		if k.Name == stagedName && states[k.Family].Importing {
			return true
		}
		state, ok := decodeFamilyState(value)
		if !ok || k.Family == 0 || k.Name != "" || k.Suffix != "" {
			err = Damage(key)
		}
		states[k.Family] = state
		return err == nil
	})
	if failed != nil {
		return nil, failed
	}
	return states, err
}

// Where returns the families whose state matches, in ascending order.
func (m FamilyStateMap) Where(match func(FamilyState) bool) (families []uint32) {
	for family, state := range m {
		if match(state) {
			families = append(families, family)
		}
	}
	slices.Sort(families)
	return families
}

func (s *Store) loadFamilyStates() error {
	states, err := ReadFamilyStates(s.engine)
	if err != nil {
		return err
	}
	s.states.Store(&states)
	for family, state := range states {
		s.For(family).Seal(!state.Serves())
	}
	return nil
}

// FamilyStates returns the durable states, which must not be changed. There are none before Open.
func (s *Store) FamilyStates() FamilyStateMap { return *s.states.Load() }

// State returns the family's durable state.
func (t Tenant) State() FamilyState { return t.FamilyStates()[t.family] }

// SetState stores the family's state, and returns when that is durable. Its only error is ErrEnded.
func (t Tenant) SetState(state FamilyState) error { return t.commitState(nil, state) }

// Clear removes the family's rows and stores its state, in one change. The family must be sealed and unloaded. The sweep
// removes its files. Its only error is ErrEnded.
func (t Tenant) Clear(state FamilyState) error {
	var batch Batch
	for _, s := range dataSpans(t.family) {
		batch.DeleteRange(s.low, s.high)
	}
	return t.commitState(batch, state)
}

// commitState stores a state together with a batch, and removes what an import has staged.
func (t Tenant) commitState(batch Batch, state FamilyState) error {
	if staged := stagedSpan(t.family); t.State().Importing {
		batch.DeleteRange(staged.low, staged.high)
	}
	done := make(chan struct{})
	t.Store.Submit(Change{Batch: append(batch, state.op(t.family)), Done: func() {
		states := maps.Clone(t.FamilyStates()) // only this goroutine replaces them
		states[t.family] = state
		maps.DeleteFunc(states, func(_ uint32, f FamilyState) bool { return f == FamilyState{} })
		t.states.Store(&states)
		close(done)
	}})
	return t.Await(done)
}

// Seal sets whether Tenant.Submit discards the family's changes. To the family's domains that is like a crash, which keeps a
// prefix of their changes (ST-02), so they must be loaded again before the seal is lifted.
func (t Tenant) Seal(sealed bool) {
	if t.family <= t.tenants.families { // the others share a room, and have no clients
		t.tenants.rooms[t.family].sealed.Store(sealed)
	}
}

// Sealed reports what Seal has set.
func (t Tenant) Sealed() bool { return t.tenants.roomOf(t.family).sealed.Load() }

// Submit is Store.Submit for a change of the family. While that is sealed, the change is discarded and nothing is called back.
func (t Tenant) Submit(c Change) {
	if !t.Sealed() {
		t.Store.Submit(c)
	}
}

// Defer is likewise Store.Defer.
func (t Tenant) Defer(batch Batch) {
	if !t.Sealed() {
		t.Store.Defer(batch)
	}
}

// SalvageFamilyStates repairs the states of a salvaged copy (ST-16). A family with a malformed state or an unfinished import
// is frozen and keeps its rows, because the row that finished the import may be among the lost ones.
func SalvageFamilyStates(r *Repair) {
	r.Each(FamilyStates, func(k Key, value []byte) {
		state, ok := decodeFamilyState(value)
		switch {
		case k.Name != "" || k.Suffix != "":
			r.Delete(FamilyStates, k)
		case !ok || state.Importing:
			r.Lost(k.Family, "its state, or the end of its import; it is frozen, and its data may be incomplete")
			r.Change(FamilyState{Frozen: true}.op(k.Family))
		}
	})
}
