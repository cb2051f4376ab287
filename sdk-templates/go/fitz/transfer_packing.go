package fitz

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// bundle is a batch or commit whose items may not fit one record.
type bundle struct {
	route   string   // that permits the upload
	parcels []parcel // one for each item
	// item returns a request that holds only one item.
	item func(index int) sdk.Message
	// draft encodes the request: with its items, or with the upload that holds them.
	draft func(files []file, upload *uuid) (*draft, error)
}

// uploadBundle uploads the large bodies of a bundle and, if it still does not fit, its items as one file (T-44). An
// invalid request fails before anything is uploaded.
func (c *engine) uploadBundle(ctx context.Context, b bundle) (*draft, error) {
	var files []file
	var packed []byte
	err := c.uploadLargeBodies(ctx, b.parcels, func(planned []file) error {
		files = planned
		if packed != nil {
			return nil
		}
		_, err := b.draft(files, nil)
		movable := slices.ContainsFunc(b.parcels, func(p parcel) bool { return p.size() > smallBody })
		if err == nil || movable {
			return err
		}
		if _, err := b.draft(files, &uuid{}); err != nil {
			return err
		}
		packed, err = b.pack()
		return err
	})
	if err != nil {
		return nil, err
	}
	if packed == nil {
		return b.draft(files, nil)
	}
	stored, err := c.upload(ctx, b.route, bodyContent, bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	id, _ := stored.id() // as the broker sent it
	return b.draft(files, &id)
}

// pack returns the content of the upload: one request for each item, preceded by its length.
func (b bundle) pack() (packed []byte, err error) {
	var value []byte
	for i := range b.parcels {
		value, err = b.item(i).AppendValue(value[:0])
		if err != nil {
			return nil, invalid(err)
		}
		packed = append(binary.BigEndian.AppendUint32(packed, uint32(len(value))), value...)
		if len(packed) > bounds.BatchUploadBytesMax {
			return nil, invalid(fmt.Errorf("only %d of the %d items fit %d bytes (batch_upload_bytes_max): send fewer at once",
				i, len(b.parcels), bounds.BatchUploadBytesMax))
		}
	}
	return packed, nil
}
