package database

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/rds/wire"
)

func (k *Kind) arnOf(r *page.Request, name string) string { return r.ARN("rds", k.arn+":"+name) }

func (k *Kind) tagEditor() *tagform.Editor {
	return &tagform.Editor{
		Path: k.path, Link: k.Link, AddAction: "rds:AddTagsToResource", RemoveAction: "rds:RemoveTagsFromResource",
		AddInput: func(_ string, t tagform.Tag) any {
			return &wire.AddTagsToResourceInput{Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
		},
		RemoveInput: func(_, key string) any { return &wire.RemoveTagsFromResourceInput{TagKeys: []string{key}} },
		Read: func(r *page.Request, name string) ([]tagform.Tag, error) {
			d, err := k.find(r, name)
			if err != nil {
				return nil, err
			}
			return tagform.From(d.tags), nil
		},
		Call: func(r *page.Request, _ string, in any) error { // only a request knows the ARN
			arn := k.arnOf(r, r.Value("name"))
			switch in := in.(type) {
			case *wire.AddTagsToResourceInput:
				in.ResourceName = &arn
			case *wire.RemoveTagsFromResourceInput:
				in.ResourceName = &arn
			}
			return r.Exec(in)
		},
	}
}
