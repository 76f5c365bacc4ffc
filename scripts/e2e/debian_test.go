package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// A real Debian with systemd and stock cloud-init takes eucad for EC2.
func TestDebian(t *testing.T) {
	tier.Require(t, tier.Install)
	h, image := newDebianHost(t)
	key, group := h.access(h.Dir)
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t3.small", "--key-name", "mine",
		"--security-group-ids", group,
		"--metadata-options", "HttpTokens=required", "--block-device-mappings", "DeviceName=/dev/sda1,Ebs={VolumeSize=8}",
		"--user-data", "#cloud-config\nwrite_files:\n- path: /root/made\n  content: by cloud-init\nruncmd:\n- "+
			"[sh, -c, 'echo ran >/root/ran']\n",
		"--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := h.guest(id, key)
	sh := func(command string) (string, error) {
		return g.from.try("ssh", "-i", key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
			"-o", "LogLevel=ERROR", "-o", "ConnectTimeout=20", "debian@"+g.public, command)
	}
	for end := time.Now().Add(10 * time.Minute); ; time.Sleep(time.Second) {
		out, err := sh("cloud-init status --wait | tail -n 1")
		if err == nil {
			if out != "status: done" {
				t.Errorf("cloud-init ended with %q", out)
			}
			break
		}
		if time.Now().After(end) {
			t.Fatalf("cloud-init is not done: %v %s\n%s", err, out,
				h.ec2("get-console-output", "--instance-id", id, "--query", "Output"))
		}
	}
	for command, want := range map[string]string{
		"cloud-id":                                          "aws",
		"cloud-init query instance_id":                      id,
		"cloud-init query region":                           "eucad-1",
		"hostname":                                          "ip-" + strings.ReplaceAll(g.private, ".", "-"),
		"sudo cat /root/made /root/ran":                     "by cloud-initran",
		"cat /sys/class/dmi/id/sys_vendor":                  "Amazon EC2",
		"sudo cut -c1-3 /sys/class/dmi/id/product_uuid":     "ec2",
		"test $(df --output=size -B1G / | tail -n 1) -ge 7": "",
		"systemctl --failed --quiet":                        "",
	} {
		if got, err := sh(command); err != nil || got != want {
			t.Errorf("%s: %v %q, want %q", command, err, got, want)
		}
	}
	if out, err := sh("getent hosts " + "ip-" + strings.ReplaceAll(g.private, ".", "-") +
		".eucad-1.compute.internal"); err != nil || !strings.Contains(out, g.private) {
		t.Errorf("its own name by DNS: %v %q", err, out)
	}
	tryScalingUserData(t, h, sh)
	h.ec2("stop-instances", "--instance-ids", id)
	h.eventually("it obeys the power button", func() error {
		if got := h.ec2("describe-instances", "--instance-ids", id, "--query",
			"Reservations[0].Instances[0].State.Name"); got != "stopped" {
			return errors.New(got)
		}
		return nil
	})
	h.terminate(id)
	h.clean()
}

// tryScalingUserData runs the example's script, which TestAutoScalingExample has to replace for its tiny guests.
func tryScalingUserData(t *testing.T, h *host, sh func(string) (string, error)) {
	example, err := os.ReadFile("../../docs/examples/auto-scaling/main.tf")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(example), "<<-END")
	script, _, _ = strings.Cut(strings.NewReplacer("\n    ", "\n", "${var.release}", "7").Replace(script), "  END")
	if out, err := sh("sudo sh -e <<'END'" + script + "END"); err != nil {
		t.Fatalf("the user data failed: %v\n%s", err, out)
	}
	h.eventually("the web server answers", func() error {
		_, err := sh(`python3 -c 'import urllib.request as r; print(r.urlopen("http://127.0.0.1").read())' |
			grep "Release 7 on ip-"`)
		return err
	})
}

// The launch form's password lets a user log in to a stock Debian, also beside user data of their own.
func TestDebianInBrowser(t *testing.T) {
	tier.Require(t, tier.Install)
	const password = "it's a $ecret"
	h, _ := newDebianHost(t, "--console", "127.0.0.1:8780")
	h.ec2("enable-serial-console-access")
	b := openLink(t, &h.machine, h.ok(h.eucad, "console", "--dir", h.dir))
	b.Follow("Launch instance")
	b.Fill("Serial console password", password)
	b.Fill("User data", "#cloud-config\nwrite_files:\n- path: /root/made\n  content: grün\n")
	b.Follow("Launch")
	b.Follow("Continue")
	id := path.Base(b.Path())
	h.tells("finished at", "instance", "console", "--dir", h.dir, id) // cloud-init

	b.Follow("Serial console")
	b.Await("#stream-status", "Connected")
	b.Type("root\r")
	b.Await(terminalText, "Password:")
	b.Type(password + "\r")
	b.Await(terminalText, "root@")
	shell(b, "test $(wc -c </root/made) = 5")
}

// newDebianHost returns a host that has a Debian image with cloud-init.
func newDebianHost(t *testing.T, flags ...string) (h *host, image string) {
	h = newHost(t, flags...)
	return h, h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "debian-12", debianDisk(t, h.Dir))
}

// workloadsDisk is debianDisk with the generic kernel and the programs that the workloads tier runs in guests.
// All of that tier's tests share it, because a build takes minutes.
func workloadsDisk(t testing.TB, dir string) string {
	return debianDisk(t, dir, "--generic-kernel", "--include",
		"awscli,python3-boto3,containerd,containernetworking-plugins,iptables,conntrack,tpm2-tools,zstd")
}

// debianDisk writes the qcow2 file of scripts/image/debian to dir, and returns its path.
func debianDisk(t testing.TB, dir string, flags ...string) string {
	t.Helper()
	if _, err := exec.LookPath("mmdebstrap"); err != nil {
		tier.Missing(t, "mmdebstrap is not installed")
	}
	disk := filepath.Join(dir, "debian.qcow2")
	args := append([]string{"--build", "../../build/image", disk}, flags...)
	if out, err := exec.Command("../image/debian", args...).CombinedOutput(); err != nil {
		t.Fatalf("build the Debian guest: %v\n%s", err, out)
	}
	return disk
}
