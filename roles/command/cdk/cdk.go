// Package cdk has the bootstrap template for the AWS CDK. The CDK's own creates a container registry, which eucad lacks.
package cdk

import _ "embed"

// StackName is the name under which the CDK looks for its bootstrap stack.
const StackName = "CDKToolkit"

// Template is for cdk bootstrap --template. The CDK fixes the names of its parameters and outputs, of the bucket, of the
// roles and of the SSM parameter.
//
//go:embed bootstrap.yaml
var Template string
