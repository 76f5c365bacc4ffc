package access

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/imds"
	"eucad/api/service/servicetest"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	trustsEC2       = `"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`
	credentialsPath = "iam/security-credentials/"
)

// A guest is an instance with the profile and role "app", in a cloud of two nodes. It needs a synctest bubble.
type guest struct {
	*servicetest.Site
	t       *testing.T
	id, dir string
	ahead   atomic.Int64 // how far the wall clock has been set forward
	cloud.Instance
}

func (g *guest) now() time.Time { return time.Now().Add(time.Duration(g.ahead.Load())) }

func newGuest(t *testing.T) *guest {
	g := &guest{t: t, dir: t.TempDir()}
	g.Site = servicetest.New(t, func(o *sim.Options) { o.Clock = clock.WithWall(nil, g.now) })
	for _, name := range []string{"n1", "n2"} {
		_, err := g.AddHosts(t.Context(), sim.HostOptions{Keep: filepath.Join(g.dir, name), Node: sim.Node(name, "test-1a",
			cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 100}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
		g.Must(err)
	}
	image, _, err := g.AddImage(t.Context(), g.Root.Account, "image", 1)
	g.Must(err)
	g.addProfile("app", allowDescribe+`, "Condition": {"NumericEquals": {"ec2:RoleDelivery": "2.0"},
		"ArnLike": {"ec2:SourceInstanceARN": "arn:aws:ec2:test-1:*:instance/i-*"}}`)
	g.id = g.Root.Query("ec2:RunInstances", "ImageId", image.ID, "MinCount", "1", "MaxCount", "1", "InstanceType",
		"t2.nano", "IamInstanceProfile.Name", "app", "MetadataOptions.HttpTokens", "optional").OK().Field("instanceId")
	g.wait(5 * time.Second)
	return g
}

func (g *guest) addProfile(name, permissions string) {
	addRole(g.Root, name, trustsEC2, permissions)
	g.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", name).OK()
	g.Root.Query("iam:AddRoleToInstanceProfile", "InstanceProfileName", name, "RoleName", name).OK()
}

func (g *guest) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
	g.Must(g.Read(g.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		g.Instance, _, err = ec2.Instances.Find(ctx, rx, g.id)
		return err
	}))
}

// get asks the metadata service of the instance's node, by version 2 of the protocol or by version 1.
func (g *guest) get(path string, withToken bool) string {
	handler := imds.Handler(func(context.Context, netip.Addr) (cloud.Metadata, bool) {
		return g.Host(g.Node).Agent().Metadata(g.VpcID, g.PrivateIP)
	}, imds.Options{TokenKey: make([]byte, 32)})
	ask := func(method, path, header, value string) string {
		r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
		r.Header.Set(header, value)
		handler.ServeHTTP(w, r)
		return w.Body.String()
	}
	if !withToken {
		return ask(http.MethodGet, "/latest/meta-data/"+path, "Accept", "*/*")
	}
	token := ask(http.MethodPut, "/latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds", "60")
	return ask(http.MethodGet, "/latest/meta-data/"+path, "X-aws-ec2-metadata-token", token)
}

func (g *guest) expect(path, text string) {
	g.t.Helper()
	if got := g.get(path, true); !strings.Contains(got, text) {
		g.t.Errorf("%s = %s, want %s", path, got, text)
	}
}

// client finds credentials as an SDK does.
func (g *guest) client(withToken bool) *servicetest.Client {
	g.t.Helper()
	var c struct {
		AccessKeyId, SecretAccessKey, Token string
		Expiration                          time.Time
	}
	g.Must(json.Unmarshal([]byte(g.get(credentialsPath+g.get(credentialsPath, withToken), withToken)), &c))
	if left := c.Expiration.Sub(g.now()); left < 4*time.Hour || left > 6*time.Hour {
		g.t.Errorf("the credentials expire in %s", left)
	}
	return &servicetest.Client{Site: g.Site, KeyID: c.AccessKeyId, Secret: c.SecretAccessKey, Token: c.Token}
}

func TestInstanceCredentials(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGuest(t)
		g.Must(g.Stop()) // the guest first asks during an outage
		g.wait(2 * time.Minute)
		g.expect("", "\niam/\n")
		g.expect("iam/info", `"InstanceProfileArn" : "arn:aws:iam::`+g.Root.Account+`:instance-profile/app"`)
		first := g.client(true)
		g.Must(g.Start(t.Context()))
		first.Query("sts:GetCallerIdentity").OK(":assumed-role/app/" + g.id + "<")
		first.Query("ec2:DescribeVpcs").OK()
		g.client(false).Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation")

		kept, err := os.ReadFile(filepath.Join(g.dir, g.Node))
		if g.Must(err); !strings.Contains(string(kept), g.id) || strings.Contains(string(kept), first.KeyID) {
			t.Errorf("the saved plan should have the instance but not its credentials: %s", kept)
		}
		other := map[string]string{"n1": "n2", "n2": "n1"}[g.Node]
		if roles, err := g.FrontEnd().Guests.InstanceRoles(t.Context(), other, plan.HeldRoles{g.id: {}}); len(roles) > 0 ||
			err != nil {
			t.Errorf("another node gets %d credentials, %v", len(roles), err)
		}

		if g.wait(2 * time.Minute); g.client(true).KeyID != first.KeyID {
			t.Error("the credentials were replaced within minutes")
		}
		g.ahead.Store(int64(time.Hour))
		if g.wait(time.Minute); g.client(true).KeyID == first.KeyID {
			t.Error("the credentials were not replaced after an hour")
		}
		first.Query("ec2:DescribeVpcs").OK()

		g.Must(g.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			n, _, _ := ec2.Nodes.Find(ctx, tx, g.Node)
			n.Cordoned, n.Drain = true, cloud.DrainAll
			return ec2.Nodes.Put(ctx, tx, n)
		}))
		boot := g.Boot
		if g.wait(time.Minute); g.Node != other || g.Boot != boot {
			t.Fatalf("the instance is on %s in boot %d, want a live migration to %s", g.Node, g.Boot, other)
		}
		g.client(true).Query("ec2:DescribeVpcs").OK()
	})
}

func TestInstanceFollowsProfile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGuest(t)
		g.addProfile("next", stsAllowAll)
		g.Root.Query("ec2:ReplaceIamInstanceProfileAssociation", "AssociationId", g.Profile.ID,
			"IamInstanceProfile.Name", "next").OK()
		g.wait(time.Second)
		g.client(true).Query("sts:GetCallerIdentity").OK(":assumed-role/next/")

		g.Root.Query("iam:UpdateAssumeRolePolicy", "RoleName", "next", "PolicyDocument",
			servicetest.Policy(trusts(g.Root.Account))).OK()
		g.wait(time.Minute)
		g.expect(credentialsPath+"next", "AssumeRoleUnauthorizedAccess")

		g.Root.Query("iam:RemoveRoleFromInstanceProfile", "InstanceProfileName", "next", "RoleName", "next").OK()
		g.wait(time.Minute)
		g.expect(credentialsPath, "404")
		g.Root.Query("iam:AddRoleToInstanceProfile", "InstanceProfileName", "next", "RoleName", "app").OK()
		g.wait(time.Minute)
		g.client(true).Query("sts:GetCallerIdentity").OK(":assumed-role/app/")

		g.Root.Query("ec2:DisassociateIamInstanceProfile", "AssociationId", g.Profile.ID).OK()
		g.wait(time.Second)
		g.expect("iam/", "404")
	})
}
