package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

const kubernetesPage = "../../docs/use/kubernetes.md"

// A cluster is a host on which a user follows kubernetesPage.
type cluster struct {
	*host
	tools string
}

// TestKubernetes runs the page's commands. testdata/kubernetes-*.sh say how its cluster differs from a user's.
func TestKubernetes(t *testing.T) {
	tier.Require(t, tier.Workloads)
	c := newCluster(t)
	out := c.shell("cd " + c.Dir + "\n" + doctest.Script(t, kubernetesPage, "Build a cluster") +
		"{ declare -p ip field KUBECONFIG; declare -f control; } >session")
	hello := "Hello from " + c.shell("kubectl get pods -o jsonpath={.items[0].metadata.name}")
	if !strings.HasSuffix(out, hello) {
		t.Fatalf("the output does not end with %q:\n%s", hello, out)
	}
	c.expectNodes(2)
	t.Log("a pod answers through a Classic Load Balancer")

	// Only the cloud controller's VPC route leads from the control plane to the worker's pods.
	c.prints(hello, "control curl -sS -m 30 $(kubectl get pods -o jsonpath={.items[0].status.podIP}):8080")

	c.shell(`sed 's/# annotations/annotations/; s/^  name: web/  name: nlb/' web.yaml | kubectl apply -f -
		kubectl wait service/nlb --for=jsonpath="$field" --timeout=10m`)
	for _, description := range []string{"ELB a*", "ELB net/*"} {
		alb{machine: &c.machine}.answers(hello, c.ec2("describe-network-interfaces", "--filters",
			"Name=description,Values="+description, "--query", "NetworkInterfaces[0].Association.PublicIp"))
	}
	c.shell("kubectl delete service/nlb")
	t.Log("both kinds of load balancer answer from outside")

	c.scaleWithKarpenter()
	t.Log("Karpenter has added and removed a node")

	c.shell(doctest.Script(t, kubernetesPage, "Clean up"))
	c.says("", "describe-vpcs", "--filters", "Name=is-default,Values=false")
	c.clean()
}

func newCluster(t *testing.T) cluster {
	tools := kubernetesTools(t)
	tofu, providers := tofuTools(t)
	// A second emulated vCPU slows a guest down.
	types := filepath.Join(t.TempDir(), "types.json")
	if err := os.WriteFile(types, []byte(`[{"Name": "t3.medium", "CPUs": 1, "MemoryMiB": 4096}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := cluster{newHost(t, "--region", "us-east-1", "--disk-overcommit", "10", "--types", types), tools}
	kube := tools + "/conda/bin/kube"
	image := c.kubernetesImage(kube+"adm", kube+"let", kube+"-proxy", tools+"/bin/aws-cloud-controller-manager")
	c.env = append(c.env, "ami="+image, "AWS_REGION=us-east-1", "KUBECACHEDIR="+c.Dir+"/cache",
		"PATH="+strings.Join([]string{tofu + "/bin", tools + "/bin", tools + "/conda/bin", os.Getenv("PATH")}, ":"),
		"TF_CLI_CONFIG_FILE="+providerMirror(t, providers), "TF_CLI_ARGS=-no-color", "CHECKPOINT_DISABLE=1", "GOGC=400")
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	// The checkout may hold the state of someone's cluster.
	c.ok("bash", "-ec", `mkdir -p "$1"; cp "$0"/*.{tf,tftpl,sh,yaml} "$1"; touch "$1/session"`,
		repo+"/docs/examples/kubernetes", c.folder())
	c.spawn(repo + "/scripts/e2e/testdata/kubernetes-control-plane.sh .")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := c.tryShell(`set +e; tail kubernetes/*.log
				ssh -i key "debian@$(tofu output -raw control_plane)" 'sudo sh -c "tail -n 40 /var/log/containers/*"'`)
			t.Log(out)
		}
	})
	return c
}

// kubernetesTools returns the folder that scripts/test.d/kubernetes.sh fills.
func kubernetesTools(t *testing.T) string {
	tools, err := filepath.Abs("../../build/kubernetes")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(tools + "/versions"); err != nil {
		t.Skip("build/kubernetes is incomplete: scripts/test installs it with micromamba and Go")
	}
	return tools
}

// kubernetesImage imports a Debian guest with further programs, of which one must be kubeadm.
func (h *host) kubernetesImage(programs ...string) string {
	debian, disk := workloadsDisk(h.t, h.Dir), filepath.Join(h.Dir, "kubernetes.raw")
	defer os.Remove(debian)
	defer os.Remove(disk)
	script := exec.Command("testdata/kubernetes-image.sh", append([]string{debian, disk}, programs...)...)
	if out, err := script.CombinedOutput(); err != nil {
		h.t.Fatalf("build the image: %v\n%s", err, out)
	}
	return h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "kubernetes", disk)
}

func (c cluster) folder() string { return c.Dir + "/docs/examples/kubernetes" }

// tryShell runs commands in the example's folder, with what the page has defined so far.
func (c cluster) tryShell(script string) (string, error) {
	return c.within(4*patience, "bash", "-eo", "pipefail", "-c", `cd "$0"; . ./session
		unset AWS_MAX_ATTEMPTS # Karpenter panics at errors that its SDK would retry
		ssh() { command ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "$@"; }
		`+script, c.folder())
}

func (c cluster) shell(script string) string {
	c.t.Helper()
	out, err := c.tryShell(script)
	if err != nil {
		c.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// spawn starts a program in the background, with the folder and environment of shell.
func (c cluster) spawn(command string) (stop func()) {
	c.t.Helper()
	environment := c.shell(`file=$(mktemp -p .); export -p >"$file"; echo "$file"`)
	_, stop = c.background(fmt.Sprintf(`bash -ec 'cd %s; . %s; exec %s'`, c.folder(), environment, command))
	return stop
}

// prints waits until commands print the wanted lines, in any order.
func (c cluster) prints(want, script string) {
	c.t.Helper()
	lines := func(text string) []string { return slices.Sorted(strings.SplitSeq(text, "\n")) }
	c.eventually(fmt.Sprintf("%s prints %q", script, want), func() error {
		if out, _ := c.tryShell(script); !slices.Equal(lines(out), lines(want)) {
			return errors.New(out)
		}
		return nil
	})
}

// expectNodes checks that Kubernetes says the same of its n nodes as EC2 does.
func (c cluster) expectNodes(n int) {
	c.t.Helper()
	want := c.ec2("describe-instances", "--filters", "Name=instance-state-name,Values=running", "--query",
		"Reservations[].Instances[].[join('/', ['aws://', Placement.AvailabilityZone, InstanceId]), "+
			"Placement.AvailabilityZone, InstanceType, PrivateIpAddress, PublicIpAddress]")
	if strings.Count(want, "aws://") != n {
		c.t.Fatalf("want %d instances:\n%s", n, want)
	}
	c.prints(strings.ReplaceAll(want, "\t", " "), `kubectl get nodes -o jsonpath='{range .items[*]}{.spec.providerID} `+
		`{.metadata.labels.topology\.kubernetes\.io/zone} {.metadata.labels.node\.kubernetes\.io/instance-type} `+
		`{.status.addresses[?(@.type=="InternalIP")].address} {.status.addresses[?(@.type=="ExternalIP")].address}`+
		`{"\n"}{end}'`)
}

// scaleWithKarpenter runs Karpenter on the host, which is far faster than an emulated guest.
func (c cluster) scaleWithKarpenter() {
	_, flags, _ := strings.Cut(doctest.Read(c.t, kubernetesPage).Prose, "| Karpenter | `")
	flags, _, _ = strings.Cut(flags, "`")
	const direct = "env KUBECONFIG=kubernetes/admin.conf " // not through the guest
	c.shell(direct + "kubectl create -f " + c.tools + `/karpenter-crds.yaml
		until kubectl get nodepools,nodeclaims,ec2nodeclasses; do sleep 2; done`)
	stop := c.spawn(direct + "karpenter --disable-leader-election " + flags)
	defer stop()
	c.shell(doctest.Script(c.t, kubernetesPage, "Add volumes and autoscaling") + `
		kubectl run job --image=$(sed -n 's/.* image: //p' web.yaml) --restart=Never \
			--overrides='{"spec": {"nodeSelector": {"karpenter.sh/nodepool": "default"}}}' --command -- \
			sh -c 'trap exit TERM; sleep 1d & wait'
		kubectl wait pod/job --for=condition=Ready --timeout=20m`)
	c.expectNodes(3)
	id := c.ec2("describe-instances", "--filters", "Name=tag:karpenter.sh/nodepool,Values=default",
		"--query", "Reservations[].Instances[].InstanceId")
	c.shell("kubectl delete --timeout=10m pod/job nodepool/default ec2nodeclass/default")
	c.await("terminated", id)
	c.expectNodes(2)
}
