package s3

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// Clients as people have them do a round trip each: see their scripts.
func TestClients(t *testing.T) {
	t.Parallel()
	scripts, err := filepath.Glob("testdata/*.sh")
	if err != nil || len(scripts) < 5 {
		t.Fatal(scripts, err)
	}
	s := newSite(t)
	for _, script := range scripts {
		name := strings.TrimSuffix(filepath.Base(script), ".sh")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath("/usr/bin/" + name); err != nil {
				tier.Missing(t, "Debian's package is not installed; scripts/test tools does that")
			}
			script, err := filepath.Abs(script)
			if err != nil {
				t.Fatal(err)
			}
			c := exec.Command("bash", "-euxo", "pipefail", script)
			c.Dir = t.TempDir()
			c.Env = []string{"HOME=" + c.Dir, "PATH=/usr/bin:/bin:/usr/sbin:/sbin", "LANG=C.UTF-8", "URL=" + s.url,
				"HOST=" + strings.TrimPrefix(s.url, "http://"), "AWS_ACCESS_KEY_ID=AKIAME", "AWS_SECRET_ACCESS_KEY=secret",
				"AWS_DEFAULT_REGION=eucad-1"}
			out, err := c.CombinedOutput()
			if err != nil {
				t.Errorf("%v\n%s", err, out)
			}
			if text := string(out); strings.HasPrefix(text, "SKIP") {
				t.Skip(text)
			}
		})
	}
}

// TestAPI has boto3 try what S3's API does, and refuses.
func TestAPI(t *testing.T) {
	t.Parallel()
	python := "/usr/bin/python3"
	if other := os.Getenv("EUCAD_PYTHON"); other != "" {
		python = other
	}
	if exec.Command(python, "-c", "import boto3").Run() != nil {
		tier.Missing(t, "no %s with boto3: install python3-boto3 to run this", python)
	}
	c := exec.Command(python, "testdata/api.py", newSite(t).url)
	c.Env = []string{"HOME=" + t.TempDir(), "LANG=C.UTF-8"}
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
