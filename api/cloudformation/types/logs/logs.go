// Package logs has the resource types AWS::Logs::*.
package logs

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
