package wireshark

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/internal/testenv/wsframe"
)

const (
	root                   = "../../.."
	script                 = root + "/generated/wireshark/fitz.lua"
	tcpPort, websocketPort = 4191, 4190
)

func TestScriptPassesLuacheck(t *testing.T) {
	testtool.Require(t, "luacheck")
	wireshark := strings.Fields("Dissector DissectorTable ENC_UTF_8 Pref Proto ProtoExpert ProtoField UInt64 base " +
		"dissect_tcp_pdus expert ftypes")
	// Generated lines are as long as the specification's doc strings.
	args := append([]string{script, "--no-color", "--no-max-line-length", "--std", "lua52", "--read-globals"}, wireshark...)
	if out, err := exec.CommandContext(t.Context(), "luacheck", args...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// tshark dissects a capture with the generated script, and without the user's own preferences and plugins.
func tshark(t *testing.T, c *capture, args ...string) []byte {
	t.Helper()
	testtool.Require(t, "tshark")
	c.flush()
	home := t.TempDir()
	file := filepath.Join(home, "fitz.pcap")
	if err := os.WriteFile(file, c.file, 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "tshark", append([]string{"-n", "-r", file, "-X", "lua_script:" + script}, args...)...)
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+home, "WIRESHARK_CONFIG_DIR="+home)
	var log bytes.Buffer
	cmd.Stderr = &log
	out, err := cmd.Output()
	// Every caller filters by a field of the script, so tshark fails if it has not loaded it.
	if err != nil || strings.Contains(log.String(), "Lua") {
		t.Fatalf("tshark: %v\n%s(as root, tshark loads scripts only if its init.lua sets run_user_scripts_when_superuser)",
			err, &log)
	}
	return out
}

// item is an element of tshark's PDML output.
type item struct {
	Name     string `xml:"name,attr"`
	Label    string `xml:"showname,attr"`
	Show     string `xml:"show,attr"`
	Children []item `xml:",any"`
}

// all returns the items of a name at any depth.
func (it item) all(name string) (found []item) {
	for _, child := range it.Children {
		if child.Name == name {
			found = append(found, child)
		} else {
			found = append(found, child.all(name)...)
		}
	}
	return found
}

// show returns the value of the first item of a name, "" if there is none.
func (it item) show(name string) string {
	if found := it.all(name); len(found) > 0 {
		return found[0].Show
	}
	return ""
}

// fields returns the children that stand for fields of the specification, by their own names.
func (it item) fields() map[string]item {
	fields := map[string]item{}
	for _, child := range it.Children {
		if parts := strings.Split(child.Name, "."); parts[0] == "fitz" && len(parts) > 2 {
			fields[parts[len(parts)-1]] = child
		}
	}
	return fields
}

// dissect returns the tree of each transport message.
func dissect(t *testing.T, c *capture, args ...string) []item {
	t.Helper()
	var pdml item
	out := tshark(t, c, append(args, "-Y", "fitz || _ws.lua.error", "-T", "pdml", "-J", "fitz _ws.lua _ws.lua.error")...)
	if at := bytes.Index(out, []byte("Lua Error")); at >= 0 {
		t.Fatalf("%.300s", out[at:])
	}
	if err := xml.Unmarshal(bytes.ToValidUTF8(out, nil), &pdml); err != nil {
		t.Fatal(err)
	}
	return pdml.all("fitz")
}

// difference compares a value of the oracle with what tshark shows. It returns "" if they agree.
func difference(want any, got item) string {
	same := false
	switch v := want.(type) {
	case oracle.Value:
		return fieldsDifference(v, got)
	case []any:
		if got.Show != strconv.Itoa(len(v)) || len(got.Children) != len(v) {
			return fmt.Sprintf("%s has %s items, want %d", got.Name, got.Show, len(v))
		}
		for i, element := range v {
			if d := difference(element, got.Children[i]); d != "" {
				return d
			}
		}
		return ""
	case uint64:
		n, err := strconv.ParseUint(got.Show, 0, 64)
		same = err == nil && n == v
	case int64:
		same = got.Show == strconv.FormatInt(v, 10)
	case bool:
		set, err := strconv.ParseBool(got.Show)
		same = err == nil && set == v
	case []byte:
		same = strings.NewReplacer(":", "", "-", "").Replace(got.Show) == hex.EncodeToString(v)
	case string:
		same = got.Show == v
	}
	if same {
		return ""
	}
	return fmt.Sprintf("%s is %.80q, want %.80q", got.Name, got.Show, fmt.Sprint(want))
}

// mergeCarriers moves a record's later fields from their carriers, where tshark shows them, into
// their list items.
func mergeCarriers(t *testing.T, spec *oracle.Spec, record item) item {
	fields := record.fields()
	for name, list := range fields {
		for _, capability := range spec.CapabilityNames(math.MaxUint64) {
			carrier, found := fields[fmt.Sprint(name, "_", capability)]
			if !found {
				continue
			}
			for _, element := range carrier.Children {
				later := element.fields()
				index, err := strconv.Atoi(later["index"].Show)
				if err != nil || index >= len(list.Children) {
					t.Fatalf("%s has the index %q", carrier.Name, later["index"].Show)
				}
				delete(later, "index")
				list.Children[index].Children = slices.AppendSeq(list.Children[index].Children, maps.Values(later))
			}
			record.Children = slices.DeleteFunc(slices.Clone(record.Children), func(it item) bool { return it.Name == carrier.Name })
		}
	}
	return record
}

func fieldsDifference(want oracle.Value, got item) string {
	fields := got.fields()
	for name, value := range want {
		field, present := fields[name]
		delete(fields, name)
		switch {
		case name == oracle.Envelope, name == oracle.Variant && got.Name == "fitz.record":
		case name == oracle.Variant:
			if !strings.Contains(got.Label, fmt.Sprintf(": %s (", value)) {
				return fmt.Sprintf("%q is not the variant %s", got.Label, value)
			}
		case !present:
			return fmt.Sprintf("%s lacks %s", got.Name, name)
		default:
			if d := difference(value, field); d != "" {
				return d
			}
		}
	}
	for name := range fields {
		return fmt.Sprintf("%s has the extra field %s", got.Name, name)
	}
	return ""
}

func loadOracle(t *testing.T) *oracle.Spec {
	t.Helper()
	spec, err := oracle.Load(os.DirFS(root + "/spec"))
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func goldenVectors(t *testing.T) (vectors []oracle.Vector) {
	t.Helper()
	names, _ := filepath.Glob(root + "/generated/vectors/*.json")
	for _, name := range names {
		var file oracle.VectorFile
		text, err := os.ReadFile(name)
		if err == nil {
			err = json.Unmarshal(text, &file)
		}
		if err != nil {
			t.Fatal(err)
		}
		vectors = append(vectors, file.Vectors...)
	}
	return vectors
}

// malformed are the classes of rejected vectors that the dissector flags. It does not check limits or routes.
var malformed = []oracle.Class{oracle.BadFrame, oracle.BadRecord, oracle.BadEnvelope, oracle.Truncated, oracle.Trailing,
	oracle.BadFlag, oracle.BadEnum, oracle.BadCount, oracle.BadConstant, oracle.BadUTF8, oracle.Zero}

func checkRejected(t *testing.T, v oracle.Vector, got item) {
	t.Helper()
	flagged := slices.Contains(malformed, v.Class) && !strings.HasSuffix(v.ID, "/above-records")
	if flagged && len(got.all("fitz.malformed")) == 0 {
		t.Errorf("%s is not flagged as malformed", v.ID)
	}
	if v.Class == oracle.UnknownType && len(got.all("fitz.unknown")) == 0 {
		t.Errorf("%s is not flagged as unknown", v.ID)
	}
}

// checkAccepted compares every record of a transport message, and returns the names of the messages.
func checkAccepted(t *testing.T, spec *oracle.Spec, v oracle.Vector, got item) (names []string) {
	t.Helper()
	want, _ := spec.SplitMessage(v.Dir, v.Bytes)
	records := slices.DeleteFunc(got.all("fitz.record"), func(r item) bool {
		return v.Unit == "message" && strings.HasPrefix(r.show("fitz.name"), "session.correlate")
	})
	if v.Unit == "record" {
		rec, _ := spec.Decode(v.Dir, v.Bytes)
		want = []oracle.Record{rec}
	}
	if len(records) != len(want) || len(got.all("fitz.malformed")) > 0 {
		t.Errorf("%s: %d records, want %d; malformed: %v", v.ID, len(records), len(want), got.all("fitz.malformed"))
		return nil
	}
	for i, rec := range want {
		form, id := strings.Replace(string(rec.Form), string(oracle.Refusal), "error", 1), ""
		if rec.Label != 0 {
			id = fmt.Sprint(rec.Label)
		}
		r := records[i]
		header := []string{r.show("fitz.type"), r.show("fitz.name"), r.show("fitz.form"), r.show("fitz.correlation_id")}
		if wanted := []string{fmt.Sprint(rec.Type), rec.Message, form, id}; !slices.Equal(header, wanted) {
			t.Errorf("%s: the record is %q, want %q", v.ID, header, wanted)
		}
		if message, ok := rec.Value["message"].(string); ok && rec.Form == oracle.Refusal && !v.Canonical &&
			strings.HasPrefix(r.show("fitz.error.message"), message) {
			rec.Value["message"] = r.show("fitz.error.message") // a client truncates a long message; tshark shows all of it
		}
		if d := difference(rec.Value, mergeCarriers(t, spec, r)); d != "" {
			t.Errorf("%s: %s", v.ID, d)
		}
		names = append(names, rec.Message)
	}
	return names
}

func TestGoldenVectors(t *testing.T) {
	spec, all := loadOracle(t), goldenVectors(t)
	for name, c := range map[string]*capture{"tcp": newCapture(tcpPort, false), "websocket": newCapture(websocketPort, true)} {
		t.Run(name, func(t *testing.T) {
			// The transports share the code for values, so WebSocket gets only a few of the large vectors. Wireshark does
			// not pass on an empty WebSocket message.
			vectors := slices.DeleteFunc(slices.Clone(all), func(v oracle.Vector) bool {
				return c.websocket && (len(v.Bytes) == 0 || len(v.Bytes) > 2000 && !strings.HasPrefix(v.ID, "notice."))
			})
			for _, v := range vectors {
				c.send(v.Dir, v.Bytes)
			}
			messages := dissect(t, c)
			if len(messages) != len(vectors) {
				t.Fatalf("tshark finds %d transport messages, want %d", len(messages), len(vectors))
			}
			var seen []string
			for i, v := range vectors {
				if v.Verdict == oracle.Reject {
					checkRejected(t, v, messages[i])
				} else {
					seen = append(seen, checkAccepted(t, spec, v, messages[i])...)
				}
			}
			for _, m := range spec.Messages() {
				if !slices.Contains(seen, m.Name) {
					t.Errorf("no vector shows %s", m.Name)
				}
			}
		})
	}
}

func encode(t *testing.T, spec *oracle.Spec, message string, form oracle.Form, v oracle.Value) []byte {
	t.Helper()
	record, err := spec.Encode(message, form, v)
	if err != nil {
		t.Fatal(err)
	}
	return record
}

// The golden vectors contain neither the second layout of a reply nor a valid stream filter. This capture also uses
// another port, and a fragmented WebSocket message.
func TestLayoutsBeyondTheVectors(t *testing.T) {
	spec := loadOracle(t)
	routed := encode(t, spec, "queue.reserve", oracle.Reply, oracle.Value{oracle.Variant: "reserve_routed", "messages": []any{
		oracle.Value{"concrete_route": "queue://a/b/c", "message_id": 7, "token": 8, "body": "job"}}})
	read := encode(t, spec, "stream.read", oracle.Request, oracle.Value{"selector": "stream://a/b/*", "from_offset": 1, "limit": 2,
		"filter": oracle.Value{"clauses": []any{oracle.Value{oracle.Variant: "starts_with", "text": "order."}}}})
	c := newCapture(8080, true)
	c.segment(oracle.Down, wsframe.Frame(wsframe.Binary, false, routed[:9]))
	c.segment(oracle.Down, wsframe.Frame(wsframe.Final|wsframe.Continuation, false, routed[9:]))
	c.send(oracle.Up, read)
	messages := dissect(t, c, "-o", "fitz.websocket_port:8080")
	if len(messages) != 2 {
		t.Fatalf("tshark finds %d transport messages, want 2", len(messages))
	}
	checkAccepted(t, spec, oracle.Vector{ID: "routed", Dir: oracle.Down, Bytes: routed}, messages[0])
	if got := messages[1].show("fitz.stream.condition.starts_with.text"); got != "order." {
		t.Errorf("the filter's prefix is %q", got)
	}
}

// The filters of the manual select records, and the Info column summarises them. The capture starts in the middle of a
// message, on a port that is chosen with "Decode As".
func TestFiltersAndSummary(t *testing.T) {
	spec := loadOracle(t)
	prefixed := func(records ...[]byte) []byte {
		message := slices.Concat(records...)
		return append(appendWords(nil, uint32(len(message))), message...)
	}
	enqueue := func(route string) []byte {
		return encode(t, spec, "queue.enqueue", oracle.Request, oracle.Value{"route": route, "body": "job"})
	}
	full := encode(t, spec, "queue.enqueue", oracle.Refusal, oracle.Value{"code": 4005, "message": "full"})
	c := newCapture(7000, false)
	c.segment(oracle.Up, []byte("the end of a body"))
	c.segment(oracle.Up, prefixed(enqueue("queue://other/b/c")))
	c.segment(oracle.Up, slices.Concat(prefixed(spec.Label(oracle.Up, 9, enqueue("queue://shop/b/%s")), enqueue("queue://a/b/c")),
		prefixed(enqueue("queue://d/e/f"))))
	c.segment(oracle.Down, prefixed(full))
	got := tshark(t, c, "-d", "tcp.port==7000,fitz", "-T", "fields", "-e", "frame.number", "-e", "_ws.col.Info",
		"-Y", `fitz.route contains "shop" && fitz.correlation_id == 9 || fitz.error.code == "queue.full"`)
	want := "3\tqueue.enqueue request queue://shop/b/%s, queue.enqueue request queue://a/b/c; " +
		"queue.enqueue request queue://d/e/f; \n4\tqueue.enqueue error queue.full; \n"
	if string(got) != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestBitsOfTheSecondWordOfCapabilitiesCountFrom32(t *testing.T) {
	c := newCapture(8080, true)
	c.send(oracle.Up, encode(t, loadOracle(t), "session.client_hello", oracle.Control, oracle.Value{
		"capabilities": 1 << 16, "sdk_name": "", "sdk_version": "", "spec_fingerprint": 0, "more_capabilities": 1 << 15}))
	hello := dissect(t, c, "-o", "fitz.websocket_port:8080")[0]
	for field, want := range map[string]string{"capabilities": "(lifecycle)", "more_capabilities": "(bit 47)"} {
		if got := hello.all("fitz.session.client_hello." + field); len(got) != 1 || !strings.HasSuffix(got[0].Label, want) {
			t.Errorf("%s is shown as %v, want %s", field, got, want)
		}
	}
}
