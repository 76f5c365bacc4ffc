package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestWebService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		s.Equip()
		b := s.Login(s.Root)
		home := b.Get("/web-services").Has("No web services yet").Click("Create web service").Fill("Name", "no good").
			Press("Create").Refused("Name", "letters, digits and hyphens").Fill("Name", "shop").
			Fill("Server port", "81").Press("Create").Refused("Server port", "Change the port there too").
			Fill("Server port", "80").Fill("User data", "{{resolve:ssm:x}} "+consoletest.Hostile).Press("Create").
			Has("creating").URL
		time.Sleep(5 * time.Minute)
		p := b.Get(home).Has("shop serving", "URL Copy http://shop-", "InService Healthy healthy 1")
		b.Get("/web-services").Has("shop serving http://")
		s.Login(s.ReadOnlyUser()).Get(home).Has("shop serving").Disabled("Release new version", "Delete")

		p.Click("Release new version").Has("{{resolve:ssm:x}} "+consoletest.Hostile).Fill("User data", "two").
			Press("Release").Has("rolling out").Click("Release new version").Has("A rollout is in progress")
		time.Sleep(10 * time.Minute)
		b.Get(home).Has("shop serving", "Version 2 Successful", "healthy 2").Lacks("healthy 1")

		// An update of the stack does not undo the release.
		s.Root.Query("cloudformation:UpdateStack", serviceUpdate("MaxSize", "5")...).OK()
		time.Sleep(time.Minute)
		b.Get(home).Has("UPDATE_COMPLETE").Click("Change capacity").Press("Save").Has("Maximum 5", "Version 2 Zones")
		s.Login(s.Root.AddUser("narrow", servicetest.Policy(
			`"Effect":"Allow","Action":["cloudformation:Describe*","autoscaling:Describe*"],"Resource":"*"`))).
			Get(home).Has("shop health unknown", "Not allowed", "InService")

		// Without its security group, a server gets no health checks.
		form := p.Click("Release new version")
		group := regexp.MustCompile(`shop-ServerAccess-\w+ \(sg-\w+\) in vpc-\w+`).FindString(form.HTML())
		form.Check(group, false).Press("Release")
		time.Sleep(2 * time.Minute)
		b.Get(home).Has("rolling out", "do not pass their health checks yet", "does not allow inbound TCP port 80")
		time.Sleep(10 * time.Minute)
		b.Get("/web-services").Has("shop degraded")
		b.Get(home).Has("shop degraded", "Version 3", "already replaced").Press("Roll back").Has("Rolling back")
		time.Sleep(5 * time.Minute)
		b.Get(home).Has("shop serving", "RollbackSuccessful").Click("Release new version").
			Has("starts from version 3, but the service uses version 2")

		clients := regexp.MustCompile(`for clients</dt>.*?(sg-\w+)`).FindStringSubmatch(p.HTML())[1]
		s.Root.Query("ec2:RevokeSecurityGroupIngress", "GroupId", clients, "IpProtocol", "tcp", "FromPort", "80",
			"ToPort", "80", "CidrIp", "0.0.0.0/0").OK()
		b.Get(home).Has("shop not serving", "Load balancer shop-Balancer").Click("Delete").Press("Delete")
		time.Sleep(10 * time.Minute)
		b.Get(home).Has("shop deleted")
		for _, list := range []string{"/web-services", "/launch-templates", "/auto-scaling-groups", "/load-balancers",
			"/target-groups"} {
			b.Get(list).Has(" yet")
		}

		home = b.Get("/web-services/create").Fill("Name", "huge").Fill("Minimum instances", "900").
			Fill("Maximum instances", "900").Press("Create").URL
		time.Sleep(30 * time.Minute)
		b.Get(home).Has("creation failed", "Servers: ", "Its resources have been deleted again")
	})
}

// serviceUpdate returns the parameters of an update of the stack shop that changes one of its own parameters.
func serviceUpdate(changed, value string) []string {
	update := []string{"StackName", "shop", "UsePreviousTemplate", "true"}
	for n, key := range strings.Fields("MaxSize ImageId InstanceType Port HealthCheckPath MinSize TargetValue VpcId " +
		"SubnetId Scheme Clients GracePeriod") {
		item := fmt.Sprintf("Parameters.member.%d.", n+1)
		if update = append(update, item+"ParameterKey", key); key == changed {
			update = append(update, item+"ParameterValue", value)
		} else {
			update = append(update, item+"UsePreviousValue", "true")
		}
	}
	return update
}
