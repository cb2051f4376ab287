package endpoint

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// This file finds the fields of a request or reply that can have a large value.

// valueSlot is one step's value, signal or result in a wire value.
type valueSlot struct {
	member *httpshape.Member
	owner  reflect.Value // the struct at which the member's paths begin
	within string        // the JSON path of its object, such as "parts[2].complete."
	item   int           // the index in its array, or 0
}

// hasValues reports whether any of the members, at any depth, can be a large value.
func hasValues(members []httpshape.Member) bool {
	return slices.ContainsFunc(members, func(m httpshape.Member) bool { return m.MayBeLargeValue || hasValues(m.Members) })
}

// slotsOf returns the slots of a pointer to a struct, in the order of its JSON.
func slotsOf(members []httpshape.Member, source any) []valueSlot {
	return appendSlots(nil, members, valueSlot{owner: reflect.ValueOf(source).Elem()})
}

// appendSlots appends the slots of the object that in describes.
func appendSlots(slots []valueSlot, members []httpshape.Member, in valueSlot) []valueSlot {
	for i := range members {
		m := &members[i]
		if m.MayBeLargeValue {
			slot := in
			slot.member = m
			slots = append(slots, slot)
		}
		if !hasValues(m.Members) {
			continue
		}
		v, _ := fieldToRead(in.owner, m.Path) // an absent one has only empty slots
		if m.Kind != httpshape.Array {
			slots = appendSlots(slots, m.Members, valueSlot{owner: v, within: in.within + m.Name + ".", item: in.item})
			continue
		}
		for item := range v.Len() {
			within := fmt.Sprintf("%s%s[%d].", in.within, m.Name, item)
			slots = appendSlots(slots, m.Members[0].Members, valueSlot{owner: v.Index(item), within: within, item: item})
		}
	}
	return slots
}

// name returns the JSON path of the slot's bytes.
func (s valueSlot) name() string { return s.within + s.member.Name }

func (s valueSlot) bytes() []byte {
	v, _ := fieldToRead(s.owner, s.member.Path)
	return v.Bytes()
}

// file returns the file that the slot names, or nil.
func (s valueSlot) file() *file {
	v, present := fieldToRead(s.owner, s.member.FilePath)
	if !present {
		return nil
	}
	named := v.Convert(reflect.TypeFor[wire.QueueValueFile]()).Interface().(wire.QueueValueFile)
	return &file{ID: named.ID, Size: named.Size}
}

func (s valueSlot) setBytes(data []byte) {
	s.clear()
	fieldToSet(s.owner, s.member.Path).SetBytes(data)
}

func (s valueSlot) setFile(f file) {
	s.clear()
	target := fieldToSet(s.owner, s.member.FilePath)
	target.Set(reflect.ValueOf(wire.QueueValueFile{ID: f.ID, Size: f.Size}).Convert(target.Type()))
}

func (s valueSlot) clear() {
	clearField(s.owner, s.member.Path)
	clearField(s.owner, s.member.FilePath)
}
