package integration

import (
	"fmt"
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestParameters(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/parameters").Has("No parameters yet").Click("Create parameter").
		Fill("Name", "no spaces").Fill("Value", consoletest.Hostile).Press("Create").Refused("Name", "").
		Fill("Name", "/shop/../motd").Fill("Description", consoletest.Hostile).Press("Create").Has("Saved version 1").
		Click("Edit").Has(consoletest.Hostile).Fill("Value", "two\r\nlines").Press("Save").Has("Saved version 2")
	s.Root.JSON("ssm:GetParameter", `{"Name":"/shop/../motd"}`).OK(`"two\nlines"`)
	p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	b.Crawl("/parameters")
	b.Get(p.URL).Click("Delete tag").Press("Delete").Has("No tags")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Has("two lines").Disabled("Edit", "Delete", "Add tag")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)

	for n := range 50 {
		s.Root.JSON("ssm:PutParameter", fmt.Sprintf(`{"Name":"/a/%d","Type":"String","Value":"v"}`, n)).OK()
	}
	b.Get("/parameters").Has("of 51")
	p.Click("Delete").Has("all their versions").Press("Delete").Has("Deleted /shop/../motd")
	s.Root.JSON("ssm:GetParameter", `{"Name":"/shop/../motd"}`).Fails("ParameterNotFound")
}

func TestSecretsAreShownOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/parameters/create").Check("Secret (SecureString)", true).
		Fill("Name", "no spaces").Fill("Value", "hunter1").Press("Create").Refused("Name", "").Lacks("hunter").
		Fill("Name", "password").Fill("Value", "hunter1").Press("Create").Lacks("hunter").
		Click("Edit").Lacks("hunter").Fill("Value", fmt.Sprintf("hunter%9000d", 0)).Press("Save").
		Refused("Value", "maximum").Lacks("hunter").
		Fill("Value", "hunter2").Press("Save").Has("SecureString").Lacks("hunter")
	b.Get(p.URL + "&version=2").Lacks("hunter")
	p.Press("Show value").Has("hunter2").Click("Hide value").Lacks("hunter").Press("Show version 1").Has("hunter1")

	lister := s.Login(s.Root.AddUser("lister",
		servicetest.Policy(`"Effect":"Allow","Action":"ssm:DescribeParameters","Resource":"*"`)))
	lister.Get(p.URL).Is(http.StatusOK).Has("Not allowed")
	lister.Post(p.URL+"&version=2", nil, "Referer", consoletest.Origin+p.URL).Has("Not allowed").Lacks("hunter")
}

func TestEditKeepsUnchangedText(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	const value, description = `"\na\r\nb\rc\n"`, `" one\r\ntwo "`
	s.Root.JSON("ssm:PutParameter", `{"Name":"p","Type":"String","Value":`+value+`,"Description":`+description+`}`).OK()
	p := s.Login(s.Root).Get("/parameters/detail?name=p").Click("Edit").Press("Save").Has("Saved version 2")
	s.Root.JSON("ssm:DescribeParameters", `{}`).OK(description)
	p.Click("Edit").Fill("Description", "new").Press("Save").Has("Saved version 3")
	s.Root.JSON("ssm:GetParameter", `{"Name":"p"}`).OK(value)
	s.Root.JSON("ssm:DescribeParameters", `{}`).OK(`"new"`)
}
