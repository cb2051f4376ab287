package deploy

import "context"

// The tests are in another package, because they use fitztest, which imports this one.

const LockTTL = lockTTL

var ListOf = listOf

func (c Change) Request(ctx context.Context) error { return c.request(ctx) }

func (l list) Read(ctx context.Context) (map[Resource]listEntry, error) { return l.read(ctx) }
