package fitz

import (
	"context"
	"iter"
	"sync"
)

func stream[T any](ctx context.Context, next func(context.Context) (T, error), end func() error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		defer func() { _ = end() }()
		for {
			item, err := next(ctx)
			if !yield(item, err) || err != nil {
				return
			}
		}
	}
}

// sequence makes an iterator of a function that yields items and returns what has ended it.
func sequence[T any](run func(yield func(T) bool) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		wanted := true
		err := run(func(item T) bool {
			wanted = yield(item, nil)
			return wanted
		})
		if err != nil && wanted {
			var none T
			yield(none, err)
		}
	}
}

// feed is a row of values for readers that each go at their own pace. It keeps the latest ones: a reader that is
// further behind misses the others. All methods may be called from any goroutine.
type feed[T any] struct {
	max uint64 // values that are kept

	mu    sync.Mutex
	kept  []T           // value n has the place n % max
	next  uint64        // number of the next value
	moved chan struct{} // closed with the next value
}

// newFeed returns a feed with its value 0.
func newFeed[T any](max int, first T) *feed[T] {
	return &feed[T]{max: uint64(max), kept: []T{first}, next: 1, moved: make(chan struct{})}
}

// put appends values. It never waits.
func (f *feed[T]) put(values ...T) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, value := range values {
		if f.next < f.max {
			f.kept = append(f.kept, value)
		} else {
			f.kept[f.next%f.max] = value
		}
		f.next++
	}
	close(f.moved)
	f.moved = make(chan struct{})
}

// latest returns the latest value and its number.
func (f *feed[T]) latest() (value T, number uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.kept[(f.next-1)%f.max], f.next - 1
}

// wait returns value n as soon as there is one, or the oldest one that is kept when n is not. The error is that of ctx.
func (f *feed[T]) wait(ctx context.Context, n uint64) (value T, number uint64, err error) {
	for {
		if err := ctx.Err(); err != nil {
			return value, n, err
		}
		f.mu.Lock()
		number, moved := max(n, f.next-uint64(len(f.kept))), f.moved
		found := number < f.next
		if found {
			value = f.kept[number%f.max]
		}
		f.mu.Unlock()
		if found {
			return value, number, nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
		}
	}
}

// follow yields the latest value and then every one that comes, until ctx ends or see reports that it was the last one.
// see is called before, with the number of values that were missed.
func (f *feed[T]) follow(ctx context.Context, see func(value *T, missed uint64) (last bool)) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, next := f.latest(); ; next++ {
			value, number, err := f.wait(ctx, next)
			if err != nil {
				return
			}
			last := see(&value, number-next)
			if !yield(value) || last {
				return
			}
			next = number
		}
	}
}

// hasFired reports whether a channel that carries no values is closed. A nil channel never is.
func hasFired(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
