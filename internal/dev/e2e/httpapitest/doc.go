// Package httpapitest tests the HTTP API of real brokers with curl, Schemathesis and a generated Java client.
package httpapitest
