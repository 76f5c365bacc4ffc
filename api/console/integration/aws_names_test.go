package integration

import (
	"testing"

	"eucad/api/console/consoletest"
)

func TestAWSNames(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	url := "/vpcs/" + s.Root.Query("ec2:DescribeVpcs").Field("vpcId")
	s.Login(s.Root).Get(url).Has("AWS host names off").Click("Change AWS host names").
		Fill("Names that lead to this cloud", "global").Fill("Exceptions", "example.com").Press("Save").
		Refused("Exceptions", "must list host names").Fill("Exceptions", "repo.s3.amazonaws.com").Press("Save").
		Has("AWS host names global", "repo.s3.amazonaws.com")
	s.Login(s.ReadOnlyUser()).Get(url).Disabled("Change AWS host names")
}
