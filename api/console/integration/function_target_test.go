package integration

import (
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
)

func TestFunctionAsATarget(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	c, b := s.Root, s.Login(s.Root)
	b.Get("/functions/create").Fill("Name", "hello").Press("Create")
	arn := c.REST("lambda", http.MethodGet, functionAPI, "").OK().Field("FunctionArn")
	c.Query("elbv2:CreateTargetGroup", "Name", "calls", "TargetType", "lambda").OK()
	p := b.Get("/target-groups").Has("calls", "lambda").Click("calls").Click("Register targets").
		Fill("Function ARN", arn).Press("Register").Has("does not have permission")
	c.REST("lambda", http.MethodPost, functionAPI+"/policy", `{"StatementId": "balancer",
		"Action": "lambda:InvokeFunction", "Principal": "elasticloadbalancing.amazonaws.com"}`).OK()
	p = p.Press("Register").Click("Edit health check").Fill("Enabled", "true").Press("Save").Has("Enabled true")
	p.Click("hello").Has("elasticloadbalancing.amazonaws.com")
	b.Get("/load-balancers/create").Fill("Name", "shop").Fill("Target group", "calls").Changed().Press("Create").
		Has("Target group calls", "hello")
	searchFor(b, "calls").Has("Target group")
	b.Crawl("/target-groups")
	p.Click("Deregister").Press("Deregister").Has("No targets")
}
