package sdk

// PlainOperation is an operation that one request and its reply complete, with the values for one call.
type PlainOperation struct {
	*Operation
	Refusals string  // a sentence that lists its errors
	Request  Message // with the defaults of its trailing fields
	Reply    Reply
}
