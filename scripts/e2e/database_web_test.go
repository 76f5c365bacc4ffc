package e2e

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"eucad/roles/config"
	"eucad/scripts/tier"
)

// TestWebServiceWithDatabase deploys the tutorial's template with its database. The orders must survive a reboot and a
// new password, and the stack's deletion must leave only a final snapshot.
func TestWebServiceWithDatabase(t *testing.T) {
	tier.Require(t, tier.Databases)
	packs := []string{packFile(t, "base"), packFile(t, "python3.13"), packFile(t, "postgres17")}
	template, err := filepath.Abs("../../docs/examples/cloudformation/web-service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	h := newHost(t, "--aws-names", config.DefaultAWSNames, "--region", config.DefaultRegion,
		"--zones", strconv.Itoa(config.DefaultZones))
	h.ok(h.eucad, append([]string{"pack", "import", "--dir", h.dir}, packs...)...)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)

	stack := h.text("cloudformation create-stack --stack-name shop --query StackId --capabilities CAPABILITY_IAM "+
		"--disable-rollback --template-body", "file://"+template, "--parameters",
		"ParameterKey=Image,ParameterValue="+image, "ParameterKey=Database,ParameterValue=postgres")
	events := func() string {
		return h.text("cloudformation describe-stack-events --stack-name", stack,
			"--query", "reverse(StackEvents)[].[Timestamp,LogicalResourceId,ResourceStatus,ResourceStatusReason]")
	}
	await := func(want string) {
		t.Helper()
		h.eventually("the stack is "+want, func() error {
			got := h.text("cloudformation describe-stacks --query Stacks[0].StackStatus --stack-name", stack)
			if strings.HasSuffix(got, "_IN_PROGRESS") {
				return fmt.Errorf("it is %s", got)
			}
			if got != want {
				t.Fatalf("the stack is %s, want %s:\n%s", got, want, events())
			}
			return nil
		})
	}
	await("CREATE_COMPLETE")
	database := h.text("rds describe-db-instances --query DBInstances[0].DBInstanceIdentifier")
	site := "http://" + h.text("ec2 describe-network-interfaces --query NetworkInterfaces[0].Association.PublicIp "+
		"--filters", "Name=description,Values=ELB app/*")
	log := h.text("cloudformation describe-stack-resource --stack-name shop --logical-resource-id OrdersLog " +
		"--query StackResourceDetail.PhysicalResourceId")
	request := func(path string, flags ...string) (string, error) {
		return h.try("curl", append([]string{"-fsS", "--noproxy", "*", "-m", "90", site + path}, flags...)...)
	}
	lists := func(want string) {
		t.Helper()
		h.eventually("the service lists "+strconv.Quote(want), func() error {
			got, err := request("/orders")
			if err != nil {
				lines := h.text("logs filter-log-events --query events[-10:].message --log-group-name", log)
				return fmt.Errorf("%w: %s; the function's log ends with:\n%s", err, got, lines)
			}
			if got != want {
				t.Fatalf("the orders are %q, want %q", got, want)
			}
			return nil
		})
	}
	lists("")

	const orders = "1 green tea\n2 tea'); DROP TABLE orders; -- 茶"
	for row := range strings.SplitSeq(orders, "\n") {
		if got, err := request("/orders", "--data-binary", row[2:]); err != nil || got != row {
			t.Fatalf("an order = %q, %v; want %q", got, err, row)
		}
	}
	lists(orders)
	h.eventually("a server answers", func() error {
		if got, err := request("/"); !strings.HasPrefix(got, "1 i-") {
			return fmt.Errorf("the answer is %q: %v", got, err)
		}
		return nil
	})

	secret := h.text("rds describe-db-instances --query DBInstances[0].MasterUserSecret.SecretArn")
	password := func() string {
		return h.text("secretsmanager get-secret-value --query SecretString --secret-id", secret)
	}
	first := password()
	for _, call := range []string{"reboot-db-instance", "modify-db-instance --rotate-master-user-password " +
		"--apply-immediately"} {
		h.text("rds "+call+" --db-instance-identifier", database)
		h.eventually("the database is available", func() error {
			if got := h.text("rds describe-db-instances --query DBInstances[0].DBInstanceStatus"); got != "available" {
				return fmt.Errorf("it is %s", got)
			}
			return nil
		})
		lists(orders)
	}
	if password() == first {
		t.Error("the rotation has not changed the password")
	}

	h.text("cloudformation delete-stack --stack-name shop")
	await("DELETE_COMPLETE")
	if got := h.text("rds describe-db-instances --query length(DBInstances)"); got != "0" {
		t.Errorf("%s databases remain", got)
	}
	got := h.text("rds describe-db-snapshots --query DBSnapshots[].[DBInstanceIdentifier,SnapshotType,Status]")
	if want := database + "\tmanual\tavailable"; got != want {
		t.Errorf("the snapshots are %q, want %q", got, want)
	}
}
