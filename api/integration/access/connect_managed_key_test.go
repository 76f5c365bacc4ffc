package access

import (
	"context"
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/api/imds"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const sendSSHKey = "ec2-instance-connect:SendSSHPublicKey"

func (s *connectSite) send(c *servicetest.Client, instance, user, zone string) *servicetest.Response {
	body, _ := json.Marshal(map[string]string{"InstanceId": instance, "InstanceOSUser": user, "AvailabilityZone": zone,
		"SSHPublicKey": string(ssh.MarshalAuthorizedKey(s.key.PublicKey()))})
	return c.JSON(sendSSHKey, string(body))
}

// managed returns an entry of an instance's folder managed-ssh-keys, or "".
func (s *connectSite) managed(instance, path string) string {
	var i cloud.Instance
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, instance)
		return err
	}))
	w := httptest.NewRecorder()
	imds.Handler(func(context.Context, netip.Addr) (cloud.Metadata, bool) {
		m, ok := s.Host(i.Node).Agent().Metadata(i.VpcID, i.PrivateIP)
		m.Options.Tokens = "optional"
		return m, ok
	}, imds.Options{TokenKey: make([]byte, 32)}).ServeHTTP(w,
		httptest.NewRequest("GET", "/latest/meta-data/managed-ssh-keys/"+path, nil))
	if w.Code != 200 {
		return ""
	}
	return w.Body.String()
}

func TestSendSSHPublicKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &connectSite{Site: servicetest.New(t), t: t, key: newKey(t)}
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
			cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 100}, config.Default().Overcommit)})
		s.Must(err)
		ids := s.launch(s.Root, 2)
		expect := func(instance, user string, want int) {
			t.Helper()
			got := s.managed(instance, "active-keys/"+user+"/")
			if strings.Count(got, string(ssh.MarshalAuthorizedKey(s.key.PublicKey()))) != want {
				t.Errorf("the keys of %s are %q, want ours %d times", user, got, want)
			}
		}
		ann := s.Root.AddUser("ann", servicetest.Policy(`"Effect": "Allow", "Action": "`+sendSSHKey+`",
			"Resource": "arn:aws:ec2:*:*:instance/`+ids[0]+`", "Condition": {"StringEquals": {"ec2:osuser": "debian"}}`))
		s.send(ann, ids[0], "root", "test-1a").Fails("AccessDeniedException")
		s.send(ann, ids[1], "debian", "test-1a").Fails("AccessDeniedException")
		s.send(s.Other, ids[0], "debian", "test-1a").Fails("EC2InstanceNotFoundException")
		s.send(s.Root, ids[0], "debian", "test-1b").Fails("InvalidArgsException")
		s.send(s.Root, ids[0], "a/b", "test-1a").Fails("InvalidArgsException")
		expect(ids[0], "debian", 0)
		for range 2 {
			s.send(ann, ids[0], "debian", "test-1a").OK(`"Success":true`)
			time.Sleep(59 * time.Second)
			expect(ids[0], "debian", 1)
		}
		expect(ids[0], "root", 0)
		expect(ids[1], "debian", 0)
		time.Sleep(time.Second)
		expect(ids[0], "debian", 0)

		s.Root.Query("ec2:StopInstances", "InstanceId.1", ids[1]).OK()
		s.send(s.Root, ids[1], "debian", "test-1a").Fails("EC2InstanceStateInvalidException")
		s.Host("node").CutFrontEnd(true)
		s.send(s.Root, ids[0], "debian", "test-1a").Fails("EC2InstanceUnavailableException")
	})
}

// AWS's guest scripts have no Debian package. They make these three checks with OpenSSL.
func TestOpenSSLAcceptsManagedKey(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		tier.Missing(t, "openssl is not installed")
	}
	s, dir := newConnectSite(t), t.TempDir()
	id := s.launch(s.Root, 1)[0]
	s.send(s.Root, id, "debian", "test-1a").OK()
	signer, ca := pem.Decode([]byte(s.managed(id, "signer-cert/")))
	record := strings.TrimSpace(s.managed(id, "active-keys/debian/"))
	end := strings.LastIndex(record, "\n") + 1
	signature, _ := base64.StdEncoding.DecodeString(record[end:])
	status, _ := base64.StdEncoding.DecodeString(s.managed(id, fmt.Sprintf("signer-ocsp/%X", sha1.Sum(signer.Bytes))))
	for name, content := range map[string][]byte{"signer": pem.EncodeToMemory(signer), "ca": ca,
		"record": []byte(record[:end]), "signature": signature, "status": status} {
		s.Must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	cmd := exec.Command("sh", "-exc", `openssl verify -x509_strict -CAfile ca signer
		openssl ocsp -respin status -no_nonce -VAfile ca -issuer ca -cert signer
		openssl x509 -in signer -noout -pubkey >key
		openssl sha256 -verify key -signature signature -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:32 record`)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "signer: good") {
		t.Errorf("%v\n%s", err, out)
	}
}
