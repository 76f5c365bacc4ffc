// Package check holds tests of the source itself: who imports whom, how files
// look, which names nothing uses, and whether docs/reference/actions.md tells what is served.
package check

//go:generate go test -count=1 -vet=off -run ^Test(Actions|Services)Page$ . -update
