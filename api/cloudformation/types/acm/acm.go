// Package acm has the resource types AWS::CertificateManager::*.
package acm

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
