// Package sqs has the resource types AWS::SQS::*.
package sqs

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
