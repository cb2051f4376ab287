package contract

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/generated/go/codec"
)

// init prints the keys, settings, schema keywords and limits of a contract file.
func init() {
	show := func(kind, name string, detail any) { fmt.Printf("%s\tcontract file %s\t%v\n", kind, name, detail) }
	mapping := func(name string, known keys) {
		show("document", name, "requires "+strings.Join(known.required, " "))
		for _, key := range known.all() {
			show("key", name+"."+key, "")
		}
	}
	mapping("$", fileKeys)
	mapping("schedules", scheduleKeys)
	show("choice", "$.format "+Format, "")
	for kind, form := range entryForms {
		mapping(string(kind), form.keys)
	}
	for verb, kinds := range verbKinds {
		for _, kind := range kinds {
			show("choice", fmt.Sprint("services.", verb, " ", kind), "")
		}
	}
	for _, order := range orders() {
		show("choice", "consumers.order "+order, "")
	}
	for block, fields := range map[string][]codec.LayoutField{"policy": policyFields(), "retention": retentionFields()} {
		for _, f := range fields {
			show("key", block+"."+f.Name, f.Unit)
			if f.Type != codec.TypeBool && f.Name != Endings {
				show("maximum", block+"."+f.Name, largest(&f))
			}
		}
	}
	for kind, known := range keywords {
		for _, keyword := range known {
			show("key", fmt.Sprintf("types(%s).%s", kind, keyword), "")
		}
	}
	for name, limit := range map[string]int{
		"bytes": FileBytesMax, "depth": DepthMax, "types": TypesMax, "members": MembersMax, "embedded fields": EmbeddedMax,
		"entries": EntriesMax, "exact routes": ExactRoutesMax, "bytes of a name": NameBytesMax,
	} {
		show("maximum", name, limit)
	}
}
