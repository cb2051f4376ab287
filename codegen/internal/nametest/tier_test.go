// These tests run compilers.
//fitz:tier programs

package nametest
