// Package integration tests the protocols through the pipeline. Beside the internal tests of protocol, these would
// compile the pipeline and the wire types again.
package integration
