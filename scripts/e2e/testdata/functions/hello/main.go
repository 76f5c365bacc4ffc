// Hello is a function in Go, built with AWS's library.
package main

import (
	"context"

	"github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-lambda-go/lambdacontext"
)

func main() {
	lambda.Start(func(_ context.Context, in struct{ Name string }) (string, error) {
		return "Hello, " + in.Name + ", from " + lambdacontext.FunctionName, nil
	})
}
