package model

// OptionsType is the options of a hand-written method of the SDKs, as the specification declares them.
type OptionsType struct {
	Named
	// Notes are sentences that follow Doc in one language's SDK.
	Notes []KeyValue
	// Command is a command of the conformance drivers whose arguments contain the options. It may be empty.
	Command string
	// Cancellable says that the method can be cancelled, for languages that do so through an option.
	Cancellable bool
	Options     []*Option
	Takes       []*TakenOptions
}

// TakenOptions lists the options that a type shares with another. Its name is that of the other type.
type TakenOptions struct {
	Named
	Options []string
}

// Option is one option of a hand-written method. The schema of the options file describes each field.
type Option struct {
	Named
	Type, Of          string
	Values            []string
	Min, Max, Default string
	Unset             string
	Nullable          bool
	SDKs              []string
	Notes             []KeyValue
}
