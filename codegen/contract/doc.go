// Package contract reads an application's contract: one YAML file that names its queues, streams,
// keys, calls and notices, their JSON types, and the services that use them. [Load] checks the file
// and returns a resolved [Contract], in which every name has become a pointer. The format is
// described in docs/reference/contract.md.
//
// # Backends
//
// The packages golang, python, typescript, rust and dotnet below this one each export:
//
//	// Generate returns the one file of types and handles.
//	func Generate(c *contract.Contract) (contract.File, error)
//
//	// CheckNames reports the names that collide in the language after conversion.
//	func CheckNames(c *contract.Contract) findings.List
//
// Both get only contracts that Load has accepted, do not change them, and take time in proportion
// to the contract's size. Generate is called only if CheckNames reports nothing, and its file must
// then compile. Its first lines contain [Contract.Notice] in a comment. A backend escapes a keyword
// rather than rejecting it, and uses a [Scope] to find collisions. Descriptions, enumeration values,
// tags and the JSON names of fields are arbitrary text, which it must escape. Their identifiers come
// from [Field.CodeName], [Value.CodeName] and [Type.TagCodeName].
//
// The fitz program links these packages, so they do not import the SDK backends, codegen/descriptor
// or codegen/source, and do no work when the program starts.
package contract
