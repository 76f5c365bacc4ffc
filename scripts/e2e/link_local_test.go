package e2e

import (
	"testing"

	"eucad/scripts/tier"
)

// Like Windows, this guest sends nothing for 169.254.0.0/16 to its default gateway.
func TestLinkLocalServicesHaveRoutes(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "routes", h.tiny)
	key, group := h.access(h.Dir)
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := h.guest(id, key)
	g.up()
	g.sh(`set -e; ip route add unreachable 169.254.0.0/16
		for host in 172.1 172.2 169.123; do ip route get 169.254.$host | grep via; done
		nslookup -type=a $(imds meta-data/local-hostname) 169.254.169.253 | grep -F ` + g.private)
}
