package e2e

import (
	"strings"

	"eucad/scripts/manual/doctest"
)

// verifyIdentity checks the guest's identity document with the published certificate.
func (g unchangedGuest) verifyIdentity() {
	g.prints(`"`+g.id+`",`, `cd /tmp
		token=$(curl -sf -XPUT -H X-aws-ec2-metadata-token-ttl-seconds:600 169.254.169.254/latest/api/token)
		signed=$(curl -sf -H "X-aws-ec2-metadata-token:$token" 169.254.169.254/latest/dynamic/instance-identity/rsa2048)
		curl -sSfo cloud.pem https://ec2.eucad-1.amazonaws.com/_eucad/instance-identity.pem
		echo "$signed" | base64 -d | openssl smime -verify -inform DER -certfile cloud.pem -noverify >document 2>log
		awk '/instanceId/ {print $3}' document`)
}

// connectWithPushedKey follows the manual, and logs in with a key that the guest did not know.
func (g unchangedGuest) connectWithPushedKey(h *host) {
	script := doctest.Script(h.t, "../../docs/use/aws-names.md", "Log in with Instance Connect")
	g.prints("", strings.ReplaceAll(script, "END", "EOF")) // sudo's here-document ends at END
	g.key = h.Dir + "/pushed"
	h.ok("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", g.key)
	if out, _ := g.sudo("true"); !strings.Contains(out, "Permission denied") {
		h.t.Errorf("login before the push: %q, want a refusal", out)
	}
	if out, err := h.aws("ec2-instance-connect", "send-ssh-public-key", "--instance-id", g.id,
		"--instance-os-user", "debian", "--ssh-public-key", "file://"+g.key+".pub"); err != nil {
		h.t.Fatalf("send-ssh-public-key: %v\n%s", err, out)
	}
	g.prints("debian", "echo $SUDO_USER")
}
