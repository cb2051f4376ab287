package program

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
)

// lostRevocations is what a restore says when it cannot know the later revocations.
const lostRevocations = "revocations made after this backup are lost, so those clients can connect again; " +
	"repeat them with fitz token revoke, or restore with --revocations-from and the old data directory\n"

// carryOver takes the revocations of an old data directory into a restored one.
type carryOver struct {
	from    string // empty without an old directory
	saved   revocation.Saved
	carried []revocation.Carried
}

// readRevocations reads the old directory from, unless that is empty. dir gives the other options.
func readRevocations(from string, dir disk.Options) (*carryOver, error) {
	c := &carryOver{from: from}
	if from == "" {
		return c, nil
	}
	dir.Dir = from
	err := disk.Read(dir, func(data store.Source) error {
		logged, err := cluster.Unapplied(data, store.Revocations)
		if err == nil {
			c.saved, err = revocation.Read(data, logged, time.Now())
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("--revocations-from: %w", err)
	}
	return c, nil
}

// amend is a disk.Amendment.
func (c *carryOver) amend(restored store.Source) (rows store.Batch, err error) {
	if c.from == "" {
		return nil, nil
	}
	own, err := revocation.Read(restored, nil, time.Now())
	if err == nil {
		rows, c.carried = c.saved.Beyond(own)
	}
	return rows, err
}

// report names each revocation that the backup lacked, or says that they are lost.
func (c *carryOver) report(w io.Writer) error {
	var text strings.Builder
	for _, r := range c.carried {
		fmt.Fprintf(&text, "carried over: the revocation of %s %q in tenant %d, until %s\n",
			r.Claim, r.Value, r.Family, cmp.Or(r.EndsAt, "it is undone"))
	}
	if c.from == "" {
		text.WriteString(lostRevocations)
	} else if len(c.carried) == 0 {
		fmt.Fprintf(&text, "%s has no revocation that the backup lacks\n", c.from)
	}
	_, err := io.WriteString(w, text.String())
	return err
}
