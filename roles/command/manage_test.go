package command

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
	"eucad/roles/config"
	"eucad/scripts/tier"
)

// A tenant is the account alice, with an instance that runs.
type tenant struct {
	*simCloud
	admin.Credentials
	id string
}

func newTenant(t *testing.T, args ...string) tenant {
	c := tenant{simCloud: newCloud(t, args...)}
	if err := json.Unmarshal([]byte(c.eucad("account", "create", "alice", "--json")), &c.Credentials); err != nil {
		t.Fatal(err)
	}
	body := c.call("Action=RunInstances&InstanceType=t2.nano&MinCount=1&MaxCount=1&DisableApiTermination=true" +
		"&UserData=c2VjcmV0&TagSpecification.1.ResourceType=instance&TagSpecification.1.Tag.1.Key=team" +
		"&TagSpecification.1.Tag.1.Value=%3Dred&ImageId=" +
		strings.TrimSpace(c.eucad("image", "import", "command.go", "--name", "any", "--public")))
	c.id = instanceID.FindStringSubmatch(body)[1]
	c.until(func() bool { return strings.Contains(c.eucad("usage", "--by", "account"), "running") })
	return c
}

func (c tenant) call(form string) string {
	_, body := c.as(c.AccessKeyID, c.SecretAccessKey, form)
	return body
}

// s3 returns the answer to a request of S3's.
func (c tenant) s3(method, path, body string) string {
	c.t.Helper()
	r, _ := http.NewRequest(method, c.cred.Endpoint+path, strings.NewReader(body))
	sigv4test.Sign(r, "UNSIGNED-PAYLOAD", c.AccessKeyID, c.SecretAccessKey)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	return string(b)
}

// prints checks that a command prints a line, or fails with one, in which a space stands for several; and that it
// prints JSON when it is asked to.
func (c *simCloud) prints(command, line string) {
	c.t.Helper()
	out, err := c.try(strings.Fields(command)...)
	if err != nil {
		out = err.Error()
	}
	if !regexp.MustCompile("(?m)" + strings.ReplaceAll(line, " ", " +")).MatchString(out) {
		c.t.Errorf("eucad %s has no %q:\n%s", command, line, out)
	}
	if err == nil && !strings.Contains(command, "--csv") {
		out := c.eucad(strings.Fields(command + " --json")...)
		if json.NewDecoder(strings.NewReader(out)).Decode(new(any)) != nil {
			c.t.Errorf("eucad %s --json: %s", command, out)
		}
	}
}

func TestOperator(t *testing.T) {
	c := newTenant(t)
	c.prints("instances --all-accounts", c.id+` alice t2.nano eucad-1a \S+ 172\S+ running`)
	c.prints("instances", `WHY\n\z`)
	c.prints("top", "instances: 1 running")
	c.prints("node capacity --type t2.nano", "^eucad-1a t2.nano 16383 16384 1 512")
	if _, got := c.ec2("Action=DescribeAvailabilityZones&ZoneName.1=verbose"); !strings.Contains(got, "16383 / 16384") {
		t.Error(got)
	}
	c.prints("instance console "+c.id, c.id)
	c.prints("instance terminate --yes "+c.id, "use --force to override")
	c.prints("instance stop "+c.id, "of alice is stopping")
	c.prints("instance terminate --yes --force "+c.id, "of alice is shutting-down")
	c.prints("audit --failed", "operator.* TerminateInstance OperationNotPermitted .*"+c.id)
	c.prints("audit --action GetConsole", c.id)
	c.prints("events --account alice", `(?s)`+c.id+` pending on.* running on.* stopping on.* shutting-down`)
	c.prints("instance stop i-1", "There is no instance")
}

func TestSuspension(t *testing.T) {
	c := newTenant(t)
	c.s3("PUT", "hers", "")
	c.prints("account suspend alice", "stopping: 0, still running: 1")
	c.stop()
	c.start()
	c.prints("account list", "alice .* suspended")
	if ec2, s3 := c.call("Action=DescribeRegions"), c.s3("GET", "hers", ""); !strings.Contains(ec2, "<Code>Blocked<") ||
		!strings.Contains(s3, "<Code>AccountProblem<") {
		t.Error(ec2, s3)
	}
	c.prints("account suspend --stop alice", "stopping: 1, still running: 0")
	c.until(func() bool {
		return strings.Contains(c.eucad("account", "suspend", "--stop", "alice"), "stopping: 0, still running: 0")
	})
	c.prints("account resume alice", "is active")
	if got := c.call("Action=DescribeInstances"); !strings.Contains(got, "because its account is suspended") {
		t.Error(got)
	}
}

func TestUsage(t *testing.T) {
	prices := filepath.Join(t.TempDir(), "prices")
	if err := os.WriteFile(prices, []byte(`{"Prices": [{"What": "s3-requests", "Price": 2}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newTenant(t, "--prices", prices)
	c.s3("PUT", "hers", "")
	c.s3("PUT", "hers/file", strings.Repeat("x", 1<<20))
	c.s3("GET", "hers/file", "")
	c.stop()
	c.start()
	c.prints("usage --from 2h --by account", `(?s)^admin snapshot.*^alice address in-use.*`+
		`s3-requests write 2 requests 0 4$.*s3-storage.*s3-traffic in 0.001 GiB.*s3-traffic out 0.001 GiB.*vcpu.*volume`)
	c.prints("usage --from 2h --csv --by type,zone,tag,tag:team --account alice",
		`^t2.nano,eucad-1a,team==red,'=red,instance,running,0\.`)
	c.prints("usage --from 2h", `\AACCOUNT INSTANCE-HOURS .* COST USD\nadmin 0 0 0 \S+ 0 0\nalice( \S+){4} 0.002 6\n\z`)
	c.prints("usage --from 2h --account alice", `^alice instance running`)
	c.prints("usage --from 2h --csv", `^alice,instance,running`)
	c.prints("usage --to 2001-01", `USD\n\z`)
	c.prints("usage --by colour", `not by "colour"`)
	c.prints("usage --from 01/02/2026", "Invalid time")

	if _, err := exec.LookPath("aws"); err != nil {
		tier.Missing(t, "no aws: install awscli to see Cost Explorer's answer")
	}
	aws := exec.Command("aws", "--endpoint-url", c.cred.Endpoint, "--region", c.Region, "ce", "get-cost-and-usage",
		"--time-period", "Start=2020-01-01,End=2100-01-01", "--granularity", "MONTHLY", "--metrics", "UnblendedCost",
		"--query", "sum(ResultsByTime[].to_number(Total.UnblendedCost.Amount))")
	aws.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID="+c.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+c.SecretAccessKey)
	if out, err := aws.CombinedOutput(); string(out) != "6\n" {
		t.Errorf("aws ce: %v %s", err, out)
	}
}

func TestAuditTrail(t *testing.T) {
	c := newTenant(t)
	c.call("Action=CreateKeyPair&KeyName=mine&KeyType=ed25519")
	c.call("Action=ModifyInstanceAttribute&InstanceId=" + c.id + "&Attribute=userData&Value=c2VjcmV0!")
	c.call("Action=%C2%9B2JEvil")
	c.as(c.AccessKeyID, "wrong", "Action=DescribeVolumes")
	c.as("c2VjcmV0", c.AccessKeyID, "Action=DescribeVolumes")
	c.s3("GET", "none/file", "")
	forged, _ := http.NewRequest("POST", c.cred.Endpoint, nil)
	forged.Header = http.Header{"Authorization": {"x Credential=a/b/c/admin/e"}, "X-Amz-Target": {"x"},
		"User-Agent": {"Eve!"}}
	if resp, err := http.DefaultClient.Do(forged); err == nil {
		resp.Body.Close()
	}
	c.stop()
	c.start()
	c.prints("audit --changes "+c.id, `\A.*\n.*`+c.Account+` 127.0.0.1 RunInstances OK \S{36} ImageId=.*\n\z`)
	c.prints("audit --failed", "unknown "+c.AccessKeyID+" 127.0.0.1 DescribeVolumes AuthFailure")
	c.prints("audit --account alice", "GetObject NoSuchBucket .* bucketName=none key=file")
	c.prints("audit Eve!", " unknown ")
	c.prints("audit Evil", ` 2JEvil InvalidAction`)
	all := c.eucad("audit", "--json")
	for _, secret := range []string{"c2VjcmV0", "PRIVATE", c.SecretAccessKey, "Signature"} {
		if strings.Contains(all, secret) {
			t.Errorf("the trail has %s:\n%s", secret, all)
		}
	}
}

// Prometheus' parser reads the metrics, and finds all that the dashboard shows of a front end.
func TestMetrics(t *testing.T) {
	c := newTenant(t)
	c.call("Action=MadeUp")
	text := c.eucad("metrics")
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	dashboard, derr := os.ReadFile("../../docs/dashboard.json")
	if err != nil || derr != nil || !json.Valid(dashboard) {
		t.Fatal(err, derr)
	}
	for _, m := range regexp.MustCompile(`(eucad_\w+?)(_bucket|_sum)?\b`).FindAllStringSubmatch(string(dashboard), -1) {
		if families[m[1]] == nil && m[1] != "eucad_lease_age_seconds" { // of real nodes; see TestInstall
			t.Errorf("there is no %s", m[1])
		}
	}
	for _, want := range []string{`eucad_requests_total{action="RunInstances",code="OK",service="ec2"} `,
		`eucad_requests_total{action="other",code="InvalidAction",service="other"} `, `eucad_instances{state="running"} 1`,
		`eucad_room_instances{type="t2.nano",zone="eucad-1a"} 16383`} {
		if !strings.Contains(text, want) {
			t.Errorf("there is no %s", want)
		}
	}
}

func TestSettingsOfTheEnvironment(t *testing.T) {
	t.Setenv("EUCAD_ROLE", "cluster,node")
	t.Setenv("EUCAD_JOIN", "there:1")
	t.Setenv("EUCAD_MESH", "on")
	var got config.Config
	p := Program{Run: func(_ context.Context, c config.Config) error { got = c; return nil }}
	err := Run(t.Context(), []string{"eucad", "--mesh", "off"}, io.Discard, p)
	if err != nil || fmt.Sprint(got.Roles, got.Join, got.Mesh) != "[cluster node]there:1off" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestCompletion(t *testing.T) {
	var script strings.Builder
	if err := Run(t.Context(), []string{"eucad", "print", "bash"}, &script, program); err != nil {
		t.Fatal(err)
	}
	for typed, want := range map[string]string{"up": "upgrade", "node r": "reclaim remove",
		"node drain n1 --l": "--live"} {
		got, err := exec.Command("bash", "-c", script.String()+"COMP_WORDS=(eucad "+typed+`)
			COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _eucad; echo -n "${COMPREPLY[*]}"`).CombinedOutput()
		if string(got) != want {
			t.Errorf("eucad %s: %s, %v; want %s", typed, got, err, want)
		}
	}
}
