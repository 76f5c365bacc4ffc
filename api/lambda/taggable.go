package lambda

import (
	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store/module/lambda"
)

func taggables(d service.Deps) []service.Taggable {
	return []service.Taggable{{
		Types: []string{"event-source-mapping", "function"},
		List: tags.Join(
			tags.InTable(lambda.Mappings, func(m *lambda.Mapping) (string, string, map[string]string) {
				return m.ARN, m.ARN, m.Tags
			}),
			tags.InTable(lambda.Functions, func(f *lambda.Function) (string, string, map[string]string) {
				return f.ARN, f.ARN, f.Tags
			})),
		Tag: tags.ByCall(d.Client, func(resource string, add map[string]string) any {
			return &wire.TagResourceInput{Resource: &resource, Tags: add}
		}),
		Untag: tags.ByCall(d.Client, func(resource string, keys []string) any {
			return &wire.UntagResourceInput{Resource: &resource, TagKeys: keys}
		}),
	}}
}
