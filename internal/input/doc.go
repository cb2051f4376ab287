// Package input reads what people type and save: text files, secrets, numbers, durations, sizes, booleans,
// enumerations, paths and URLs. Flags, environment variables, the configuration file and the CLI all use it, so a value
// has the same spellings everywhere.
//
// An ordinary form gives the same result as the clean one. An ambiguous form is an error that names the cause. Errors
// about a value quote it, so do not pass secrets to the functions that parse values; errors about a file never quote
// its content.
package input
