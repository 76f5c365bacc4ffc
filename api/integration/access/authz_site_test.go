package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

const authzAllowAll = `"Effect": "Allow", "Action": "*", "Resource": "*"`

// authzSite is a simulated cloud in virtual time, with a node, an image and the launch template "web".
type authzSite struct {
	*servicetest.Site
	t     *testing.T
	image string
}

func inSite(t *testing.T, test func(s *authzSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &authzSite{Site: servicetest.New(t), t: t}
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: cloud.Node{Name: "n1", Zone: "test-1a", Arch: "x86_64",
			Kind: "sim", CPUs: 64, MemoryMiB: 1 << 17, DiskGiB: 1000}})
		s.Must(err)
		m, _, err := s.AddImage(t.Context(), s.Root.Account, "tiny", 1)
		s.Must(err)
		s.image = m.ID
		s.template("CreateLaunchTemplate", "t2.nano")
		test(s)
	})
}

// settle waits until every loop has retried.
func (s *authzSite) settle() {
	time.Sleep(70 * time.Second)
	synctest.Wait()
}

func (s *authzSite) tryAdmin(method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequestWithContext(s.t.Context(), method, path, strings.NewReader(body)))
	return w
}

func (s *authzSite) admin(method, path, body string) {
	s.t.Helper()
	if w := s.tryAdmin(method, path, body); w.Code != http.StatusOK {
		s.t.Fatalf("%s %s: %s", method, path, w.Body)
	}
}

func (s *authzSite) template(action, instanceType string) {
	s.Root.Query("ec2:"+action, "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", s.image,
		"LaunchTemplateData.InstanceType", instanceType).OK()
}

func (s *authzSite) launch(parameters ...string) string {
	return s.Root.Query("ec2:RunInstances", append(parameters, "LaunchTemplate.LaunchTemplateName", "web",
		"MinCount", "1", "MaxCount", "1")...).OK().Field("instanceId")
}

func createFleet(c *servicetest.Client) string {
	const spec, target = "LaunchTemplateConfigs.1.LaunchTemplateSpecification.", "TargetCapacitySpecification."
	return c.Query("ec2:CreateFleet", spec+"LaunchTemplateName", "web", spec+"Version", "$Latest",
		target+"TotalTargetCapacity", "1", target+"DefaultTargetCapacityType", "on-demand").OK().Field("fleetId")
}

func (s *authzSite) requestSpot(c *servicetest.Client, instanceType string, parameters ...string) {
	c.Query("ec2:RequestSpotInstances", append(parameters, "Type", "persistent", "LaunchSpecification.ImageId", s.image,
		"LaunchSpecification.InstanceType", instanceType)...).OK()
}

// authzTrusting returns a statement of a resource's policy that allows a principal an action.
func authzTrusting(principal, action string) string {
	return fmt.Sprintf(`"Effect": "Allow", "Principal": {"AWS": %q}, "Action": %q`, principal, action)
}

// createKey returns the ARN of a KMS key that its owner and these principals can use.
func createKey(owner *servicetest.Client, principals ...string) string {
	var statements []string
	for _, p := range append(principals, owner.Account) {
		statements = append(statements, authzTrusting(p, "kms:*")+`, "Resource": "*"`)
	}
	return owner.JSON("kms:CreateKey", fmt.Sprintf(`{"Policy": %q}`, servicetest.Policy(statements...))).OK().Field("Arn")
}

func createRole(owner *servicetest.Client, name, trust string) string {
	return owner.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument", servicetest.Policy(trust)).
		OK().Field("Arn")
}

func assumeRole(c *servicetest.Client, arn string) *servicetest.Response {
	return c.Query("sts:AssumeRole", "RoleArn", arn, "RoleSessionName", "test")
}
