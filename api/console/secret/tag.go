package secret

import "eucad/api/console/tagform"

var tagEditor = tagform.Editor{
	Path: "/secrets", Link: link, AddAction: "secretsmanager:TagResource", RemoveAction: "secretsmanager:UntagResource",
	AddInput:    func(name string, t tagform.Tag) any { return input{"SecretId": name, "Tags": []tagform.Tag{t}} },
	RemoveInput: func(name, key string) any { return input{"SecretId": name, "TagKeys": []string{key}} },
}
