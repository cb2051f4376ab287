// The tests build and start brokers.
//
//fitz:tier programs
package overhttp
