// Package events has the resource types AWS::Events::*.
package events

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
