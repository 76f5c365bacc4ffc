// Package tofu tests eucad with the real OpenTofu and the real AWS provider. Each test runs the eucad
// binary on the simulator. The tests run in their own network, mount and process namespaces, so that
// no request can leave the machine.
//
// scripts/test tools installs the tools in build/opentofu. EUCAD_SLOW runs every configuration, and
// EUCAD_BINARY names a binary to test instead of building one.
package tofu

//go:generate go test -count=1 -vet=off -run ^TestTypesPage$ . -update
