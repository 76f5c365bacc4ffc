package search

import (
	"eucad/api/console/function"
	"eucad/api/console/page"
	"eucad/api/lambda/wire"
)

func functions(r *page.Request) ([]Resource, error) {
	return items(r, "functions", "lambda_function", function.ListInput(),
		func(out *wire.ListFunctionsOutput) (found []Resource) {
			for _, f := range out.Functions {
				found = append(found, Resource{ID: *f.FunctionName, URL: function.Link(*f.FunctionName).URL,
					arn: *f.FunctionArn, row: *f.FunctionArn})
			}
			return found
		})
}
