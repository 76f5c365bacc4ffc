package servicetest

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"eucad/api/ssm/agenttest"
	"eucad/net/fabric"
	"eucad/roles/plan"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// AddAgentRole adds the role and the instance profile "agent", with AWS's policy for the SSM Agent.
func (c *Client) AddAgentRole() {
	c.Query("iam:CreateRole", "RoleName", "agent", "AssumeRolePolicyDocument",
		Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)).OK()
	c.Query("iam:AttachRolePolicy", "RoleName", "agent",
		"PolicyArn", "arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore").OK()
	c.Query("iam:CreateInstanceProfile", "InstanceProfileName", "agent").OK()
	c.Query("iam:AddRoleToInstanceProfile", "InstanceProfileName", "agent", "RoleName", "agent").OK()
}

// A RelayConn is a guest's connection to a port of AWS's host names.
type RelayConn struct {
	net.Conn
	Port uint16
}

// LocalAddr implements net.Conn.
func (c RelayConn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(fabric.APIRelay, c.Port))
}

// Agent returns the SSM Agent of a running instance that has a role. It calls by AWS's host names, without TLS.
func (s *Site) Agent(id string) *agenttest.Agent {
	var i cloud.Instance
	ctx := s.t.Context()
	s.Must(s.Read(ctx, func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, id)
		return err
	}))
	roles, err := s.FrontEnd().Guests.InstanceRoles(ctx, i.Node, plan.HeldRoles{id: {}})
	s.Must(err)
	dial := func(context.Context, string, string) (net.Conn, error) {
		guest, host := net.Pipe()
		go s.FrontEnd().Endpoints.ServeS3(ctx, RelayConn{host, 80}, i.VpcID, i.PrivateIP)
		return guest, nil
	}
	c := roles[id].V2
	return &agenttest.Agent{Instance: id, KeyID: c.KeyID, Secret: c.Secret, Token: c.Token, Region: "test-1",
		Client: &http.Client{Transport: &http.Transport{DialContext: dial, DialTLSContext: dial}}}
}

// ConnectAgent returns the Agent of one of Root's instances once it is connected, and its orders.
func (s *Site) ConnectAgent(id string) (*agenttest.Agent, <-chan agenttest.Order) {
	a := s.Agent(id)
	orders, err := a.Connect(s.t.Context())
	s.Must(err)
	tier.WaitUntil(s.t, "the agent is connected", func() bool {
		return s.Root.JSON("ssm:GetConnectionStatus", `{"Target": "`+id+`"}`).Field("Status") == "connected"
	})
	return a, orders
}
