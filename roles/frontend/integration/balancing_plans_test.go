package integration

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/storetest"
)

func TestRestartsChangeNothing(t *testing.T) {
	runBalancing(t, "a1 a2 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		s.restart(0)
		s.wantHolders(s.nodes()[0].PublicIP, "a1") // in a VPC without instances
		s.addTarget(zoneB, s.openGroup())
		since, rev := s.FrontEnd().DB().Rev(), s.planned("a1").Rev
		s.restart(10 * time.Minute)
		s.Must(s.Host("a1").Kill())
		s.wait(5 * time.Second)
		s.Host("a1").Boot()
		s.wait(2 * time.Minute)
		s.equal("revision", s.planned("a1").Rev, rev)
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			changes, err := rx.Changes(ctx, since, 1000)
			for _, c := range changes {
				if strings.HasPrefix(string(c.Kind), "elb_") {
					s.t.Errorf("changed: %+v", c)
				}
			}
			return err
		}))
	})
}

// importCertificate adds a certificate to ACM, or replaces one. It returns the ARN and the PEM.
func (s *balancingSite) importCertificate(arn *string) (string, string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.Must(err)
	template := &x509.Certificate{DNSNames: []string{"www.example.com"}, NotBefore: time.Now(),
		NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	s.Must(err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	s.Must(err)
	body := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	in, err := json.Marshal(map[string]any{"CertificateArn": arn, "Certificate": body,
		"PrivateKey": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})})
	s.Must(err)
	defer s.wait(0)
	return s.Root.JSON("acm:ImportCertificate", string(in)).OK().Field("CertificateArn"), string(body)
}

func TestChangesAreDelivered(t *testing.T) {
	runBalancing(t, "a1 a2 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		arn, _ := s.importCertificate(nil)
		s.call("elbv2:ModifyListener Protocol=HTTPS Certificates.member.1.CertificateArn=" + arn +
			" ListenerArn=" + s.listener)
		_, body := s.importCertificate(&arn)
		s.contains(s.planned("a1").Certificates[arn].Chain, body)
		s.equal("nodes of another host", len(s.Host("a2").Balancers.Nodes()), 0)

		group := s.call("elbv2:CreateTargetGroup Name=ips TargetType=ip Protocol=HTTP Port=80 VpcId=" + s.vpc).
			Field("TargetGroupArn")
		rule := s.call("elbv2:CreateRule Priority=1 ListenerArn=" + s.listener + " Conditions.member.1.Field=path-pattern " +
			"Conditions.member.1.Values.member.1=/a Actions.member.1.Type=forward Actions.member.1.TargetGroupArn=" + group).
			Field("RuleArn")
		subnet := s.call("ec2:CreateSubnet CidrBlock=172.31.200.0/24 AvailabilityZone=test-1a VpcId=" + s.vpc).
			Field("subnetId")
		s.call("elbv2:RegisterTargets Targets.member.1.Id=172.31.200.9 TargetGroupArn=" + group)
		s.equal("targets", len(s.planned("a1").Groups[0].Targets), 1)
		s.contains(s.explain().Targets[0].Checks[0].Blocks[0].Text, "no network interface has the address")
		s.call("ec2:DeleteSubnet SubnetId=" + subnet)
		s.equal("targets", len(s.planned("a1").Groups[0].Targets), 0)
		s.call("elbv2:DeleteRule RuleArn=" + rule)
		s.equal("rules", len(s.planned("a1").Listeners[0].Rules), 0)
		s.call("elbv2:DeleteListener ListenerArn=" + s.listener)
		s.equal("certificates", len(s.planned("a1").Certificates), 0)
	})
}

func TestUnreadableRowKeepsNodes(t *testing.T) {
	storetest.SQLiteOnly(t, "it edits the database file")
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		ip, rev := s.nodes()[0].PublicIP, s.planned("a1").Rev
		edit := func(table, from, to string) {
			s.Must(s.Stop())
			s.Must(storetest.Connect(s.t, s.StoreFile()).Exec("UPDATE " + table +
				" SET body = replace(body, '" + from + "', '" + to + "')"))
			s.restart(0)
		}
		const sound, damaged = `"AccountID":`, `"AccountID":[],"Was":`
		for _, table := range []string{"elb_listener", "elb_node", "elb_load_balancer", "interface"} {
			edit(table, sound, damaged)
			s.wait(time.Minute)
			s.equal("revision with a damaged "+table, s.planned("a1").Rev, rev)
			s.wantHolders(ip, "a1")
			s.contains(s.troubles(), table)
			edit(table, damaged, sound)
		}
	})
}

func TestSuspendAndDeleteAccount(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		s.admin("POST", "/accounts/first/suspend", new(any))
		s.want(steady)
		s.admin("POST", "/accounts/first/suspend?stop=true", new(any))
		s.equal("listeners", len(s.planned("a1").Listeners), 0)
		s.contains(s.explain().Reason, "suspended")
		s.admin("POST", "/accounts/first/resume", new(any))
		s.equal("listeners", len(s.planned("a1").Listeners), 1)
		s.want(steady)

		ip := s.nodes()[0].PublicIP
		s.admin("DELETE", "/accounts/first?force=true", new(any))
		s.wait(time.Minute)
		s.wantHolders(ip)
		s.equal("nodes", len(s.Host("a1").Balancers.Nodes()), 0)
	})
}
