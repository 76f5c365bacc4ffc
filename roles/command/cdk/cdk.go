// Package cdk has the bootstrap template for the AWS CDK. The CDK's own needs a container registry.
package cdk

import _ "embed"

// StackName is the name under which the CDK looks for its bootstrap stack.
const StackName = "CDKToolkit"

// Template is for cdk bootstrap --template. The CDK fixes the names of its parameters and outputs, the bucket, the
// roles and the SSM parameter.
//
//go:embed bootstrap.yaml
var Template string
