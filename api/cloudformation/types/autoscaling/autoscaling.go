// Package autoscaling has the resource types AWS::AutoScaling::*.
package autoscaling

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
