// Package elb has the resource types AWS::ElasticLoadBalancing::*.
package elb

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
