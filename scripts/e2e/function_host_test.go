package e2e

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"eucad/roles/config"
	"eucad/scripts/tier"
)

// A functionHost is a host with packs, and a role that may do everything.
type functionHost struct {
	*host
	role, files string
}

func packFile(t testing.TB, name string) string {
	t.Helper()
	path, _ := filepath.Abs("../../build/packs/" + name + ".pack")
	if _, err := os.Stat(path); err != nil {
		tier.Missing(t, "build/packs lacks %s: scripts/test functions builds it with micromamba", name)
	}
	return path
}

func newFunctionHost(t testing.TB, packs ...string) *functionHost {
	t.Helper()
	var files []string
	for _, name := range append(packs, "base") {
		files = append(files, packFile(t, name))
	}
	h := &functionHost{files: t.TempDir(), host: newHost(t, "--aws-names", config.DefaultAWSNames,
		"--region", config.DefaultRegion, "--zones", strconv.Itoa(config.DefaultZones))}
	h.ok(h.eucad, append([]string{"pack", "import", "--dir", h.dir}, files...)...)
	h.role = h.text("iam create-role --role-name run --query Role.Arn --assume-role-policy-document",
		`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole",
		"Principal": {"Service": "lambda.amazonaws.com"}}]}`)
	h.text("iam attach-role-policy --role-name run --policy-arn arn:aws:iam::aws:policy/AdministratorAccess")
	return h
}

// writeZip makes an archive of executable files, which are given as pairs of name and content.
func writeZip(t testing.TB, path string, files ...string) {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for n := 0; n < len(files); n += 2 {
		header := &zip.FileHeader{Name: files[n], Method: zip.Deflate}
		header.SetMode(0o755)
		f, _ := w.CreateHeader(header) // a buffer cannot fail
		f.Write([]byte(files[n+1]))
	}
	if err := errors.Join(w.Close(), os.WriteFile(path, b.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func fileText(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// buildProgram returns the content of a program that is built in a Go module.
func (h *functionHost) buildProgram(module string, args ...string) string {
	h.t.Helper()
	binary := filepath.Join(h.files, "program")
	build := exec.Command("go", append([]string{"build", "-C", module, "-o", binary}, args...)...)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		h.t.Fatalf("build in %s: %v\n%s", module, err, out)
	}
	return fileText(h.t, binary)
}

// zipArgument returns the value of --zip-file.
func (h *functionHost) zipArgument(files ...string) string {
	path := filepath.Join(h.files, "code.zip")
	writeZip(h.t, path, files...)
	return "fileb://" + path
}

// create makes a function of one file, whose name and suffix are the handler's module and language.
func (h *functionHost) create(name, runtime, file, content string, flags ...string) {
	h.t.Helper()
	module, _, _ := strings.Cut(file, ".")
	h.text("lambda create-function --timeout 120 --function-name "+name+" --runtime "+runtime+" --role "+h.role+
		" --handler "+module+".handler --zip-file "+h.zipArgument(file, content), flags...)
}

// createProbe makes a function of testdata/functions/probe.py.
func (h *functionHost) createProbe(name string, flags ...string) {
	h.t.Helper()
	h.create(name, "python3.13", "probe.py", fileText(h.t, "testdata/functions/probe.py"), flags...)
}

// tryInvoke calls a function with the AWS CLI, and returns its payload.
func (h *functionHost) tryInvoke(name, event string, flags ...string) (string, error) {
	result := filepath.Join(h.files, "result")
	out, err := h.aws(append([]string{"lambda", "invoke", "--cli-read-timeout", "0", "--cli-binary-format",
		"raw-in-base64-out", "--function-name", name, "--payload", event, result}, flags...)...)
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return fileText(h.t, result), nil
}

// invoke is tryInvoke for a call that must run. It waits for a guest that takes long to boot.
func (h *functionHost) invoke(name, event string, flags ...string) (payload string) {
	h.t.Helper()
	h.eventually("a call of "+name+" is not throttled", func() (err error) {
		payload, err = h.tryInvoke(name, event, flags...)
		if err != nil && !strings.Contains(err.Error(), "TooManyRequestsException") {
			h.t.Fatalf("invoke %s with %s: %v", name, event, err)
		}
		return err
	})
	return payload
}

// answers checks that a call's payload has a text.
func (h *functionHost) answers(name, event, want string) {
	h.t.Helper()
	if got := h.invoke(name, event); !strings.Contains(got, want) {
		h.t.Errorf("%s with %s = %.500s, want %s", name, event, got, want)
	}
}

// logHas waits for a text in a function's log, and returns the lines that have it.
func (h *functionHost) logHas(name, text string) (lines string) {
	h.t.Helper()
	h.eventually("the log of "+name+" has "+text, func() (err error) {
		lines, err = h.aws("logs", "filter-log-events", "--output", "text", "--query", "events[].message",
			"--log-group-name", "/aws/lambda/"+name, "--filter-pattern", `"`+text+`"`)
		if err != nil || !strings.Contains(lines, text) {
			return fmt.Errorf("%v: %.300s", err, lines)
		}
		return nil
	})
	return lines
}

// received waits for the body of a queue's next message.
func (h *functionHost) received(queue string) (body string) {
	h.t.Helper()
	h.eventually("a message arrives", func() error {
		body = h.text("sqs receive-message --wait-time-seconds 5 --query Messages[0].Body --queue-url", queue)
		if body == "None" {
			return errors.New("the queue is empty")
		}
		return nil
	})
	return body
}

// guests returns the names of the running domains.
func (h *functionHost) guests() []string {
	return strings.Fields(h.ok("virsh", "-q", "list", "--name"))
}
