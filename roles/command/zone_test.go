package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestZoneCommands(t *testing.T) {
	c := newCloud(t, "--region", "us-east-1", "--zones", "3")
	for _, step := range []struct{ do, want, not string }{
		{"zone list", `us-east-1c +use1-az3 +us-east-1a`, ""},
		{"doctor", "us-east-1a, us-east-1b and us-east-1c share their hosts and storage, and fail together", ""},
		{"node capacity", "us-east-1a", "us-east-1b"},
		{"Action=DescribeAvailabilityZones&ZoneId.1=us-east-1-az2", "fail together.*use1-az2", "unavailable"},
		{"Action=DescribeSubnets&Filter.1.Name=availability-zone-id&Filter.1.Value.1=us-east-1-az3", "use1-az3", "az1"},
		{"Action=CreateVolume&Size=1&AvailabilityZoneId=use1-az2", "us-east-1b", ""},
		{"zone remove --yes us-east-1b", `in use: the account \d+ has vol-`, ""},
		{"zone remove --yes us-east-1a", "is not an alias", ""},
		{"zone remove --yes us-east-1x", "There is no zone", ""},
		{"zone remove --yes us-east-1c", "us-east-1a and us-east-1b share", "us-east-1c"},
		{"zone add us-east-1a", "already exists", ""},
		{"zone add rack-b", "would have the ID use1-az2", ""},
		{"zone add Rack_9", "Invalid zone name", ""},
		{"zone add --alias-of nowhere us-east-1d", "--alias-of .*: us-east-1a", ""},
		{"zone add --alias-of us-east-1b us-east-1d", `use1-az4 +us-east-1a`, ""},
		{"zone add us-east-1d", `use1-az4 +us-east-1a`, ""},
		{"restart", "", ""},
		{"Action=DescribeSubnets", "use1-az4", "us-east-1c"},
		{"--role all --zones 17", "between 1 and 16", ""},
	} {
		var got string
		switch {
		case step.do == "restart":
			c.stop()
			c.start()
		case strings.HasPrefix(step.do, "Action="):
			_, got = c.ec2(step.do)
		default:
			got = fmt.Sprint(c.try(strings.Fields(step.do)...))
		}
		if !regexp.MustCompile(step.want).MatchString(got) || step.not != "" && strings.Contains(got, step.not) {
			t.Errorf("%s: got %s, want %q and not %q", step.do, got, step.want, step.not)
		}
	}
}
