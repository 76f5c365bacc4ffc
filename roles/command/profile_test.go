package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/api/admin"
)

// Profiles are named as the AWS CLI reads them.
func TestWriteProfile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	t.Setenv("AWS_CONFIG_FILE", file)
	if err := os.WriteFile(file, []byte("[default]\nregion = old\n[profile mine]\nregion = kept\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"default", "eucad", "my cloud", "default", "my cloud"} {
		if _, err := writeProfile(name, admin.Credentials{Region: "r"}); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var heads []string
	for line := range strings.Lines(string(got)) {
		if strings.HasPrefix(line, "[") {
			heads = append(heads, strings.TrimSpace(line))
		}
	}
	if have := strings.Join(heads,
		" "); have != "[default] [profile mine] [services default] [profile eucad] [services eucad] [profile "+
		"'my cloud'] [services 'my cloud']" || strings.Contains(string(got), "old") ||
		!strings.Contains(string(got), "kept") {
		t.Errorf("the file is now\n%s", got)
	}
}

// A shell that was set up for AWS is set up for the cloud: no tool goes on with AWS's region.
func TestRegions(t *testing.T) {
	t.Parallel()
	script := "export AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1\n" +
		shellText(admin.Credentials{Region: "eucad-1"}) + "echo $AWS_REGION $AWS_DEFAULT_REGION"
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output(); string(out) != "eucad-1 eucad-1\n" {
		t.Errorf("the regions are %s, %v", out, err)
	}
}

// A shell that was set up for AWS keeps no setting that would send a request there.
func TestShellOverridesAWS(t *testing.T) {
	t.Parallel()
	const endpoint = "http://127.0.0.1:8773"
	cmd := exec.CommandContext(t.Context(), "sh", "-c", shellText(admin.Credentials{Endpoint: endpoint})+"env")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "AWS_SESSION_TOKEN=stale", "AWS_ENDPOINT_URL_EC2=stale",
		"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=stale", "AWS_ENDPOINT_URL_S3_CONTROL=stale", "AWS_URL=stale",
		"AWS_CREDENTIAL_EXPIRATION=stale"}
	out, err := cmd.Output()
	if err != nil || strings.Contains(string(out), "stale") ||
		!slices.Contains(strings.Fields(string(out)), "AWS_ENDPOINT_URL="+endpoint) {
		t.Errorf("%v; the environment is\n%s", err, out)
	}
}

func TestS3ControlEndpoint(t *testing.T) {
	t.Parallel()
	for endpoint, want := range map[string]string{
		"http://127.0.0.1:8773":      "http://localhost:8773",
		"http://[::1]:8773/":         "http://localhost:8773/",
		"https://10.0.0.1:8773":      "https://s3-control.internal:8773",
		"https://[2001:db8::1]":      "https://s3-control.internal",
		"https://cloud.example:8773": "https://cloud.example:8773",
	} {
		if got := s3ControlEndpoint(endpoint); got != want {
			t.Errorf("%s: got %s, want %s", endpoint, got, want)
		}
	}
}

// boto3 directs every service to the cloud, also one that it does not serve, and uses the CA bundle.
func TestEndpoints(t *testing.T) {
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil || exec.Command(python, "-c",
		"from botocore.configprovider import ConfiguredEndpointProvider").Run() != nil {
		t.Skip("no python3 with botocore 1.31 or later: pip install boto3")
	}
	file := filepath.Join(t.TempDir(), "config")
	cr := admin.Credentials{Region: "eucad-1", Endpoint: "http://127.0.0.1:8773", AccessKeyID: "AKIA",
		SecretAccessKey: "secret", CABundle: "/eucad's own/ca.pem"}
	if err := os.WriteFile(file, []byte(profileText("my cloud", cr)), 0o600); err != nil {
		t.Fatal(err)
	}
	const ask = "import boto3; print([boto3.client(s).meta.endpoint_url for s in ('ec2', 'rds', 's3control')], " +
		"boto3.Session()._session.get_config_variable('ca_bundle'))"
	const want = "['http://127.0.0.1:8773', 'http://127.0.0.1:8773', 'http://localhost:8773'] " +
		"/eucad's own/ca.pem"
	for name, script := range map[string]string{
		"profile": "AWS_CONFIG_FILE='" + file + "' AWS_PROFILE='my cloud' \"$0\" -c \"$1\"",
		"shell":   "export AWS_ENDPOINT_URL=http://other\n" + shellText(cr) + "\"$0\" -c \"$1\"",
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script, python, ask)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "LANG=C.UTF-8"}
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%s: %v\n%s\nwant %s", name, err, out, want)
		}
	}
}
