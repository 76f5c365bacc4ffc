// Package integration tests CloudFormation through its API, on a simulated cloud in virtual time.
package integration
