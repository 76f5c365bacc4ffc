package console

import (
	"net/http"

	"eucad/api/console/page"
)

// startPages are the lists that a session can start on, in order of preference.
var startPages = []struct{ path, permission string }{
	{"/instances", "ec2:DescribeInstances"}, {"/buckets", "s3:ListAllMyBuckets"},
	{"/secrets", "secretsmanager:ListSecrets"}, {"/parameters", "ssm:DescribeParameters"},
	{"/kms-keys", "kms:ListKeys"}, {"/users", "iam:ListUsers"}, {"/volumes", "ec2:DescribeVolumes"},
	{"/vpcs", "ec2:DescribeVpcs"}, {"/usage", "ce:GetCostAndUsage"}, {"/account", ""},
}

// start redirects to the first of startPages that the user may see.
func start(w http.ResponseWriter, r *page.Request) error {
	for _, p := range startPages {
		if r.May(p.permission) {
			http.Redirect(w, r.Request, p.path, http.StatusSeeOther)
			break
		}
	}
	return nil
}
