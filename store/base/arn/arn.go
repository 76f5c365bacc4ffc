// Package arn parses Amazon Resource Names: arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE.
//
// It only finds the fields. Services differ in which values they accept and how they refuse the rest, so each checks
// the fields itself.
package arn

import (
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
)

// An ARN holds the fields of a resource name. Only Resource can contain colons.
type ARN struct{ Partition, Service, Region, Account, Resource string }

// Parse returns the fields of an ARN that names a resource in the partition "aws", or the zero ARN for other text.
func Parse(text string) ARN {
	a, _ := Split(text)
	if a.Partition != "aws" || a.Resource == "" {
		return ARN{}
	}
	return a
}

// Split returns the fields of an ARN in any partition, such as a pattern in a policy, and whether the text is one.
func Split(text string) (_ ARN, ok bool) {
	a, err := arn.Parse(text)
	return ARN{a.Partition, a.Service, a.Region, a.AccountID, a.Resource}, err == nil
}

// FIFO reports whether a names a FIFO queue or topic.
func (a ARN) FIFO() bool {
	return (a.Service == "sqs" || a.Service == "sns") && strings.HasSuffix(a.Resource, ".fifo")
}
