// Package simtest raises whole clouds in one process, breaks them by a seed,
// and checks what must always hold.
package simtest
