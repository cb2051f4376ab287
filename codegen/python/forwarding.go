package python

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// forwarded is a hand-written async class whose blocking form inherits a generated method for each one that it does not
// define itself. The async method's signature and docstring are the description of both.
type forwarded struct {
	class           string
	async, blocking string // modules
	target          string // for a client, the expression for the async object; it is empty for a handle
	timed           string // the methods whose blocking forms have a timeout as a further parameter
	lost            string // for what can be lost, the error that says so; its base class TenureHandle has release
	hasHandlers     bool   // the blocking form runs handlers in threads
}

// blockingHandles are the blocking classes that wrap one async object.
var blockingHandles = []forwarded{
	{class: "HeldKey", async: "_kv/held", blocking: "sync/_kv", lost: "FitzError"},
	{class: "InventoryObserver", async: "_lease/observer", blocking: "sync/_observer", timed: "ready refresh"},
	{class: "KvTransaction", async: "_kv/transaction", blocking: "sync/_kv"},
	{class: "Lease", async: "_lease/handle", blocking: "sync/_lease", lost: "LeaseLost"},
	{class: "Outbox", async: "_queue/outbox", blocking: "sync/_outbox", timed: "wait"},
	{class: "QueueConsumer", async: "_queue/consumer", blocking: "sync/_consumer", timed: "wait drain", hasHandlers: true},
	{class: "QueueMessage", async: "_queue/message", blocking: "sync/_consumer"},
	{class: "RpcRequest", async: "_rpc/invocation", blocking: "sync/_worker"},
	{class: "RpcWorker", async: "_rpc/worker", blocking: "sync/_worker", timed: "drain", hasHandlers: true},
	{class: "StreamWriter", async: "_stream/client", blocking: "sync/_stream"},
}

var forwardedRoot = forwarded{class: "Client", async: "_client", blocking: "sync/_client", target: "_client"}

func forwardedClient(domain, class string) forwarded {
	return forwarded{class: class, async: "_" + domain + "/client", blocking: "sync/_" + domain, target: "_client." + domain}
}

// blockingHandles writes the base classes of the blocking handles.
func (f *file) blockingHandles() error {
	f.use("fitzwire", wholeModule)
	for _, c := range blockingHandles {
		base := fmt.Sprintf("%s[fitzwire.%s]", f.use("..sync._connection", "Handle"), c.class)
		if c.lost != "" {
			base = fmt.Sprintf("%s[fitzwire.%s, fitzwire.%s]", f.use("..sync._tenure", "TenureHandle"), c.class, c.lost)
		}
		f.section()
		f.P("class %s(%s):", c.class, base)
		f.docstring("    ", "The generated methods of `fitzwire.sync."+c.class+"`.")
		f.forward(c)
	}
	return nil
}

// forward writes the methods that a hand-written blocking class leaves to the generator. It omits those that need more
// than a call, which test_sync_surface.py then reports.
func (f *file) forward(c forwarded) {
	async, blocking, wrappers := f.outline(c.async), f.outline(c.blocking), f.outline("sync/__init__")
	hasWrapper := func(name string) bool { return wrappers.imports[name].item != "" && name != "NoticeSubscription" }
	for _, h := range async.classes[c.class] {
		name := strings.Replace(h.name, "aclose", "close", 1)
		isDefined := blocking.method(c.class, name) != nil || c.lost != "" && name == "release"
		names := dottedName.FindAllString(strings.Join(h.parameters, " ")+" "+h.result, -1)
		switch {
		case isDefined, strings.HasPrefix(name, "_"), slices.ContainsFunc(names, hasWrapper):
		case h.name == "aclose":
			f.forwardClose(c, h)
		case h.decorators == "    @property\n":
			f.forwardProperty(c, h, async)
		case h.decorators == "":
			f.forwardMethod(c, h, async)
		}
	}
}

// onLoop returns the expression that evaluates a member of the async object on the event loop. The bridge is run for an
// awaitable, get for a plain value, and items for an iterator.
func (c forwarded) onLoop(bridge, member string) string {
	if c.target != "" {
		return fmt.Sprintf("self._connection.%s(lambda _client: %s.%s)", bridge, c.target, member)
	}
	return fmt.Sprintf("self._%s(lambda _inner: _inner.%s)", bridge, member)
}

// aboutTasks matches a docstring that may describe what only the async method does.
var aboutTasks = regexp.MustCompile(`(?i)cancel|async`)

func (f *file) forwardedDoc(c forwarded, h *header, more ...string) {
	paragraphs := strings.Split(strings.ReplaceAll(h.doc, "`aclose`", "`close`"), "\n\n")
	origin := "It is the blocking form of `fitzwire." + c.class + "." + h.name + "`."
	if aboutTasks.MatchString(h.doc) {
		origin += " Only that can be cancelled as a task, or used with `async`."
	}
	f.docstring("        ", slices.Concat(paragraphs, more, []string{origin})...)
}

func (f *file) forwardClose(c forwarded, h *header) {
	f.P("")
	f.P("    def close(self) -> None:")
	var more []string
	if c.hasHandlers {
		more = append(more, "It does not wait for the handlers, whose threads run until they return.")
	}
	f.forwardedDoc(c, h, more...)
	f.P("        self._loop.end(self._inner.aclose)")
	f.P("")
	f.P("    def __enter__(self) -> %s:", f.use("typing", "Self"))
	f.P("        return self")
	f.P("")
	f.P("    def __exit__(self, *_: object) -> None:")
	f.P("        self._loop.end(self._inner.__aexit__)")
}

// returnsAttribute matches the body of a property that runs no code, so that any thread may read it.
var returnsAttribute = regexp.MustCompile(`^ +return self[\w.]+$`)

func (f *file) forwardProperty(c forwarded, h *header, async outline) {
	value := c.onLoop("get", h.name)
	if c.target == "" && returnsAttribute.MatchString(h.body) {
		value = "self._inner." + h.name
	}
	f.P("")
	f.P("    @property")
	f.P("    def %s(self) -> %s:", h.name, f.adopt(async, h.result))
	f.forwardedDoc(c, h)
	f.P("        return %s", value)
}

// dataUnion is how some async methods spell the type that the released blocking ones call Data.
const dataUnion = "bytes | bytearray | memoryview | str"

var asyncItems = regexp.MustCompile(`^(?:AsyncGenerator\[(.*), None|AsyncIterator\[(.*))\]$`)

func (f *file) forwardMethod(c forwarded, h *header, async outline) {
	call := fmt.Sprintf("%s(%s)", h.name, strings.Join(arguments(h.parameters), ", "))
	parameters := f.adopt(async, strings.Join(h.parameters, ", "))
	if strings.Contains(parameters, dataUnion) {
		parameters = strings.ReplaceAll(parameters, dataUnion, f.use(".._core.window", "Data"))
	}
	var result, body string
	var more []string
	switch item := asyncItems.FindStringSubmatch(h.result); {
	case item != nil:
		result, body = f.use("..sync._items", "Items")+"["+f.adopt(async, item[1]+item[2])+"]", c.onLoop("items", call)
		if c.target == "" && h.isAsync { // an async generator runs no code until it is read
			body = "Items(self._loop, self._inner." + call + ")"
		}
	case h.result == "Opening[NoticeSubscription]":
		result, body = f.use("..sync._subscription", "NoticeSubscription"), "NoticeSubscription("+c.onLoop("run", call)+")"
	case slices.Contains(strings.Fields(c.timed), h.name):
		parameters += ", timeout: " + f.durationType() + " | None = None"
		result, body = f.adopt(async, h.result), c.onLoop("run", call+", timeout")
		more = append(more, "After the timeout it raises TimeoutError, and the work that it waits for continues.")
	case h.isAsync:
		result, body = f.adopt(async, h.result), c.onLoop("run", call)
	default:
		result, body = f.adopt(async, h.result), c.onLoop("get", call)
	}
	f.P("")
	f.P("    def %s(%s) -> %s:", h.name, parameters, result)
	f.forwardedDoc(c, h, more...)
	f.evaluateIterables(h.parameters)
	f.P("        return %s", body)
}

// evaluateIterables writes the statements that read lazy arguments in the caller's thread, not on the event loop.
func (f *file) evaluateIterables(parameters []string) {
	for _, p := range parameters {
		if name, annotation, _ := strings.Cut(p, ": "); strings.HasPrefix(annotation, "Iterable[") {
			f.P("        %s = self._evaluated(%[1]s)", name)
		}
	}
}
