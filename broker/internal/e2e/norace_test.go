//go:build !race

package e2e_test

// memoryFactor is how much more memory the race detector makes everything take: nothing without it.
const memoryFactor = 1
