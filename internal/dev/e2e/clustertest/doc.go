// Package clustertest tests clusters of real fitzd processes as their users and operators see them: random faults under
// load, the operator's procedures, and invalid setups. The tests run on Linux.
package clustertest
