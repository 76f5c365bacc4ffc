// Package ssm has the resource types AWS::SSM::*.
package ssm

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
