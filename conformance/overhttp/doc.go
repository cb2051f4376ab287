// Package overhttp runs the broker scenarios that need no session over the HTTP API. It has only tests.
package overhttp
