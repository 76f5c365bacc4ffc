// Package lambda has the resource types AWS::Lambda::*.
package lambda

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
)

type (
	operation = resource.Operation
	step      = resource.Step
	values    = resource.Values
)

const api = "lambda:"

// Types returns Lambda's types.
func Types() resource.Table {
	const prefix = "AWS::Lambda::"
	return resource.Table{
		prefix + "Alias":                  aliasType(),
		prefix + "EventInvokeConfig":      eventConfigType(),
		prefix + "EventSourceMapping":     mappingType(),
		prefix + "Function":               functionType(),
		prefix + "LayerVersion":           layerType(),
		prefix + "LayerVersionPermission": layerPermissionType(),
		prefix + "Permission":             permissionType(),
		prefix + "Url":                    urlType(),
		prefix + "Version":                versionType(),
	}
}

// tagging is that of a resource whose ARN ends in kind and its physical ID.
func tagging(kind string) *resource.Tagging {
	return resource.TagCalls{Add: api + "TagResource", Remove: api + "UntagResource", List: api + "ListTags",
		Resource: func(s *step) values { return values{"Resource": s.ARN("lambda", kind+":"+s.ID)} }}.Tagging()
}

// pick returns the listed properties as an input.
func pick(s *step, properties string) values {
	in := values{}
	for name := range strings.FieldsSeq(properties) {
		in.Set(name, s.New[name])
	}
	return in
}

// keyed returns a call that takes only the properties that name a resource.
func keyed(action, keys string) operation { return operation{Action: api + action, Keys: keys} }

// forget returns a Type.Actual for a description whose listed members cannot be compared with the properties.
func forget(members string) func(context.Context, *step, values) error {
	return func(ctx context.Context, s *step, item values) error {
		err := resource.Complete(ctx, s, item)
		for name := range strings.FieldsSeq(members) {
			delete(item, name)
		}
		return err
	}
}
