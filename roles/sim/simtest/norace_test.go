//go:build !race

package simtest

const racing = false // the race detector watches
