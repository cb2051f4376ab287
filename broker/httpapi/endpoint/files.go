package endpoint

import (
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

// file adds the large body or the attachment of the current item to the request's files.
func (p *parser) file(text []byte, isBody bool) error {
	var named struct {
		ID   [16]byte
		Size uint64
		URL  string
	}
	if err := p.object(fileMembers, text, reflect.ValueOf(&named).Elem()); err != nil {
		return err
	}
	if isBody && (named.Size == 0 || named.Size > bounds.AttachmentBodyBytesMax) {
		const format = "must be from 1 to %d (attachment_body_bytes_max); give an empty body as text"
		return within("size", fmt.Errorf(format, bounds.AttachmentBodyBytesMax))
	}
	entry := appendItem(fieldToSet(p.root, "Files"+httpshape.Flagged))
	entry.Set(reflect.ValueOf(file{Index: uint32(p.item), IsBody: isBody, ID: named.ID, Size: named.Size}).Convert(entry.Type()))
	return nil
}

// uploadAdvice ends the error of bytes that are too long, if they may be a file.
func uploadAdvice(m *httpshape.Member) string {
	if !m.Large {
		return ""
	}
	return "; use attachment.upload and " + m.Name + httpshape.FileSuffix
}

// filesOf returns the files of a reply.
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
