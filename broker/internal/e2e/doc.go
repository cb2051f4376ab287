// Package e2e tests an assembled broker through its sockets and its exported API. The tests that need
// private names or export_test.go are in package broker.
package e2e
