// Package kms has the resource types AWS::KMS::*.
package kms

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
