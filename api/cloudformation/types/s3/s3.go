// Package s3 has the resource types AWS::S3::*.
package s3

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
