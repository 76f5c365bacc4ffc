package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/scripts/tier"
)

func (m *machine) stateReason(id string) string {
	return m.ec2("describe-instances", "--instance-ids", id, "--query", "Reservations[0].Instances[0].StateReason.Message")
}

func (m *machine) hibernate(id string) {
	m.t.Helper()
	m.ec2("stop-instances", "--hibernate", "--instance-ids", id)
	m.await("stopped", id)
	if got := m.stateReason(id); !strings.HasPrefix(got, "Client.UserInitiatedHibernate") {
		m.t.Fatalf("%s has stopped with the reason %q", id, got)
	}
}

// startAgain starts a stopped guest, which gets another public address.
func (m *machine) startAgain(id, key string) guest {
	m.ec2("start-instances", "--instance-ids", id)
	m.await("running", id)
	return m.guest(id, key)
}

// A process survives hibernation and the loss of its node, and resumes on another one.
func TestHibernation(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	l := newLab(t, "pair")
	head := l.front("first")
	image := head.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, group := head.access(l.dir)
	head.ok("eucad", "node", "cordon", "first")
	id := head.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--hibernation-options", "Configured=true", "--query", "Instances[0].InstanceId")
	head.await("running", id)
	g := head.guest(id, key)
	g.up()
	if got := g.sh("imds meta-data/hibernation/configured"); got != "true" {
		t.Errorf("the metadata says %q", got)
	}
	vol := head.volume(id, "--size", "1")
	g.attach(vol, "/dev/sdf")
	// Only the process knows the secret and its count.
	secret := g.sh(`secret=$(cat /proc/sys/kernel/random/uuid); echo $secret; (while [ ! -e /tmp/stop ]; do ` +
		`n=$((n+1)); echo $n >>/root/count; sleep 0.2; done; echo $secret $n >/tmp/last) </dev/null >/dev/null 2>&1 &`)

	head.hibernate(id)
	head.ok("eucad", "check")
	l.do("kill", "second")
	l.do("start", "second")
	g = head.startAgain(id, key)
	g.up()

	g.sh("agent; sleep 2; date -s 2001-01-01")
	head.hibernate(id)
	head.ok("eucad", "node", "uncordon", "first")
	head.ok("eucad", "node", "cordon", "second")
	l.do("crash", "second")
	g = head.startAgain(id, key)
	g.up()
	got := g.sh(`touch /tmp/stop; until [ -s /tmp/last ]; do sleep 0.1; done; read secret n </tmp/last; sync; ` +
		`echo 3 >/proc/sys/vm/drop_caches; seq $n | cmp - /root/count && echo $secret`)
	if on := nodeOf(head, id); got != secret || on != "first" {
		t.Fatalf("on %s the process says %q, want %q on first", on, got, secret)
	}
	head.eventually("the guest's clock is set", func() error {
		_, err := g.ssh(g.public, "test $(date +%Y) != 2001")
		return err
	})

	// A changed volume costs the memory, but not what the guest had written to its files.
	g.sh("echo unsynced >/root/file")
	head.hibernate(id)
	head.ec2("detach-volume", "--volume-id", vol)
	g = head.startAgain(id, key)
	g.up()
	if got, why := g.sh("cat /root/file"), head.stateReason(id); got != "unsynced" || !strings.Contains(why, "discarded") {
		t.Errorf("the file has %q, and the state reason is %q", got, why)
	}
	head.ok("eucad", "check")
}

// launchSleeper returns a Debian guest that can hibernate, once it has booted, and a shell there.
func launchSleeper(h *host, disk string) (g guest, sh func(string) (string, error)) {
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "debian", disk)
	key, group := h.access(h.Dir)
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.micro", "--key-name", "mine",
		"--security-group-ids", group, "--hibernation-options", "Configured=true", "--query", "Instances[0].InstanceId")
	h.await("running", id)
	h.ec2("associate-address", "--instance-id", id,
		"--allocation-id", h.ec2("allocate-address", "--query", "AllocationId"))
	g = h.guest(id, key)
	sh = func(command string) (string, error) {
		return h.try("ssh", "-i", key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
			"-o", "LogLevel=ERROR", "-o", "ConnectTimeout=20", "debian@"+g.public, command)
	}
	h.awaitSSH(g.public + ":22")
	h.eventually("cloud-init has finished", func() error {
		_, err := sh("until [ -e /var/lib/cloud/instance/boot-finished ]; do sleep 1; done")
		return err
	})
	return g, sh
}

// awaitSSH returns as soon as a server at addr sends its banner.
func (h *host) awaitSSH(addr string) {
	dial := h.httpClient().Transport.(*http.Transport).DialContext
	answers := func() bool {
		ctx, cancel := context.WithTimeout(h.t.Context(), 100*time.Millisecond) // TCP would retransmit after 1 s
		defer cancel()
		c, err := dial(ctx, "tcp", addr)
		if err != nil {
			return false
		}
		defer c.Close()
		banner := make([]byte, 4)
		if err = c.SetDeadline(time.Now().Add(10 * time.Second)); err == nil {
			_, err = io.ReadFull(c, banner)
		}
		return err == nil && string(banner) == "SSH-"
	}
	for end := time.Now().Add(10 * time.Minute); !answers(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatalf("no SSH server answers at %s", addr)
		}
	}
}

// A stock Debian guest resumes with the right time and a working DHCP lease.
func TestDebianResumes(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t)
	g, sh := launchSleeper(h, debianDisk(t, h.Dir))
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	// The wrong date stands for a long sleep.
	boot, err := sh("sudo systemctl stop systemd-timesyncd chrony 2>/dev/null; sudo date -s '-3 days' >/dev/null; " +
		bootID)
	if err != nil {
		t.Fatal(boot, err)
	}
	h.hibernate(g.id)
	resumed := time.Now()
	h.ec2("start-instances", "--instance-ids", g.id)
	h.eventually("the guest's clock is set", func() error {
		out, err := sh("date +%s")
		if now, _ := strconv.ParseInt(out, 10, 64); now < resumed.Unix() {
			return errors.Join(err, fmt.Errorf("it shows %s", out))
		}
		return nil
	})
	if got, err := sh("ip -4 address | grep -q ' " + g.private + "/.*dynamic' && " + bootID); got != boot {
		t.Errorf("the guest is in boot %q, want %q with its leased address: %v", got, boot, err)
	}

	if out, err := sh("sudo rm /sbin/hwclock"); err != nil { // as in Ubuntu 24.04
		t.Fatal(out, err)
	}
	h.hibernate(g.id)
	h.ec2("start-instances", "--instance-ids", g.id)
	h.eventually("the owner learns that the clock was not set", func() error {
		if why := h.stateReason(g.id); !strings.Contains(why, "util-linux-extra") {
			return errors.New(why)
		}
		return nil
	})
}

// BenchmarkResume measures the time from StartInstances until a hibernated Debian guest sends its SSH banner. The floor
// boots the same image in the same domain with bare libvirt, from a file and with a static address. Its slower first
// boot does not count.
func BenchmarkResume(b *testing.B) {
	h := newHost(b)
	disk := debianDisk(b, h.Dir)
	g, _ := launchSleeper(h, disk)
	call, l := h.api(), h.libvirt()
	dom, err := l.DomainLookupByName(g.id)
	if err != nil {
		b.Fatal(err)
	}
	spec, err := l.DomainGetXMLDesc(dom, golibvirt.DomainXMLSecure)
	if err != nil {
		b.Fatal(err)
	}
	h.hibernate(g.id)
	bare := floor{b: b, h: h, l: l}
	bare.prepare(spec)
	bare.useDebian(disk)
	bare.boot()
	var resumes, boots []time.Duration
	for b.Loop() {
		begin := time.Now()
		call("Action=StartInstances&InstanceId.1=" + g.id)
		h.awaitSSH(g.public + ":22")
		resumes = append(resumes, time.Since(begin))
		h.await("running", g.id)
		h.hibernate(g.id)
		boots = append(boots, bare.boot())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(resumes).Seconds(), "resume-s")
	b.ReportMetric(median(boots).Seconds(), "boot-s")
	b.ReportMetric(float64(median(resumes))/float64(median(boots)), "x-boot")
}

// useDebian gives the floor a Debian disk, and a NoCloud seed in place of EC2's metadata.
func (f *floor) useDebian(disk string) {
	f.h.ok("cp", disk, f.disk)
	f.h.ok("ip", "address", "add", "192.168.250.1/30", "dev", "tapfloor")
	f.h.ok("sh", "-ec", `cd "${0%/*}"; echo 'instance-id: floor' >meta-data; echo '#cloud-config' >user-data
		echo '{version: 2, ethernets: {nic: {match: {macaddress: "'$1'"}, addresses: [192.168.250.2/30]}}}' >network-config
		xorriso -as mkisofs -quiet -JR -V cidata -o "$0.seed" meta-data user-data network-config`, f.disk,
		regexp.MustCompile(`<mac address='(.*?)'`).FindStringSubmatch(f.spec)[1])
	f.spec = regexp.MustCompile(`(?s)<sysinfo .*</sysinfo>|<smbios .*?>`).ReplaceAllString(f.spec, "")
	f.spec = strings.Replace(f.spec, "</disk>", "</disk><disk type='file'><driver type='raw'/><source file='"+f.disk+
		".seed'/><target dev='vdb' bus='virtio'/><readonly/></disk>", 1)
}

// boot returns the time until the floor's guest sends its SSH banner, and shuts it down.
func (f *floor) boot() time.Duration {
	begin := time.Now()
	dom, err := f.l.DomainCreateXML(f.spec, 0)
	if err != nil {
		f.b.Fatal(err)
	}
	f.h.awaitSSH("192.168.250.2:22")
	took := time.Since(begin)
	f.h.eventually("the guest shuts down", func() error {
		if err := f.l.DomainShutdownFlags(dom, golibvirt.DomainShutdownAcpiPowerBtn); !golibvirt.IsNotFound(err) {
			return errors.Join(errors.New("it is running"), err)
		}
		return nil
	})
	return took
}

// A TPM keeps its volatile and its stored state when its guest resumes, on the same node and on another.
func TestTPMHibernates(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	l := newLab(t, "pair")
	head := l.front("first")
	tinyKernel(t, l.dir)
	key, group := head.access(l.dir)
	head.ok("eucad", "node", "cordon", "second")
	id := head.ec2("run-instances", "--image-id", importWithTPM(head, l.tiny, l.dir), "--instance-type", "t2.nano",
		"--key-name", "mine", "--security-group-ids", group, "--hibernation-options", "Configured=true",
		"--query", "Instances[0].InstanceId")
	head.await("running", id)
	head.guest(id, key).up()
	g := newTPMGuest(head.guest(id, key))
	checkPCR := g.extendPCR()
	startOn := func(node, not string) {
		head.ok("eucad", "node", "cordon", not)
		head.ok("eucad", "node", "uncordon", node)
		g.guest = head.startAgain(id, key)
		g.check("a start on " + node)
	}
	head.hibernate(id)
	startOn("first", "second")
	head.hibernate(id)
	startOn("second", "first")
	checkPCR("two resumes")
	head.ec2("stop-instances", "--instance-ids", id)
	head.await("stopped", id)
	startOn("first", "second")
}
