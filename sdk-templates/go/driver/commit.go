package driver

import (
	"context"
	"encoding/json"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func applyCommit(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	commit, err := c.buildCommit()
	if err != nil {
		return nil, err
	}
	apply := x.Commit
	if c.Args.Message != 0 {
		m, ok := c.messages.Load(uint64(c.Args.Message))
		if !ok {
			return nil, mistake("there is no such message: %d", c.Args.Message)
		}
		apply = m.(delivery).Commit
	}
	results, err := apply(ctx, commit)
	return result{"results": results}, err
}

func (c *call) buildCommit() (*fitz.Commit, error) {
	commit := &fitz.Commit{}
	for _, p := range c.Args.Parts {
		key, ttl, version := string(p.Key), p.TTLMs.duration(), (*uint64)(p.IfVersion)
		switch p.Kind {
		case "put":
			commit.Put(p.Route, key, p.Bytes, &fitz.CommitPutOptions{TTL: ttl, IfVersion: version})
		case "insert":
			commit.Insert(p.Route, key, p.Bytes, &fitz.CommitInsertOptions{TTL: ttl})
		case "delete":
			commit.Delete(p.Route, key, &fitz.CommitDeleteOptions{IfVersion: version})
		case "check":
			commit.Check(p.Route, key, uint64(p.Version))
		case "increment":
			commit.Increment(p.Route, key, int64(p.Amount), &fitz.CommitIncrementOptions{TTL: ttl})
		case "append":
			commit.Append(p.Route, p.streamEntry(), &fitz.CommitAppendOptions{ExpectedOffset: (*uint64)(p.ExpectedOffset)})
		case "send":
			entry, err := p.entry()
			if err != nil {
				return nil, err
			}
			commit.SendWith(p.Route, entry, p.flowOptions())
		default:
			return nil, mistake("there is no such kind of part: %q", p.Kind)
		}
		if a := p.Attachment.value(); a != nil {
			commit.Attach(*a)
		}
	}
	if f := c.Args.Fence; f != nil {
		commit.FenceToken(f.Route, uint64(f.FencingToken), f.Lifetime)
	}
	if c.Args.Lease != "" {
		c.mu.Lock()
		lease, ok := c.handles[c.Args.Lease].(*fitz.Lease)
		c.mu.Unlock()
		if !ok {
			return nil, mistake("there is no such lease: %q", c.Args.Lease)
		}
		commit.Fence(lease)
	}
	return commit, nil
}

// exactKeys reads the headers and options of a command and its items from the line as it was sent.
func exactKeys(line []byte, a *args) error {
	var exact struct {
		Args struct {
			Headers map[string]string
			Options map[string]any
			Entries []struct{ Headers map[string]string }
			Parts   []struct {
				Headers map[string]string
				Options map[string]any
			}
		}
	}
	err := json.Unmarshal(line, &exact)
	a.Headers, a.Options = exact.Args.Headers, exact.Args.Options
	for i, p := range exact.Args.Parts {
		a.Parts[i].Headers, a.Parts[i].Options = p.Headers, p.Options
	}
	for i, e := range exact.Args.Entries {
		a.Entries[i].Headers = e.Headers
	}
	return err
}
