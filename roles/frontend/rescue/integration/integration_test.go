// Package integration tests failover and drains in a simulated cloud. It is a package of its own
// so that the front end is compiled and linked only once for these tests.
package integration
