// Package elbv2 has the resource types AWS::ElasticLoadBalancingV2::*.
package elbv2

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
