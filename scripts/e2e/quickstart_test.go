package e2e

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

const quickStart = "../../docs/start/quick-start.md"

// TestQuickStart follows the quick start and docs/use/terraform.md in a fresh checkout: scripts/up, a first instance, a
// pulled image, the web server example, and scripts/up --down. Local mirrors replace Debian's server and the
// provider registry.
func TestQuickStart(t *testing.T) {
	tier.Require(t, tier.Install)
	if _, err := exec.LookPath("mmdebstrap"); err != nil {
		tier.Missing(t, "mmdebstrap is not installed")
	}
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	providers, _ := filepath.Glob(repo + "/build/opentofu/plugins/*/hashicorp")
	if len(providers) == 0 {
		t.Skip("build/opentofu lacks OpenTofu and the AWS provider: scripts/test tools installs them with micromamba")
	}
	t.Parallel()
	h, run := newCheckout(t, repo)
	h.env = append(h.env, "EUCAD_IMAGE_MIRROR="+debianMirror(t),
		"PATH="+repo+"/build/opentofu/bin:"+os.Getenv("PATH"),
		"TF_CLI_CONFIG_FILE="+providerMirror(t, providers[0]), "TF_CLI_ARGS=-no-color")
	run(doctest.Script(t, quickStart, "Start a real cloud"), "is running. Log in to it",
		"http://127.0.0.1:8780/login/link#", "scripts/resolver add eucad.internal 127.0.0.153")
	run("export PATH=$PWD/build:$PATH\n"+doctest.AWSFunction+balancerByName, "reached by name")
	run(doctest.Script(t, quickStart, "Launch an instance")+
		"echo; ssh -i mine.pem root@$ip imds meta-data/placement/availability-zone\n"+
		doctest.Script(t, quickStart, "Terminate the instance"), "\ni-", "us-east-1a", "shutting-down")

	example := doctest.Script(t, "../../docs/use/terraform.md", "Apply the web server example")
	run("export PATH=$PWD/build:$PATH\n"+example,
		"Resources: 2 added", "\nHello, World\n", "No changes.", "Resources: 2 destroyed")

	run(doctest.Script(t, quickStart, "Delete the cloud"))
	left := h.ok("sh", "-ec", `ip netns; ip route; virsh -q list --all; [ ! -e "$EUCAD_DIR" ] || ls -A "$EUCAD_DIR"`)
	if left != "" {
		t.Errorf("scripts/up --down left behind:\n%s", left)
	}
}

// balancerByName runs the command that scripts/up prints, on a private resolv.conf. It leaves the load balancer for
// scripts/up --down.
const balancerByName = `eval "$(eucad credentials --env)"; export AWS_DEFAULT_OUTPUT=text
group=$(aws ec2 create-security-group --group-name balancer --description HTTP --query GroupId)
aws ec2 authorize-security-group-ingress --group-id $group --protocol tcp --port 80 --cidr 0.0.0.0/0
set -- $(aws elbv2 create-load-balancer --name web --security-groups $group \
	--subnets $(aws ec2 describe-subnets --query 'Subnets[].SubnetId') \
	--query 'LoadBalancers[].[LoadBalancerArn,DNSName]')
aws elbv2 create-listener --load-balancer-arn $1 --protocol HTTP --port 80 >/dev/null --default-actions \
	'Type=fixed-response,FixedResponseConfig={StatusCode=200,ContentType=text/plain,MessageBody=reached by name}'
echo nameserver 127.0.0.9 >resolv.conf
unshare -m sh -ec 'mount --bind resolv.conf /etc/resolv.conf
	scripts/resolver add eucad.internal 127.0.0.153
	curl -fsS --retry 8 --retry-all-errors http://$0/' $2
`

// TestQuickStartInBrowser does what a new user does with the link that scripts/up prints.
func TestQuickStartInBrowser(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Parallel()
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	h, run := newCheckout(t, repo)
	b := openLink(t, &h.machine, regexp.MustCompile(`http://\S+#\w+`).FindString(run("scripts/up")))
	b.Follow("Launch instance")
	b.Follow("Launch")
	b.Follow("Continue")
	instance := b.Path()
	b.Follow("Serial console")
	awaitShell(&h.machine, path.Base(instance))
	shell(b, "test ! -e /dev/vdb")

	b.Follow("Overview")
	b.Follow("Attach volume")
	b.Follow("Attach")
	volume := b.Path()
	b.Open(instance + "/serial")
	shell(b, "test -b /dev/vdb && echo hello >/dev/vdb && sync")
	b.Open(volume)
	b.Follow("Take snapshot")
	b.Follow("Take snapshot")
	b.Await(".heading", "completed")
	b.Open(instance)
	b.Follow("Terminate")
	b.Follow("Terminate")
	b.Await("main .badge", "terminated")
	b.Open("/operator")
	b.Inspect("quick-start-overview")
	b.Open("about:blank")
	run("scripts/up --down")
}

// The cloud of scripts/up keeps its region, its settings and its guests' data through restarts.
func TestQuickStartRestart(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Parallel()
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	_, run := newCheckout(t, repo)
	login := regexp.MustCompile(`ssh .*root@\S+`).FindString(run("scripts/up --region eu-west-1"))
	run(login + ` 'echo kept >/note; sync'`)
	run(doctest.Script(t, quickStart, "Change settings"), "eu-west-1")
	run("scripts/up --stop; ! build/eucad credentials", "scripts/up --restart")
	run("! EUCAD_FLAGS=--no-such-flag scripts/up --restart", "no-such-flag")
	run(doctest.Script(t, quickStart, "Stop and restart the cloud"), "eu-west-1")
	run("! EUCAD_REGION=us-east-1 scripts/up --restart", "eu-west-1")
	run("curl -fsS http://127.0.0.1:9773/metrics | grep -c ^eucad_")
	run(login+` 'echo 3 >/proc/sys/vm/drop_caches; cat /note'`, "kept")
	run("scripts/up --down")
}

// newCheckout returns a machine with a copy of the repository. run runs commands there in a new shell, checks that they
// print each of want, and returns their output.
func newCheckout(t *testing.T, repo string) (h *host, run func(script string, want ...string) string) {
	h = newMachine(t)
	checkout := filepath.Join(h.Dir, "checkout")
	h.said = func() string {
		log, _ := os.ReadFile(filepath.Join(h.dir, "eucad.log"))
		return string(log)
	}
	h.env = []string{"EUCAD_DIR=" + h.dir, "EUCAD_PACKS="} // packs need the network, and minutes
	// scripts/up must not see this machine's systemd or lock files in /run, nor change the mode of its /dev/kvm.
	h.ok("bash", "-ec", `
		mkdir "$1"; mount -t tmpfs -o mode=0755 run "$1"
		for d in libvirt netns; do mkdir "$1/$d"; mount --rbind /run/$d "$1/$d"; done
		mount --no-mtab --move "$1" /run
		if [ -e /dev/kvm ]; then cp -a /dev/kvm /run/kvm; mount --bind /run/kvm /dev/kvm; fi`,
		"isolate", filepath.Join(h.Dir, "run"))
	h.ok("bash", "-eo", "pipefail", "-c", `
		mkdir -p "$2/build"
		tar -C "$1" -c --exclude ./build --exclude ./.git --exclude '.terraform*' --exclude '*.tfstate*' . | tar -C "$2" -x
		ln -s "$1/build/image" "$2/build/image"`, "copy", repo, checkout)

	return h, func(script string, want ...string) string {
		t.Helper()
		out, err := h.within(2*patience, "bash", "-ec", `cd "$1"
			ssh() { command ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=60 "$@"; }
			`+script, "user", checkout)
		t.Logf("%s\n%s", script, out)
		if err != nil {
			t.Fatalf("%v\neucad's log:\n%s", err, h.said())
		}
		for _, w := range want {
			if !strings.Contains(out, w) {
				t.Fatalf("the output lacks %q", w)
			}
		}
		return out
	}
}

// debianMirror returns an image mirror that has the guest of scripts/image/debian in place of Debian's cloud image.
func debianMirror(t *testing.T) string {
	t.Helper()
	mirror := t.TempDir()
	out, err := exec.Command("bash", "-ec", `mkdir -p "$1"
		../image/debian --build ../../build/image "$1/debian-12-genericcloud-amd64.qcow2"
		cd "$1"; sha512sum *.qcow2 >SHA512SUMS`,
		"mirror", mirror+"/cloud.debian.org/images/cloud/bookworm/latest").CombinedOutput()
	if err != nil {
		t.Fatalf("build the Debian guest: %v\n%s", err, out)
	}
	return mirror
}

// providerMirror returns an OpenTofu CLI configuration that installs the hashicorp/* providers from dir.
func providerMirror(t *testing.T, dir string) string {
	t.Helper()
	mirror := t.TempDir()
	out, err := exec.Command("bash", "-ec", `cd "$1"
		mkdir registry.opentofu.org; cp -rs "$2" registry.opentofu.org
		printf 'provider_installation {\n  filesystem_mirror { path = "%s" }\n}\n' "$1" >tofurc`,
		"mirror", mirror, dir).CombinedOutput()
	if err != nil {
		t.Fatalf("create the provider mirror: %v\n%s", err, out)
	}
	return filepath.Join(mirror, "tofurc")
}
