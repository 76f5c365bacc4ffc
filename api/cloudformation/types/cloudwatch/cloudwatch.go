// Package cloudwatch has the resource types AWS::CloudWatch::*.
package cloudwatch

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
