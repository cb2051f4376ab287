// These tests run whole programs.
//fitz:tier programs

package main
