package browser

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/lambda/lambdatest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

// fillFunctions adds one with the longest name, and with one of each of its parts.
func (s *site) fillFunctions() {
	const hostile = consoletest.Hostile
	c, name := s.Root, strings.Repeat("Long", 16)
	post := func(path string, body map[string]any) *servicetest.Response {
		s.t.Helper()
		text, err := json.Marshal(body)
		s.Must(err)
		return c.REST("lambda", http.MethodPost, path, string(text)).OK()
	}
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	file, err := w.Create("index.py")
	s.Must(err)
	file.Write([]byte("# " + hostile))
	s.Must(w.Close())
	code := map[string]any{"ZipFile": archive.Bytes()}
	role := c.Query("iam:CreateRole", "RoleName", "Function", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}`)).
		OK().Field("Arn")
	c.Query("iam:AttachRolePolicy", "RoleName", "Function",
		"PolicyArn", "arn:aws:iam::aws:policy/service-role/AWSLambdaSQSQueueExecutionRole").OK()
	c.Query("sqs:CreateQueue", "QueueName", name).OK()
	layer := post("/2018-10-31/layers/"+name+"/versions", map[string]any{"Content": code}).Field("LayerVersionArn")
	post("/2015-03-31/functions", map[string]any{"FunctionName": name, "Role": role, "Runtime": "python3.13",
		"Handler": "index.handler", "Code": code, "Description": hostile, "Publish": true, "Layers": []string{layer},
		"Environment": map[string]any{"Variables": map[string]string{"TEXT": hostile}},
		"Tags":        map[string]string{"team": "blue"}})
	post("/2015-03-31/functions/"+name+"/aliases", map[string]any{"Name": name, "FunctionVersion": "1"})
	post("/2015-03-31/functions/"+name+"/policy", map[string]any{"StatementId": name, "Action": "lambda:InvokeFunction",
		"Principal": "sns.amazonaws.com", "SourceArn": "arn:aws:sns:test-1:" + c.Account + ":" + name})
	post("/2021-10-31/functions/"+name+"/url", map[string]any{"AuthType": "AWS_IAM"})
	post("/2015-03-31/event-source-mappings", map[string]any{"FunctionName": name, "Enabled": false,
		"EventSourceArn": "arn:aws:sqs:test-1:" + c.Account + ":" + name})
}

func TestFunction(t *testing.T) {
	t.Parallel()
	const file, code = "lambda_function.py", "\ndef f():\n\treturn 'é'  \n# " + consoletest.Hostile + "\n"
	var handlers lambdatest.Handlers
	s := newSite(t, func(o *sim.Options) { o.Development.Functions = handlers.Connect })
	handlers.Set("hello", func(c lambdatest.Call) ([]byte, error) {
		c.Print("Received " + string(c.Payload) + consoletest.Hostile)
		archive, err := zip.NewReader(bytes.NewReader(c.Code), int64(len(c.Code)))
		if err != nil || string(c.Payload) == "0" {
			return nil, errors.Join(err, errors.New("division by zero"))
		}
		return fs.ReadFile(archive, file)
	})
	runs := func(want string) {
		t.Helper()
		s.Follow("Call function")
		if got := Eval[string](s.Browser, `document.querySelector("pre").textContent`); got != want {
			t.Errorf("the function has the code %q, want %q", got, want)
		}
	}
	s.login(s.Root.Account)
	s.Follow("Functions")
	s.Follow("Create function")
	s.Inspect("function-create")
	s.Fill("Name", "hello")
	s.Fill(file, code)
	s.Follow("Create")
	s.Fill("Event", `{"n": 1}`)
	runs(code)
	s.Inspect("function-result")

	s.Follow("Code")
	download := s.Download("Download ZIP file")
	s.Fill(file, "pass")
	s.Follow("Save")
	runs("pass")
	s.Has(`Received {"n": 1}`)
	s.Follow("Code")
	s.Follow("Upload ZIP file")
	s.ChooseFiles("ZIP file", download)
	s.Follow("Upload")
	runs(code)

	s.Fill("Event", "0")
	s.Follow("Call function")
	s.Has("The function failed", "division by zero")
	// The submission is held back, so that the page stays to be inspected.
	Eval[bool](s.Browser, `document.forms.form.addEventListener("submit", e => e.preventDefault()), true`)
	s.Press("Call function")
	s.Await("#calling", "up to a minute")
	s.Inspect("function-calling")
	s.Follow("Log")
	s.Await("table", "Received 0")
	s.Inspect("function-log")
}
