// Package ssm serves AWS Systems Manager. It implements Parameter Store, and package managed the rest.
//
// https://docs.aws.amazon.com/systems-manager/latest/APIReference/
package ssm

import (
	"eucad/api/service"
	"eucad/api/ssm/managed"
	"eucad/api/ssm/wire"
)

type server struct {
	service.Deps
	managed *managed.Server
}

// New returns Systems Manager.
func New(d service.Deps, m *managed.Server) service.Service {
	s := &server{d, m}
	actions := service.Table[*server]{
		"AddTagsToResource":       service.Write((*server).addTagsToResource),
		"DeleteParameter":         service.Write((*server).deleteParameter),
		"DeleteParameters":        service.Write((*server).deleteParameters),
		"DescribeParameters":      service.Read((*server).describeParameters),
		"GetParameter":            service.Handle((*server).getParameter),
		"GetParameterHistory":     service.Read((*server).getParameterHistory),
		"GetParameters":           service.Handle((*server).getParameters),
		"GetParametersByPath":     service.Read((*server).getParametersByPath),
		"LabelParameterVersion":   service.Write((*server).labelParameterVersion),
		"ListTagsForResource":     service.Read((*server).listTagsForResource),
		"PutParameter":            service.Prepare((*server).preparePut, (*server).putParameter),
		"RemoveTagsFromResource":  service.Write((*server).removeTagsFromResource),
		"UnlabelParameterVersion": service.Write((*server).unlabelParameterVersion),
	}
	all := service.Service{Title: "Systems Manager", Model: wire.Model, Actions: service.Bind(s, actions),
		Taggables:   taggables(d),
		Permissions: s.permissions(), Codes: service.Codes{PageToken: "InvalidNextToken"},
		Options: map[string]service.Options{"*": {PageSize: 10}, "GetParameterHistory": {PageSize: 50}}}
	m.Extend(&all)
	return all
}
