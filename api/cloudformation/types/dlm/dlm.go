// Package dlm has the resource types AWS::DLM::*.
package dlm

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
