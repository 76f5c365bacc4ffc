package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestFunctionWithOpenTofu deploys testdata/upload, and uploads a file.
func TestFunctionWithOpenTofu(t *testing.T) {
	tier.Require(t, tier.Functions)
	tools, providers := tofuTools(t)
	h, dir := newFunctionHost(t, "python3.13"), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/upload")); err != nil {
		t.Fatal(err)
	}
	writeZip(t, filepath.Join(dir, "upload.zip"), "upload.py", fileText(t, "testdata/upload/upload.py"))
	h.env = append(h.env, "TF_CLI_CONFIG_FILE="+providerMirror(t, providers), "TF_CLI_ARGS=-no-color",
		"CHECKPOINT_DISABLE=1", "GOGC=400")
	tofu := func(args ...string) string {
		t.Helper()
		out, err := h.within(patience, tools+"/bin/tofu", append([]string{"-chdir=" + dir}, args...)...)
		if err != nil {
			t.Fatalf("tofu %s: %v\n%s", args[0], err, out)
		}
		return out
	}
	// The provider calls S3 Control by that name. Only this host's namespace sees the mount.
	h.ok("sh", "-ec", `{ cat /etc/hosts; echo "127.0.0.1 $1.localhost"; } >"$0"; mount --bind "$0" /etc/hosts`,
		filepath.Join(h.files, "hosts"), h.text("sts get-caller-identity --query Account"))
	tofu("init")
	tofu("apply", "-auto-approve")
	h.ok("sh", "-c", `printf 'the content' >"$0"`, dir+"/file")
	h.text("s3api put-object --bucket uploads --body", dir+"/file", "--key", "a file")
	if got, want := h.received(tofu("output", "-raw", "queue")), "a file: the content"; got != want {
		t.Errorf("the queue has %q, want %q", got, want)
	}
	tofu("plan", "-detailed-exitcode")
	tofu("destroy", "-auto-approve")
}

// TestFunctionsOfTheCDK deploys and destroys a new project with the default flags, whose stack needs two functions.
func TestFunctionsOfTheCDK(t *testing.T) {
	tier.Require(t, tier.Functions)
	modules, _ := filepath.Abs("../../build/cdk/node_modules")
	if _, err := os.Stat(modules + "/.bin/cdk"); err != nil {
		tier.Missing(t, "build/cdk lacks the AWS CDK: scripts/test functions installs it")
	}
	h, dir := newFunctionHost(t, "nodejs26.x"), filepath.Join(t.TempDir(), "app")
	shell := func(script string) {
		t.Helper()
		out, err := h.within(2*patience, "bash", "-ec", `mkdir -p "$0"; cd "$0"; PATH=$1/.bin:$PATH; `+script, dir, modules)
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	h.env = append(h.env, "CDK_DISABLE_CLI_TELEMETRY=true", "CDK_DISABLE_VERSION_CHECK=1", "HOME="+t.TempDir())
	shell(`cdk init app --language javascript --generate-only --no-notices; ln -s "$1" .
		cat >lib/app-stack.js <<'END'
const { Stack, RemovalPolicy, aws_ec2, aws_s3 } = require("aws-cdk-lib");
exports.AppStack = class extends Stack {
  constructor(scope, id, props) {
    super(scope, id, props);
    new aws_ec2.Vpc(this, "Vpc");
    new aws_s3.Bucket(this, "Files", { bucketName: "files", removalPolicy: RemovalPolicy.DESTROY, autoDeleteObjects: true });
  }
};
END`)
	shell(h.eucad + " cdk-template >bootstrap.yaml; cdk bootstrap --template bootstrap.yaml --no-notices")
	shell("cdk deploy --require-approval never --no-notices")
	vpc := h.text("ec2 describe-vpcs --query Vpcs[0].VpcId --filters Name=is-default,Values=false")
	if rules := h.text("ec2 describe-security-groups --query SecurityGroups[].[IpPermissions,IpPermissionsEgress][][] " +
		"--filters Name=vpc-id,Values=" + vpc); rules != "" {
		t.Errorf("the default group still has rules: %s", rules)
	}
	h.text("s3api put-object --bucket files --key left --body /etc/hostname")
	shell("cdk destroy --force --no-notices")
	left := h.text("s3api list-buckets --query Buckets[].Name") + h.text("lambda list-functions") +
		h.text("ec2 describe-vpcs --filters Name=is-default,Values=false")
	if strings.Contains(left, "files") || strings.Contains(left, "arn:") || strings.Contains(left, "vpc-") {
		t.Errorf("the stack has left: %s", left)
	}
}
