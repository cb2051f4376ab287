// Package httpshape defines the tables that map the HTTP API's JSON to wire values. The generator fills them from the
// specification, and the broker interprets them.
package httpshape

// Endpoint is one path of the API.
type Endpoint struct {
	Name     string // such as queue.send
	Type     uint16 // the message number of its operation
	ReadOnly bool
	Custom   bool   // hand-written code sends its requests
	Streamed bool   // the server handles it, because its request or reply is not held whole
	Key      string // the member that the header Idempotency-Key sets, if any

	Request, Reply []Member
}

// Kind is the JSON form of a member.
type Kind string

// The kinds.
const (
	Bool       Kind = "bool"
	Integer    Kind = "integer" // a JSON number
	Long       Kind = "long"    // 64 bits, which replies have as a string
	Real       Kind = "real"    // a finite JSON number
	Duration   Kind = "duration"
	Time       Kind = "time"
	String     Kind = "string"
	Route      Kind = "route"
	Selector   Kind = "selector"
	Bytes      Kind = "bytes"
	UUID       Kind = "uuid"
	Enum       Kind = "enum"
	Object     Kind = "object"
	Union      Kind = "union" // an object with exactly one of its members
	Array      Kind = "array"
	Map        Kind = "map"        // from string to string
	Found      Kind = "found"      // whether the optional struct at Path is present
	Receipt    Kind = "receipt"    // the message ID, reservation token and time of sending of the struct at Path
	Attachment Kind = "attachment" // an entry in the message's list of files
)

// The suffixes under which a member of kind Bytes has its other forms.
const (
	Base64Suffix = "_base64"
	JSONSuffix   = "_json"
	FileSuffix   = "_file"
)

// ValueLimit names the limit of a large value.
const ValueLimit = "queue_value_bytes_max"

// The marks that may end a step of a Path.
const (
	Flagged = "?" // the Go field X has the presence flag HasX
	Single  = "*" // the Go field is a list, and JSON stands for its only item
)

// Member is one member of a JSON object, or the items of an array.
type Member struct {
	Name string
	Kind Kind
	Path string // Go fields from the object's struct to the value, separated by dots

	Required bool   // a request must have it, or a reply always has it
	Default  string // JSON that stands for an absent member of a request
	Fixed    bool   // a request cannot have it, so Default always applies
	Negated  bool   // of a Bool
	Cut      bool   // a String above Max is shortened, not rejected
	KeepsEnd bool   // with Cut, the String loses its middle
	Inlines  bool   // the Bool has no Path, and asks for the content of the reply's large bodies
	AsFiles  bool   // the Bool has no Path, and asks for the files of the reply's large values
	OmitZero bool   // a reply leaves out the zero value
	When     string // a reply has it only if the field at this Path is not zero

	// Min and Max limit a number, a duration in its Unit, the bytes of a string, or the items of an array or map.
	Min   int64
	Max   uint64
	Limit string // the name of Max. If an operator may change that limit, its current value replaces Max.

	Least, Most float64 // the limits of a Real. Limit names Most.

	Unit     uint64 // milliseconds in one unit of a Duration
	Fraction string // the Path of the milliseconds of a Duration that counts seconds
	Waits    bool   // the Duration holds the request open, so http_wait_ms_max limits it too
	Large    bool   // the Bytes may be a file in the message's list of files
	Scheme   string // of a Route or Selector
	MaxBytes int    // of a Map, encoded

	// MayBeLargeValue marks the Bytes of a step's value, a signal or a result, which are a file above
	// queue_result_bytes_max. FilePath is the Path of the field that names that file.
	MayBeLargeValue bool
	FilePath        string

	Number  uint64   // of an Enum's value or a Union's variant
	Members []Member // of an Object, Union or Enum; the one item of an Array; the key and value of a Map
}

// Suffixes returns the endings under which a request may have the member, the empty one first.
func (m *Member) Suffixes() []string {
	switch {
	case m.Large, m.MayBeLargeValue:
		return suffixes[:]
	case m.Kind == Bytes, m.Kind == Array && m.Members[0].Kind == Bytes:
		return suffixes[:len(suffixes)-1]
	}
	return suffixes[:1]
}

var suffixes = [...]string{"", Base64Suffix, JSONSuffix, FileSuffix}

// Alternative says what to use in place of a call that HTTP does not offer.
type Alternative struct{ Name, Advice string }

// Status is the HTTP status of an error code.
type Status struct {
	Code   uint32
	Status int
}
