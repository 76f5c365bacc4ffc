package command

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"eucad/api/sigv4/sigv4test"
)

func TestExplainStackAndGroup(t *testing.T) {
	c := newCloud(t)
	create := func(name, resources, status string) string {
		form := "Version=2010-05-15&Action=CreateStack&StackName=" + name + "&TemplateBody=" +
			url.QueryEscape("Resources:\n"+resources)
		r, err := http.NewRequest("POST", c.cred.Endpoint, strings.NewReader(form))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		sigv4test.SignFor("cloudformation", r, fmt.Sprintf("%x", sha256.Sum256([]byte(form))), c.cred.AccessKeyID,
			c.cred.SecretAccessKey)
		res, err := http.DefaultClient.Do(r)
		if err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", form, res, err)
		}
		res.Body.Close()
		c.until(func() bool { return strings.Contains(c.eucad("explain", "stack/"+name), " is "+status+"\n") })
		return c.eucad("explain", "stack/"+name)
	}
	has := func(text string, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("want %q in:\n%s", want, text)
			}
		}
	}
	has(create("web", `
  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties: {LaunchTemplateData: {InstanceType: t2.nano, ImageId: `+c.image()+`}}
  Servers:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      {AutoScalingGroupName: web, MinSize: 1, MaxSize: 2, AvailabilityZones: [!Select [0, !GetAZs ""]],
       LaunchTemplate: {LaunchTemplateId: !Ref Template, Version: 1}}`, "CREATE_COMPLETE"), "Complete resources: 2 of 2")
	group := c.eucad("explain", "group/web")
	has(group, "has 1 of 1 in service", "belongs to the stack web.", "is InService", "Successful: Launching")
	has(c.eucad("explain", regexp.MustCompile(`i-[0-9a-f]{17}`).FindString(group)),
		"belongs to the Auto Scaling group web.", "belongs to the stack web.")
	_, err := c.try("explain", "web")
	arn := regexp.MustCompile(`arn:aws:autoscaling:\S+`).FindString(fmt.Sprint(err))
	has(c.eucad("explain", "--json", arn), `"in_service": 1`)

	create("bad", "  Net: {Type: AWS::EC2::Subnet, Properties: {VpcId: vpc-12345678, CidrBlock: 10.0.0.0/24}}",
		"ROLLBACK_COMPLETE")
	has(c.eucad("explain", "bad"), "Net (AWS::EC2::Subnet) CREATE_FAILED", "vpc-12345678")
}
