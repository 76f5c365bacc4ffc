package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

const burstPage = "../../docs/use/slurm-bursting.md"

// A burstLab is a cloud, and a Slurm controller on its site network that runs docs/examples/slurm.
type burstLab struct {
	*lab
	cloud, controller *machine
	slurmDir          string // the controller's /etc/slurm
}

func newBurstLab(t *testing.T, flags string) *burstLab {
	needsRootAnd(t, "slurmctld", "slurmd", "sbatch", "munged")
	l := newLab(t, `host outside -
host ctl - site=192.168.40.9/24 lan=10.77.0.9/24
host front - lan=10.77.0.1/24 -- --role frontend --listen 10.77.0.1:8773 --peer-listen 10.77.0.1:8774
host head eucad-1a lan=10.77.0.2/24 site=192.168.40.11/24 -- --role cluster,node --join 10.77.0.1:8774 `+flags+"\n")
	b := &burstLab{l, l.front("front"), l.host("ctl"), filepath.Join(l.dir, "slurm")}
	b.cloud.api = "https://10.77.0.1:8773"
	ca := filepath.Join(l.dir, "ca.pem")
	b.cloud.ok("cp", "/run/eucad/ca-bundle.pem", ca)
	b.cloud.env = append(b.cloud.env, "AWS_CA_BUNDLE="+ca)
	b.controller.env = append(slices.Clone(b.cloud.env), "AWS_DEFAULT_OUTPUT=text")
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := os.ReadFile(b.slurmDir + "/slurmctld.log")
			consoles, _ := b.host("head").try("sh", "-c", "tail -n 80 /run/eucad/node/machines/*/console.log")
			t.Logf("%s\n%s", log, consoles)
		}
	})
	return b
}

// setUp follows the manual. edits is a script of sed for the example's slurm.conf.
func (b *burstLab) setUp(image, instanceType, edits string) {
	ids := strings.Fields(b.cloud.ec2("describe-subnets", "--query", "Subnets[0].[VpcId,SubnetId]"))
	b.cloud.ok("eucad", "site-network", "add", "lab", "--interface", "site", "--address", "192.168.40.2/24")
	b.controller.ok("sh", "-c", returnRoute.FindString(b.cloud.ok("eucad", "site-network", "grant", "lab", ids[0])))
	b.cloud.routeToSite(ids[0], "192.168.40.0/24")

	// Instances get this configuration too, and lack the test's directory.
	b.controller.ok("sh", "-ec", `
		sed "s/SuspendTime=300/SuspendTime=10/; s/SuspendTimeout=150/SuspendTimeout=5/; $1" \
			../../docs/examples/slurm/slurm.conf | ../lab.d/slurm configure $0 ctl 192.168.40.9
		sed -i '/SlurmdLogFile/d; s,^\(SlurmdSpoolDir=\).*,\1/run/slurmd-%n,' $0/slurm.conf
		../lab.d/slurm client $0`, b.slurmDir, edits)
	steps := strings.NewReplacer("/etc/munge", b.slurmDir, "c5.large", instanceType).
		Replace(doctest.Script(b.t, burstPage, "Set it up"))
	b.controller.ok("bash", "-ec", `aws() { command aws --endpoint-url "$AWS_ENDPOINT_URL" "$@"; }
		ami=$0 vpc=$1 subnet=$2; cd ../../docs/examples/slurm
		`+steps, image, ids[0], ids[1])
	b.controller.env = b.env // from here on it has only the narrow user's key
	b.controller.ok("../lab.d/slurm", "controller", b.slurmDir)
}

// shows waits until a command's output on the controller matches.
func (b *burstLab) shows(pattern, command string) {
	b.t.Helper()
	b.controller.eventually(command+" shows "+pattern, func() error {
		if out, err := b.controller.try("sh", "-c", command); !regexp.MustCompile("(?s)" + pattern).MatchString(out) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}

// awaitInstances waits until a node's instances have these states, in alphabetical order.
func (b *burstLab) awaitInstances(node string, states ...string) {
	b.t.Helper()
	b.cloud.says(strings.Join(states, "\t"), "describe-instances", "--filters", "Name=tag:Name,Values="+node,
		"--query", "sort(Reservations[].Instances[].State.Name)")
}

// With simulated instances, their slurmd runs on the controller.
func TestSlurmBursting(t *testing.T) {
	tier.Require(t, tier.Slurm)
	t.Parallel()
	b := newBurstLab(t, "--hypervisor sim")
	image, ctl := simImage(b.cloud), b.controller
	b.setUp(image, "c5.large", "s/ResumeTimeout=600/ResumeTimeout=90/")
	ctl.ok("ip", "route", "add", "local", "172.31.0.0/16", "dev", "lo")
	other := b.cloud.ec2("run-instances", "--image-id", image, "--instance-type", "t3.nano", "--tag-specifications",
		"ResourceType=instance,Tags=[{Key=Name,Value=cloud3}]", "--query", "Instances[0].InstanceId")
	ctl.ok("/usr/bin/python3", "testdata/slurm_policy.py", other)

	t.Log("a refused launch ends srun, and requeues a batch job")
	b.cloud.ok("eucad", "node", "cordon", "head")
	job := ctl.ok("sbatch", "--parsable", "-p", "cloud", "-w", "cloud1", "-o", "/run/job", "--wrap",
		"echo ran on $SLURMD_NODENAME")
	if out, err := ctl.try("srun", "-p", "cloud", "-w", "cloud2", "true"); err == nil {
		t.Errorf("srun succeeded without an instance: %s", out)
	}
	b.shows("JobState=PENDING.*Restarts=1", "scontrol show job "+job)
	if log := ctl.ok("cat", "/etc/slurm/slurmctld.log"); !strings.Contains(log, "InsufficientInstanceCapacity") ||
		strings.Contains(log, "ResumeTimeout") {
		t.Error("Slurm did not learn of the refusal from resume.py")
	}
	b.shows("^idle~$", "sinfo -h -o %T")

	t.Log("the job runs once there is capacity; an instance that never registers is terminated")
	b.cloud.ok("eucad", "node", "uncordon", "head")
	ctl.ok("scontrol", "update", "NodeName=cloud4", "State=POWER_UP")
	ctl.ok("scontrol", "update", "JobId="+job, "StartTime=now")
	b.shows(`NodeAddr=172\.31\.`, "scontrol show node cloud1")
	b.awaitInstances("cloud1", "running")
	ctl.ok("../lab.d/slurm", "node", b.slurmDir, "-b", "-N", "cloud1")
	b.shows("^ran on cloud1$", "cat /run/job")
	b.awaitInstances("cloud1", "terminated")
	b.awaitInstances("cloud4", "terminated")
	b.shows("^down~$", "sinfo -h -o %T -n cloud4")
	ctl.ok("scontrol", "update", "NodeName=cloud4", "State=RESUME")
	b.shows("^idle~$", "sinfo -h -o %T")

	t.Log("a launch replaces a leftover instance, but not another's of the same name")
	ctl.ok("/etc/slurm/burst/resume.py", "cloud3")
	ctl.ok("/etc/slurm/burst/resume.py", "cloud[2-3]")
	b.awaitInstances("cloud3", "running", "running", "terminated")
	ctl.ok("/etc/slurm/burst/suspend.py", "cloud[1-8]")
	b.awaitInstances("cloud2", "terminated")
	b.awaitInstances("cloud3", "running", "terminated", "terminated")

	t.Log("an unreachable cloud requeues the job too")
	b.do("kill", "front")
	job = ctl.ok("sbatch", "--parsable", "-p", "cloud", "-w", "cloud5", "-o", "/dev/null", "--wrap", "true")
	b.shows("JobState=PENDING.*Restarts=1", "scontrol show job "+job)
	// The API's socket stays open for a while, in case eucad is only restarting.
	ctl.ok("grep", "-E", "(ReadTimeout|ConnectionClosed|EndpointConnection)Error", "/etc/slurm/slurmctld.log")
}

// A real Debian guest fetches the key, joins the cluster over the site network, and runs a job.
func TestSlurmBurstingGuest(t *testing.T) {
	tier.Require(t, tier.Slurm)
	b := newBurstLab(t, "")
	if routes := b.host("head").ok("ip", "route", "show", "default"); routes != "" {
		t.Fatalf("the guest could reach Amazon by this route: %s", routes)
	}
	disk := debianDisk(t, b.dir, "--include", "slurmd,munge,python3-boto3")
	b.setUp(b.cloud.ok("eucad", "image", "import", "--name", "slurm", disk), "t2.small",
		"s/CPUs=2 RealMemory=3500/CPUs=1 RealMemory=1500/; s/SuspendTime=10/SuspendTime=30/; s/=600/=1800/")
	out, err := b.controller.within(3*patience, "sh", "-ec", "cd /\n"+doctest.Script(t, burstPage, "Run a job")+`
		srun -p cloud -w cloud1 sh -c 'cat /sys/class/dmi/id/sys_vendor; ! ip route get 169.254.169.254 uid 1000 2>&1'`)
	if err != nil || !regexp.MustCompile(`(?ms)^cloud1$.*^Amazon EC2$.*Permission denied`).MatchString(out) {
		t.Fatalf("the jobs printed %q; error %v", out, err)
	}
	b.awaitInstances("cloud1", "terminated")
}
