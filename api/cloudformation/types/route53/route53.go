// Package route53 has the resource types AWS::Route53::*.
package route53

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
