package integration

import (
	"archive/zip"
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/lambda/lambdatest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

const (
	pythonFile  = "lambda_function.py"
	functionAPI = "/2015-03-31/functions/hello"
)

// echoSource returns the text of the function's file. It fails for the event "fail".
func echoSource(c lambdatest.Call) ([]byte, error) {
	c.Print("got " + string(c.Payload) + hostile)
	if string(c.Payload) == `"fail"` {
		return nil, errors.New("<hostile>")
	}
	archive, err := zip.NewReader(bytes.NewReader(c.Code), int64(len(c.Code)))
	if err != nil {
		return nil, err
	}
	return fs.ReadFile(archive, pythonFile)
}

func TestWriteCallAndReadAFunction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var handlers lambdatest.Handlers
		handlers.Set("hello", echoSource)
		s := consoletest.New(t, func(o *sim.Options) { o.Development.Functions = handlers.Connect })
		s.Equip()
		b := s.Login(s.Root)
		const code = "def f():\n\treturn 'é😀'  \n# " + hostile + "\n\n"
		runs := func(p *consoletest.Page, want string) *consoletest.Page {
			t.Helper()
			p = p.Press("Call function").Has("The call succeeded")
			if got := p.Text("pre"); got != want {
				t.Fatalf("the function has the code %q, want %q", got, want)
			}
			return p
		}
		p := b.Get("/functions").Has("No functions yet").Click("Create function").Fill(pythonFile, code).
			Fill("Name", "a b").Press("Create").Refused("Name", "cannot contain").
			Fill("Name", strings.Repeat("a", 65)).Press("Create").Refused("Name", "64")
		b.Get("/roles").Has("No roles yet")
		p = p.Fill("Name", "hello").Press("Create").Has("Created hello")
		p.Click("Log").Has("No log yet")
		p = runs(p, code).Has(`got {"name": "Ada"}`+hostile, "REPORT RequestId").
			Fill("Event", "{").Press("Call function").Refused("Event", "json").
			Fill("Event", `"fail"`).Press("Call function").Has("The function failed Error: <hostile>")
		time.Sleep(2 * time.Minute)
		p.Click("Log").Has(`got "fail"` + hostile).Click("Open the log group").Has("/aws/lambda/hello")
		if got := strings.Count(p.Click("Metrics").HTML(), "data-chart"); got != 3 {
			t.Errorf("%d charts have data, want all but that of the throttles", got)
		}

		one, other, upload := p.Click("Code"), p.Click("Code"), p.Click("Code").Click("Upload ZIP file")
		p.Click("Code").Press("Save").Has("has not changed")
		other.Fill(pythonFile, "other").Press("Save").Has("Saved the code")
		one = one.Fill(pythonFile, "one\r\n").Press("Save").Has("Nothing was saved", pythonFile+" has a new value")
		runs(p.Click("Test"), "other")
		saved := b.Send(http.MethodGet, "/functions/download?name=hello", nil).Body.Bytes()
		runs(one.Press("Save"), "one\n")
		upload = upload.Attach("ZIP file", saved).Press("Upload").Has("Nothing was saved", "Choose the file again").
			Attach("ZIP file", []byte("text")).Press("Upload").Refused("ZIP file", "unzip")
		runs(upload.Attach("ZIP file", saved).Press("Upload"), "other")

		b.Get("/functions/create").Click("ZIP file").Fill("Name", "hello").Fill("Handler", "main.run").
			Attach("ZIP file", saved).Press("Create").Refused("Name", "already exist").
			Fill("Name", "zipped").Press("Create").Refused("ZIP file", "Choose a file").
			Attach("ZIP file", saved).Press("Create").Click("Code").Has("no file for the handler main.run")
		b.Get("/roles").Has("1–2 of 2")
	})
}

func TestManageAFunction(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	c, b := s.Root, s.Login(s.Root)
	allowed := func(user, actions string) *consoletest.Browser {
		return s.Login(c.AddUser(user, servicetest.Policy(`"Effect": "Allow", "Resource": "*", "Action": [`+actions+`]`)))
	}
	developer := allowed("developer", `"lambda:*", "iam:CreateRole"`)
	developer.Get("/functions/create").Fill("Name", "hello").Press("Create").Refused("Role", "iam:PutRolePolicy")
	p := b.Get("/functions/create").Click("Node.js").Has("index.mjs")
	if got := strings.Count(p.HTML(), "aria-current"); got != 2 {
		t.Errorf("%d links are marked as current, want one in the menu and one tab", got)
	}
	p = p.Fill("Name", "hello").Press("Create").
		Press("Call function").Has("This simulator does not run functions").Click("Overview").Has("nodejs26.x")
	b.Get("/functions").Has("hello nodejs26.x")

	one := developer.Get(p.URL).Click("Edit") // who may not pass the role
	p.Click("Edit").Fill("Environment variables", "A_1=1\nB").Press("Save").Refused("Environment variables", "Line 2").
		Fill("Environment variables", "AWS_REGION=x").Press("Save").Refused("Environment variables", "reserved").
		Fill("Environment variables", "TEXT=é\t"+hostile+"\r\nTWO=2").Fill("Description", hostile).
		Fill("Timeout in seconds", "901").Press("Save").Refused("Timeout in seconds", "900").
		Fill("Timeout in seconds", "9").Fill("Reserved concurrency", "0").Press("Save").
		Has("9 s", "Every call is throttled")
	one.Fill("Memory in MiB", "256").Fill("Timeout in seconds", "5").Press("Save").Has("Timeout in seconds is now: 9").
		Press("Save").Has("256 MiB", "5 s", "Every call is throttled")
	c.REST("lambda", http.MethodGet, functionAPI, "").OK(`"TEXT":"é\t`, `%2F?#","TWO":"2"`)
	b.Get("/functions").Has("hello nodejs26.x " + hostile)
	p.Click("Edit").Fill("Environment variables", "").Fill("Reserved concurrency", "").Press("Save").
		Has("Reserved concurrency None").Lacks("TWO")

	c.REST("lambda", http.MethodPost, functionAPI+"/versions", `{"Description": "first"}`).OK()
	c.REST("lambda", http.MethodPost, functionAPI+"/aliases", `{"Name": "live", "FunctionVersion": "1"}`).OK()
	c.REST("lambda", http.MethodPost, functionAPI+"/policy", `{"StatementId": "uploads",
		"Action": "lambda:InvokeFunction", "Principal": "s3.amazonaws.com", "SourceArn": "arn:aws:s3:::photos"}`).OK()
	c.REST("lambda", http.MethodPost, "/2021-10-31/functions/hello/url", `{"AuthType": "AWS_IAM"}`).OK()
	shown := []string{"1 first", "live 1", "s3.amazonaws.com uploads", "arn:aws:s3:::photos", "AWS_IAM", "team blue"}
	p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has(shown...)
	searchFor(b, "team=blue").Has("hello Function").Click("hello").Has(shown...)

	reader := s.Login(s.ReadOnlyUser())
	seen := reader.Get(p.URL).Has(shown...).Lacks("not authorized").Disabled("Edit", "Delete", "Add tag")
	seen.Click("Code").Has("export async function").Disabled("Save", "Upload ZIP file")
	seen.Click("Test").Disabled("Call function")
	reader.Crawl("/functions")
	for _, path := range []string{p.URL, "/functions/download?name=hello"} {
		s.Login(s.Other).Get(path).Is(http.StatusNotFound)
	}
	b.Post("/functions/delete?name=hello:1", nil).Is(http.StatusNotFound)
	b.Get(p.URL).Click("Delete tag").Press("Delete").Has("No tags").
		Click("Delete").Has("This keeps: hello-role-").Press("Delete").Has("No functions yet")
}
