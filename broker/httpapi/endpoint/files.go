package endpoint

import (
	"context"
	"fmt"
	"math"
	"reflect"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// file is an entry in a message's list of files. The types of all domains convert to it.
type file = wire.QueueFile

var fileMembers = []httpshape.Member{
	{Name: "id", Kind: httpshape.UUID, Path: "ID", Required: true},
	{Name: "size", Kind: httpshape.Long, Path: "Size", Required: true, Max: math.MaxUint64},
	{Name: "url", Kind: httpshape.String, Path: "URL"}, // ignored, so that a request can pass on a reply's file
}

// namedFile is a large body or an attachment that a request names.
type namedFile struct {
	member string // its path
	file
}

// isEmptyBody reports whether the file travels as an empty inline body, because the wire has no empty large one (T-20).
func (f namedFile) isEmptyBody() bool { return f.IsBody && f.Size == 0 }

// file sets the file of a value, or adds the large body or the attachment of the current item to the request's files.
func (p *parser) file(m *httpshape.Member, text []byte, owner reflect.Value) error {
	var named struct {
		ID   [16]byte
		Size uint64
		URL  string
	}
	if err := p.object(fileMembers, text, reflect.ValueOf(&named).Elem()); err != nil {
		return err
	}
	if m.MayBeLargeValue {
		if most := p.most(m); named.Size > most {
			return within("size", fmt.Errorf("must be at most %d (%s)", most, m.Limit))
		}
		valueSlot{member: m, owner: owner}.setFile(file{ID: named.ID, Size: named.Size})
		return nil
	}
	f := namedFile{file: file{Index: uint32(p.item), IsBody: m.Large, ID: named.ID, Size: named.Size}}
	p.named = append(p.named, f)
	if f.isEmptyBody() {
		fieldToSet(owner, m.Path).SetBytes(nil)
		return nil
	}
	if f.IsBody && f.Size > bounds.AttachmentBodyBytesMax {
		const format = "must be at most %d (attachment_body_bytes_max)"
		return within("size", fmt.Errorf(format, bounds.AttachmentBodyBytesMax))
	}
	p.addFile(f.file)
	return nil
}

func (p *parser) addFile(f file) {
	entry := appendItem(fieldToSet(p.root, "Files"+httpshape.Flagged))
	entry.Set(reflect.ValueOf(f).Convert(entry.Type()))
}

// checkFile rejects an unknown file or a wrong size.
func (x *exchange) checkFile(ctx context.Context, member string, f file) error {
	const blockBytes = bounds.AttachmentBlockBytes
	// These are the block with the last byte and, if that one is full, the empty block after it.
	for block := (max(f.Size, 1) - 1) / blockBytes; block <= f.Size/blockBytes; block++ {
		var reply wire.AttachmentReadReply
		request := wire.AttachmentReadRequest{ID: f.ID, Block: uint32(min(block, math.MaxUint32))}
		err := x.call(ctx, wire.TypeAttachmentRead, &request, &reply)
		if err != nil {
			return err
		}
		if uint64(len(reply.Data)) != min(f.Size-block*blockBytes, blockBytes) {
			return Invalid(member+".size", "must be the size that attachment.upload returned")
		}
	}
	return nil
}

// filesOf returns the files of a request or reply.
func filesOf(reply reflect.Value) (files []file) {
	list := reply.FieldByName("Files")
	if list.Kind() != reflect.Slice || !list.Type().Elem().ConvertibleTo(reflect.TypeFor[file]()) {
		return nil
	}
	for i := range list.Len() {
		files = append(files, list.Index(i).Convert(reflect.TypeFor[file]()).Interface().(file))
	}
	return files
}

// findFile returns the large body or the attachment of an item, or nil.
func findFile(files []file, item int, isBody bool) *file {
	for i, f := range files {
		if int(f.Index) == item && f.IsBody == isBody {
			return &files[i]
		}
	}
	return nil
}

func appendFile(dst []byte, f *file) []byte {
	return fmt.Appendf(dst, `{"id":"%x","size":"%d","url":"/v1/attachment.download?id=%[1]x&size=%[2]d"}`, f.ID, f.Size)
}
