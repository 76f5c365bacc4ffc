//go:build race

package simtest

const racing = true // the race detector watches
