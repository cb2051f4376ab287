// These tests run together with those of the whole program, in tools/cmd/fitz.
//fitz:tier programs

package arg
