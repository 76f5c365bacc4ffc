package e2e

import (
	"testing"

	"eucad/scripts/tier"
)

// TestStockLargeServer runs KVM guests on a server with two NUMA nodes, which have the CPUs 0-1 and 2. The guests
// boot no system, and stay off CPU 0; see bootServer.
func TestStockLargeServer(t *testing.T) {
	tier.Require(t, tier.Stock)
	s := bootStockServerWith(t, "apparmor=0 quiet systemd.show_status=0", "-smp 3,sockets=3 "+
		"-object memory-backend-ram,id=m0,size=3G -numa node,cpus=0-1,memdev=m0 "+
		"-object memory-backend-ram,id=m1,size=3G -numa node,cpus=2,memdev=m1")
	s.give(deb(t), "eucad.deb")
	s.ok("systemctl set-property machine.slice AllowedCPUs=0-2; virsh capabilities >/dev/null")
	s.ok(`set -e; dpkg -i eucad.deb
		qemu-img create -q -f qcow2 blank 1M
		echo '[{"Name": "x.wide", "CPUs": 2, "MemoryMiB": 64}, {"Name": "x.one", "CPUs": 1, "MemoryMiB": 64}]' \
			>/etc/eucad/types.json`)
	s.ok("eucad setup --types /etc/eucad/types.json --node-cpus 1,2 --cpu-model common")
	s.eventually("eucad answers", inService(s.machine, "stock"))
	s.credentials()
	site := s.site
	site.env = append(site.env, s.env...)
	s.awaitOutput("1", "eucad node groups | grep -c '/amd/pc-q35 *EPYC.* common'")
	image := s.ok("eucad image import blank --name blank 2>/dev/null")
	run := func(instanceType string, more ...string) []string {
		return append([]string{"run-instances", "--image-id", image, "--instance-type", instanceType,
			"--query", "Instances[0].InstanceId"}, more...)
	}
	pins := func(id string) string { return "virsh -q vcpupin " + id + " | awk '{print $2}' | sort | xargs" }
	pages := "cat /sys/devices/system/node/node?/hugepages/hugepages-2048kB/free_hugepages | xargs"

	t.Log("a guest that fits neither node gets a cell on each")
	id := site.ec2(run("x.wide", "--hibernation-options", "Configured=true")...)
	site.await("running", id)
	s.awaitOutput("1 2", pins(id))
	s.awaitOutput("prefer:0 prefer:1", "grep -o 'prefer[^:]*:.' /proc/$(cat /run/libvirt/qemu/"+id+
		".pid)/numa_maps | sed 's/ (many)//' | sort -u | xargs")
	site.ec2("stop-instances", "--hibernate", "--instance-ids", id)
	site.await("stopped", id)

	t.Log("it resumes with both, on dedicated cores and huge pages")
	s.ok("eucad setup --node-cpus 0-2 --dedicated-cpus --huge-pages 2M --nested-virtualization")
	s.awaitOffer("stock", nodeOffer{2, 0})
	s.fails("eucad doctor", "no free huge pages")
	s.ok("sysctl -qw vm.nr_hugepages=100; systemctl restart eucad")
	s.eventually("eucad answers", inService(s.machine, "stock"))
	s.awaitOffer("stock", nodeOffer{2, 200})
	site.ec2("start-instances", "--instance-ids", id)
	site.await("running", id)
	why := site.ec2("describe-instances", "--query", "Reservations[0].Instances[0].StateReason.Message")
	if why != "None" {
		t.Errorf("it did not resume: %s", why)
	}
	s.ok("systemctl restart eucad")
	s.eventually("eucad answers", inService(s.machine, "stock"))
	s.awaitOffer("stock", nodeOffer{2, 200})
	s.awaitOutput("1 2", pins(id))
	s.awaitOutput("34 34", pages)
	site.ec2Fails("InsufficientInstanceCapacity", run("x.one")...)

	t.Log("a smaller guest has all its pages on the node of its core")
	site.ec2("stop-instances", "--force", "--instance-ids", id)
	site.await("stopped", id)
	id = site.ec2(run("x.one")...)
	site.await("running", id)
	s.awaitOutput("1", allowedCPUs(id))
	s.awaitOutput("18 50", pages)

	t.Log("only a guest that asks for it can run a hypervisor")
	nested := site.ok("sh", "-c", `curl -sS --noproxy '*' --aws-sigv4 "aws:amz:$AWS_DEFAULT_REGION:ec2" \
		-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" http://127.0.0.1:8773/ -d Action=RunInstances -d Version=2016-11-15 \
		-d MinCount=1 -d MaxCount=1 -d InstanceType=x.one -d CpuOptions.NestedVirtualization=enabled -d ImageId=`+image+
		` | sed -n 's/.*<instanceId>\([^<]*\).*/\1/p'`) // Debian's AWS CLI lacks the option
	site.await("running", nested)
	for id, want := range map[string]string{id: "false", nested: "true"} {
		s.awaitOutput(want, "virsh qemu-monitor-command --hmp "+id+" 'qom-get /machine/unattached/device[0] svm'")
	}
	if failures := s.ok("journalctl -u eucad | grep 'cannot describe' || true"); failures != "" {
		t.Errorf("the node could not describe each guest's CPU:\n%s", failures)
	}
}
