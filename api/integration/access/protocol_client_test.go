package access

import (
	"bufio"
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
)

// command returns a client's command, with the URL of a cloud as its last argument.
func command(t *testing.T, s *servicetest.Site, name string, args ...string) *exec.Cmd {
	server := httptest.NewServer(s.API())
	t.Cleanup(server.Close)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, name, append(args, server.URL)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "LANG=C.UTF-8", "PYTHONUNBUFFERED=1",
		"AWS_ACCESS_KEY_ID=" + s.Root.KeyID, "AWS_SECRET_ACCESS_KEY=" + s.Root.Secret, "AWS_DEFAULT_REGION=test-1",
		"AWS_EC2_METADATA_DISABLED=true"}
	cmd.Stderr = t.Output()
	return cmd
}

// Debian's botocore may still use the Query protocol, and a newer one may be on the PATH.
func TestBotocore(t *testing.T) {
	tier.Require(t, tier.Clients)
	for _, python := range []string{"/usr/bin/python3", "python3"} {
		t.Run(python, func(t *testing.T) {
			if exec.Command(python, "-c", "import botocore").Run() != nil {
				t.Skipf("%s has no botocore", python)
			}
			out, err := command(t, servicetest.New(t), python, "testdata/clients.py").Output()
			if t.Logf("passed:\n%s", out); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestLogsTail(t *testing.T) {
	tier.Require(t, tier.Clients)
	const aws = "/usr/bin/aws"
	if version, _ := exec.Command(aws, "--version").Output(); !strings.HasPrefix(string(version), "aws-cli/2") {
		t.Skipf("%s is not version 2, which has logs tail", aws)
	}
	s, now := servicetest.New(t), time.Now().UnixMilli()
	const stream = `"logGroupName": "app", "logStreamName": "web"`
	s.Root.JSON("logs:CreateLogGroup", `{"logGroupName": "app"}`).OK()
	s.Root.JSON("logs:CreateLogStream", "{"+stream+"}").OK()
	cmd := command(t, s, aws, "logs", "tail", "app", "--follow", "--filter-pattern", "ERROR", "--endpoint-url")
	out, err := cmd.StdoutPipe()
	s.Must(err)
	s.Must(cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	lines := bufio.NewScanner(out)
	for _, message := range []string{"ERROR one", "ERROR two"} { // in the same millisecond, so their IDs must differ
		s.Root.JSON("logs:PutLogEvents", fmt.Sprintf(`{%s, "logEvents": [{"timestamp": %d, "message": "INFO"},
			{"timestamp": %[2]d, "message": %q}]}`, stream, now, message)).OK()
		if !lines.Scan() || !strings.HasSuffix(lines.Text(), " web "+message) {
			t.Fatalf("the next line is %q, want %s", lines.Text(), message)
		}
	}
}
