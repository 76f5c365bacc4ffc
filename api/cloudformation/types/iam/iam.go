// Package iam has the resource types AWS::IAM::*.
package iam

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
