package e2e

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// readsThroughRole gives a running guest a role for one of two buckets. The guest must read only that one.
func (h *host) readsThroughRole(t *testing.T, g guest) {
	object, err := filepath.Abs("testdata/s3-get.sh") // the client's script doubles as the content
	if err != nil {
		t.Fatal(err)
	}
	script, err := os.ReadFile(object)
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"s3", "mb", "s3://allowed"},
		{"s3", "mb", "s3://refused"},
		{"iam", "create-role", "--role-name", "reader", "--assume-role-policy-document",
			`{"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}}}`},
		{"iam", "put-role-policy", "--role-name", "reader", "--policy-name", "read", "--policy-document",
			`{"Statement": {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::allowed/*"}}`},
		{"iam", "create-instance-profile", "--instance-profile-name", "reader"},
		{"iam", "add-role-to-instance-profile", "--instance-profile-name", "reader", "--role-name", "reader"},
		{"s3api", "put-object", "--bucket", "allowed", "--key", "file", "--body", object},
		{"s3api", "put-object", "--bucket", "refused", "--key", "file", "--body", object},
	} {
		if out, err := h.aws(args...); err != nil {
			t.Fatalf("aws %s: %v\n%s", args, err, out)
		}
	}
	h.ec2("associate-iam-instance-profile", "--instance-id", g.id, "--iam-instance-profile", "Name=reader")
	region := g.sh("imds meta-data/placement/region")
	endpoint := h.ec2("create-vpc-endpoint", "--service-name", "com.amazonaws."+region+".s3",
		"--vpc-id", h.ec2("describe-vpcs", "--query", "Vpcs[0].VpcId"),
		"--route-table-ids", h.ec2("describe-route-tables", "--query", "RouteTables[0].RouteTableId"),
		"--query", "VpcEndpoint.VpcEndpointId")
	defer h.ec2("delete-vpc-endpoints", "--vpc-endpoint-ids", endpoint)

	g.sh("echo " + base64.StdEncoding.EncodeToString(script) + " | base64 -d >/tmp/s3-get")
	h.eventually("the guest reads the allowed bucket", func() error {
		if out, err := g.ssh(g.public, "sh /tmp/s3-get /allowed/file | cmp - /tmp/s3-get"); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	if out := g.sh("sh /tmp/s3-get /refused/file 2>&1 || true"); !strings.Contains(out, "403 Forbidden") {
		t.Errorf("reading the other bucket: %s, want 403 Forbidden", out)
	}
}
