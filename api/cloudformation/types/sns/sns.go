// Package sns has the resource types AWS::SNS::*.
package sns

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
