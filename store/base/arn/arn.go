// Package arn parses Amazon Resource Names: arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE.
//
// It only finds the fields. Services differ in which values they accept and how they refuse the rest, so each checks
// the fields itself.
package arn

import "strings"

// An ARN holds the six fields of a resource name. Only Resource can contain colons.
type ARN struct{ Prefix, Partition, Service, Region, Account, Resource string }

// Parse returns the fields of an ARN that names a resource in the partition "aws", or the zero ARN for other text.
func Parse(text string) ARN {
	a, _ := Split(text)
	if a.Prefix != "arn" || a.Partition != "aws" || a.Resource == "" {
		return ARN{}
	}
	return a
}

// Split returns the fields of any text, such as a pattern in a policy, and whether it has all six.
func Split(text string) (a ARN, complete bool) {
	a.Prefix, text, _ = strings.Cut(text, ":")
	a.Partition, text, _ = strings.Cut(text, ":")
	a.Service, text, _ = strings.Cut(text, ":")
	a.Region, text, _ = strings.Cut(text, ":")
	a.Account, a.Resource, complete = strings.Cut(text, ":")
	return a, complete
}

// FIFO reports whether a names a FIFO queue or topic.
func (a ARN) FIFO() bool {
	return (a.Service == "sqs" || a.Service == "sns") && strings.HasSuffix(a.Resource, ".fifo")
}
