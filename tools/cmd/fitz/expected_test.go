package main

// The tests of this package see the program as a script does. So they state the exit codes, limits,
// texts and JSON members that they expect, and do not take them from the code that they test.

import (
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// The exit codes that the help text documents.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitDrift       = 3 // "contract" with --check
	exitDead        = 3 // "queue wait"
	exitCancelled   = 4 // "queue wait"
	exitUnavailable = 69
	exitLost        = 75
	exitFindings    = 100
	exitTimedOut    = 124 // "queue wait"
	exitNotRunnable = 126
	exitNotFound    = 127
	exitSignal      = 128
)

// Limits of the program's input, in bytes.
const (
	adminTokenMax = 16 << 10
	secretMax     = 64 << 10
	pemFileMax    = 4 << 20
	bodyMax       = fitz.DefaultBodyMax
	// longLine is the longest line after which the program reads ahead, and lineMax the longest of all.
	longLine = 8 * bounds.RecordValueMax
	lineMax  = 6*bodyMax + longLine
	// commitBytesMax is how much "kv import" stores in one commit.
	commitBytesMax = bounds.BatchUploadBytesMax - bounds.CommitPartsMax*bounds.RouteBytesMax
)

// Names and messages that the program prints.
const (
	contractSchemaFile = "fitz.contract.schema.json"
	mayRepeat          = "changed code continues unchecked, and may repeat an effect"
	supersededMeans    = "a newer job with the same unique key has completed"
	whatRemains        = "what it has stored remains: kept reservations until they expire (fitz queue ls), schedules, " +
		"which still fire (fitz schedule ls), and the positions of stream consumers. " +
		"Its leases end once it must have noticed the close"
)

// jsonError is the member "error" that a failure prints with --json.
type jsonError struct {
	ExitCode int          `json:"exit_code"`
	Code     fitz.Code    `json:"code"`
	Outcome  fitz.Outcome `json:"outcome"`
	Message  string       `json:"message"`
}

// event is a line of "lease acquire --json".
type event struct {
	Event   string `json:"event"`
	Route   string `json:"route"`
	OwnerID string `json:"owner_id"`
}

// jsonQuery is the output of "lease query --json".
type jsonQuery struct {
	Held             bool    `json:"held"`
	OwnerID          *string `json:"owner_id"`
	TTLRemainingSecs *uint64 `json:"ttl_remaining_secs"`
}

// inspection is the output of "token inspect --json".
type inspection struct {
	ID      string `json:"id"`
	Refused string `json:"refused"`
}
