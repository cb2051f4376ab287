// Package quictest tests and measures QUIC with real processes of fitzd and fitz.
package quictest
