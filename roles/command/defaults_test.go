package command

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"eucad/roles/command/deploy"
)

// describeDefaults returns the zones of a cloud, and the scope of AWS's host names in a new VPC.
func (c *simCloud) describeDefaults() string {
	var all []string
	_, zones := c.ec2("Action=DescribeAvailabilityZones")
	_, created := c.ec2("Action=CreateVpc&CidrBlock=10.0.0.0/16")
	vpc := regexp.MustCompile(`vpc-[0-9a-f]+`).FindString(created)
	_, tags := c.ec2("Action=DescribeTags&Filter.1.Name=resource-id&Filter.1.Value.1=" + vpc)
	for _, m := range regexp.MustCompile(`<(?:zoneName|value)>(.*?)<`).FindAllStringSubmatch(zones+tags, -1) {
		all = append(all, m[1])
	}
	return strings.Join(all, " ")
}

func TestEveryInstallationGivesTheSameCloud(t *testing.T) {
	check := func(t *testing.T, args ...string) {
		c := startCloud(t, append(args, "--hypervisor", "sim", "--log", "error"))
		if got, want := c.describeDefaults(), "us-east-1a us-east-1b us-east-1c regional"; got != want {
			t.Errorf("the cloud has %q, want %q", got, want)
		}
	}
	service := func(t *testing.T, conf deploy.Conf) {
		for line := range strings.Lines(string(conf)) {
			if name, _, ok := strings.Cut(line, "="); ok && !strings.HasPrefix(name, "#") {
				t.Setenv(name, conf.Get(name))
			}
		}
		check(t, "--listen", "127.0.0.1:0", "--metrics", "", "--console", "", "--serial-ssh", "")
	}
	t.Run("package", func(t *testing.T) { service(t, deploy.Conf(freshConf())) })
	t.Run("setup", func(t *testing.T) {
		conf, err := trySetup(t, deploy.Conf(freshConf()), "setup", "--dir", t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		service(t, conf)
	})
	t.Run("up", func(t *testing.T) {
		up := exec.CommandContext(t.Context(), "bash", "-c", `. ../../scripts/up; choose_region ""; server_options`)
		up.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "EUCAD_DIR=" + t.TempDir(),
			"EUCAD_LISTEN=127.0.0.1:0"}
		out, err := up.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		check(t, strings.Fields(string(out))...)
	})
}

func TestExistingCloudKeepsItsDefaults(t *testing.T) {
	c := newCloud(t) // as earlier releases made it without options
	c.stop()
	c.args = c.args[:len(c.args)-6]
	if c.start(); c.describeDefaults() != "eucad-1a" {
		t.Errorf("without options, the cloud has %q", c.describeDefaults())
	}
	for _, args := range [][]string{append(c.args, "--aws-names", "global"), c.args} {
		c.stop()
		c.args = args
		if c.start(); c.describeDefaults() != "eucad-1a global" {
			t.Errorf("with %v, the cloud has %q", args, c.describeDefaults())
		}
	}
}
