package fitz

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// smallBody is the size up to which a body always travels inside its request.
const smallBody = 32 << 10

// file names a large body or an attachment. Every domain has its own wire type of this shape.
type file = struct {
	Index  uint32
	IsBody bool
	ID     [16]byte
	Size   uint64
}

// listFiles returns the two fields of a request that hold its files.
func listFiles[F ~file](files []file) (list []F, present bool) {
	for _, f := range files {
		list = append(list, F(f))
	}
	return list, len(list) > 0
}

// parcel is a message, value or record of a request that is about to be sent.
type parcel struct {
	route      string
	body       *[]byte // the request's field; nil if the item has none
	limit      int     // of an inline body
	attachment *Attachment

	moved []byte // the body, once it is taken out of the request
}

func queueParcel(route string, body *[]byte, attachment *Attachment) parcel {
	return parcel{route: route, body: body, limit: bounds.QueueBodyMax - len(route), attachment: attachment}
}

func (i parcel) size() int {
	if i.body == nil {
		return 0
	}
	return len(*i.body)
}

func (i parcel) overLimit() bool {
	if i.attachment != nil {
		return i.size() > i.limit-bounds.AttachmentListBytes
	}
	return i.size() > i.limit
}

// mayNeedFiles is the quick test that spares small writes the work of uploadLargeBodies.
func mayNeedFiles(body []byte, attachment *Attachment) bool {
	return attachment != nil || len(body) > smallBody
}

// uploadLargeBodies uploads the bodies that do not fit a request, and empties their fields (T-44). place must put a
// list of files into the request, and return why the request then cannot be sent. Its last call has the final list.
func (c *engine) uploadLargeBodies(ctx context.Context, parcels []parcel, place func([]file) error) error {
	files, err := planFiles(parcels, place)
	if err != nil {
		return err
	}
	for _, i := range parcels {
		if err := c.checkBodySize(i.moved); err != nil {
			return err
		}
	}
	for n, f := range files {
		if i := &parcels[f.Index]; f.IsBody {
			stored, err := c.upload(ctx, i.route, bodyContent, bytes.NewReader(i.moved))
			if err != nil {
				return err
			}
			files[n].ID, _ = stored.id() // as the broker sent it
		}
	}
	return place(files)
}

// planFiles moves bodies out of a request, the largest first, until it fits. Their files have no ID yet.
func planFiles(parcels []parcel, place func([]file) error) ([]file, error) {
	for {
		files, err := filesOfParcels(parcels)
		if err != nil {
			return nil, err
		}
		err = place(files)
		if err == nil && !slices.ContainsFunc(parcels, parcel.overLimit) {
			return files, nil
		}
		largest := &parcel{}
		for n := range parcels {
			if parcels[n].size() > largest.size() {
				largest = &parcels[n]
			}
		}
		if largest.size() <= smallBody {
			return files, err
		}
		largest.moved, *largest.body = *largest.body, nil
	}
}

func filesOfParcels(parcels []parcel) (files []file, _ error) {
	for n, i := range parcels {
		if i.moved != nil {
			files = append(files, file{Index: uint32(n), IsBody: true, Size: uint64(len(i.moved))})
		}
		if i.attachment != nil {
			id, err := i.attachment.id()
			if err != nil {
				return nil, err
			}
			files = append(files, file{Index: uint32(n), ID: id, Size: i.attachment.Size})
		}
	}
	return files, nil
}

// checkBodySize rejects a body that is too large even to travel in blocks.
func (c *engine) checkBodySize(body []byte) error {
	if most := c.options.limits.BodyMax; int64(len(body)) > most {
		return invalid(fmt.Errorf("the body has %d bytes, but body_max is %d: send it as an attachment", len(body), most))
	}
	return nil
}

// payloads are the files of one received item.
type payloads struct {
	body, attachment *Attachment
}

func payloadsOf[F ~file](files []F, index int) (p payloads) {
	for _, one := range files {
		f := file(one)
		if int64(f.Index) != int64(index) {
			continue
		}
		named := &Attachment{ID: hex.EncodeToString(f.ID[:]), Size: f.Size}
		if f.IsBody {
			p.body = named
		} else {
			p.attachment = named
		}
	}
	return p
}

// storedBody returns the body of a received message, value or record: the large one if there is one (T-45).
func (c *engine) storedBody(ctx context.Context, route string, inline []byte, p payloads) ([]byte, error) {
	if p.body == nil {
		return inline, nil
	}
	return c.fetchBody(ctx, route, p.body, false)
}

func (c *engine) fetchBody(ctx context.Context, route string, body *Attachment, pipe bool) ([]byte, error) {
	if most := c.options.limits.BodyMax; body.Size > uint64(most) {
		return nil, in(downloadOperation.Name, route, errBodyTooLarge(body.Size, most))
	}
	if body.Size == 0 { // which download would take for unknown, and read without a limit
		return []byte{}, nil
	}
	whole := bytes.NewBuffer(make([]byte, 0, body.Size))
	if err := c.download(ctx, route, bodyContent, body, pipe, whole); err != nil {
		return nil, err
	}
	return whole.Bytes(), nil
}

func errBodyTooLarge(size uint64, most int64) error {
	return ownRefusal(wire.CodeAttachmentTooLarge, fmt.Sprintf("the body has %d bytes, but body_max is %d", size, most))
}
