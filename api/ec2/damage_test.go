package ec2_test

import (
	"database/sql"
	"errors"
	"net/http"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// Whatever row of an account cannot be read, all else that it has is described.
func TestDamagedRows(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.must("Action=CreateKeyPair&KeyType=ed25519&KeyName=k")
		c.addNetworks()
		c.settle()
		signing, err := c.cloud.Key(c.ctx(), c.account["alice"])
		if err != nil {
			t.Fatal(err)
		}
		c.write(func(tx store.Tx) error { // a key to damage: no call succeeds without the one that signs it
			_, _, err := tx.NewAccessKey(c.ctx(), c.account["alice"])
			return err
		})
		db := storetest.Connect(t, c.cloud.StoreFile())
		defer db.Close()
		for _, n := range store.Nouns(ec2.Module) {
			var id, body string
			err := db.Row(`SELECT id, body FROM `+string(n.Kind)+` WHERE account_id = ? AND id <> ?`,
				c.account["alice"], signing.ID).Scan(&id, &body)
			if n.Kind == store.KindAccount || errors.Is(err, sql.ErrNoRows) {
				continue
			}
			write := func(body string) {
				t.Helper()
				if err := db.Exec(`UPDATE `+string(n.Kind)+` SET body = ? WHERE id = ?`, body, id); err != nil {
					t.Fatal(err)
				}
			}
			write(`{"ID": 7}`)
			for _, action := range bareService(nil).Served() {
				if !strings.HasPrefix(action, "Describe") {
					continue
				}
				if code, answer := c.call("alice", "Action="+action); code >= http.StatusInternalServerError {
					t.Errorf("with a damaged %s, %s: %s", n.Kind, action, answer)
				}
			}
			write(body)
		}
	})
}

// addNetworks gives alice two instances, and one at least of each thing that networks consist of, in
// use by others.
func (c *site) addNetworks() {
	c.t.Helper()
	for _, form := range []string{
		"RunInstances&ImageId=ami-#1&MinCount=2&MaxCount=2&InstanceType=t2.nano",
		"AllocateAddress",
		"CreateVpc&CidrBlock=10.0.0.0/16&AmazonProvidedIpv6CidrBlock=true",
		"CreateVpc&CidrBlock=10.1.0.0/16",
		"CreateVpcPeeringConnection&VpcId=vpc-#2&PeerVpcId=vpc-#3",
		"AcceptVpcPeeringConnection&VpcPeeringConnectionId=pcx-#1",
		"CreateSubnet&VpcId=vpc-#2&CidrBlock=10.0.0.0/24",
		"CreateInternetGateway",
		"AttachInternetGateway&VpcId=vpc-#2&InternetGatewayId=igw-#1",
		"CreateEgressOnlyInternetGateway&VpcId=vpc-#2",
		"CreateNatGateway&SubnetId=subnet-#2&AllocationId=eipalloc-#1" +
			"&PrivateIpAddress=10.0.0.9", // else it may have one that a test asks for
		"CreateManagedPrefixList&PrefixListName=l&AddressFamily=IPv4&MaxEntries=1&Entry.1.Cidr=10.9.0.0/16",
		"CreateRouteTable&VpcId=vpc-#2",
		"CreateRoute&RouteTableId=rtb-#1&DestinationCidrBlock=0.0.0.0/0&NatGatewayId=nat-#1",
		"CreateRoute&RouteTableId=rtb-#1&DestinationCidrBlock=10.1.0.0/16&VpcPeeringConnectionId=pcx-#1",
		"CreateRoute&RouteTableId=rtb-#1&DestinationPrefixListId=pl-#1&GatewayId=igw-#1",
		"CreateRoute&RouteTableId=rtb-#1&DestinationIpv6CidrBlock=::/0&EgressOnlyInternetGatewayId=eigw-#1",
		"CreateVpcEndpoint&VpcId=vpc-#2&ServiceName=com.amazonaws.test-1.s3&RouteTableId.1=rtb-#1",
		"AssociateRouteTable&RouteTableId=rtb-#1&SubnetId=subnet-#2",
		"CreateNetworkAcl&VpcId=vpc-#2",
		"CreateDhcpOptions&DhcpConfiguration.1.Key=domain-name&DhcpConfiguration.1.Value.1=a.example",
		"CreateLaunchTemplate&LaunchTemplateName=web&LaunchTemplateData.ImageId=ami-#1",
		"CreatePlacementGroup&GroupName=p&Strategy=cluster",
	} {
		c.must("Action=" + form)
	}
}
