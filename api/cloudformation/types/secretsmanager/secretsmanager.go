// Package secretsmanager has the resource types AWS::SecretsManager::*.
package secretsmanager

import "eucad/api/cloudformation/resource"

// Types returns the service's types.
func Types() resource.Table { return resource.Table{} }
