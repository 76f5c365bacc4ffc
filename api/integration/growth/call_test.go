package growth

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/api/service/servicetest"
)

// call sends an action such as "ec2:CreateVpc" in the protocol of its API. A method such as "s3:PUT" takes a
// path, a body and headers.
func (s *site) call(c *servicetest.Client, action string, parameters map[string]any) *servicetest.Response {
	id, name, _ := strings.Cut(action, ":")
	if name == strings.ToUpper(name) {
		body, _ := parameters["body"].(string)
		return c.REST(id, name, parameters["path"].(string), body, flatten(nil, "", parameters["headers"])...)
	}
	services := s.FrontEnd().Services()
	api := services[slices.IndexFunc(services, func(s service.Service) bool { return s.ID == id })]
	if api.Protocol == "ec2" || api.Speaks("query") && id != "sqs" { // SQS has other names there
		return c.Query(action, flatten(nil, "", parameters)...)
	}
	body, err := json.Marshal(parameters)
	s.Must(err)
	if api.Protocol == "json" {
		return c.JSON(action, string(body))
	}
	in := reflect.New(s.API().(*service.Handler).InputType(action)).Interface()
	if err := protocol.DecodeJSON(body, in); err != nil {
		s.t.Fatalf("%s %s: %v", action, body, err)
	}
	if api.Protocol == "rest-xml" {
		return c.RESTXML(api.Model, in)
	}
	method, target, header, body := api.EncodeRESTJSON(in)
	var pairs []string
	for name := range header {
		pairs = append(pairs, name, header.Get(name))
	}
	return c.REST(api.Name, method, target.RequestURI(), string(body), pairs...)
}

// flatten appends the names and values of the Query protocol.
func flatten(pairs []string, name string, v any) []string {
	switch v := v.(type) {
	case nil:
	case map[string]any:
		for member, value := range v {
			pairs = flatten(pairs, strings.TrimPrefix(name+"."+member, "."), value)
		}
	case []any:
		for i, item := range v {
			pairs = flatten(pairs, fmt.Sprint(name, ".", i+1), item)
		}
	default:
		pairs = append(pairs, name, fmt.Sprint(v))
	}
	return pairs
}

func (s *site) answer(r *servicetest.Response) answer {
	if r.Code() != "" {
		s.lastFailure = r.Body
	}
	return answer{len(r.Body), r.Code()}
}
