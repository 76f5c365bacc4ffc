package integration

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
	"eucad/net/fabric"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const guestStack = `
Parameters: {ImageId: {Type: String}}
Resources:
  Server:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT1H}}
    Metadata: {Greeting: !Sub "hello from ${AWS::StackName}"}
    Properties: {ImageId: !Ref ImageId, InstanceType: t2.nano}
`

// The queries of aws-cfn-bootstrap 1.4, without the stack's name.
const (
	cfnInit   = "/?Action=DescribeStackResource&Version=2010-05-15&LogicalResourceId=Server&ContentType=JSON&StackName="
	cfnSignal = "/?Status=SUCCESS&ContentType=JSON&Version=2010-05-15&UniqueId=i-1&Action=SignalResource" +
		"&LogicalResourceId=Server&StackName="
)

// A stackGuest sends requests as cfn-init does in an instance.
type stackGuest struct {
	*cfntest.Cloud
	id, authorization string
}

// launchStack returns a stack that waits for the signal of its instance.
func launchStack(c *cfntest.Cloud, name string) (*cfntest.Stack, stackGuest) {
	s := c.Stack(name)
	s.Start("CreateStack", guestStack, "ImageId="+c.Image).OK()
	time.Sleep(time.Minute)
	return s, guestIn(c, s.PhysicalID("Server"))
}

func guestIn(c *cfntest.Cloud, id string) stackGuest {
	var i cloud.Instance
	c.Must(c.Read(c.T.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, id)
		return err
	}))
	signed, err := c.FrontEnd().Guests.SignIdentity(c.T.Context(), i.Node, id)
	c.Must(err)
	encode := base64.StdEncoding.EncodeToString
	return stackGuest{c, id, "CFN_V1 " + encode(signed.Document) + ":" + encode(signed.Signature)}
}

func (g stackGuest) get(target string, headers ...string) *servicetest.Response {
	return (&servicetest.Client{Site: g.Site}).REST("", http.MethodGet, target, "",
		append(headers, "Authorization", g.authorization, "Accept", "application/json")...)
}

func (g stackGuest) admin(method, path string) string {
	w := httptest.NewRecorder()
	g.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequestWithContext(g.T.Context(), method, path, strings.NewReader("{}")))
	if w.Code != http.StatusOK {
		g.T.Fatalf("%s %s = %d %s", method, path, w.Code, w.Body)
	}
	return w.Body.String()
}

func TestStackGuest(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s, g := launchStack(c, "web")
		other, neighbour := launchStack(c, "other")
		g.get(cfnInit+"web").OK(`{"DescribeStackResourceResponse":{"DescribeStackResourceResult":{"StackResourceDetail":{`,
			`"LastUpdatedTimestamp":9`, `"ResourceStatus":"CREATE_IN_PROGRESS"`, "hello from web")
		g.get(cfnInit + s.ID).OK()
		g.get(strings.Replace(cfnInit, "Server", "Typo", 1)+"web").Fails("ValidationError", `{"Error":{`, `"Type":"Sender"`)
		c.Root.Query("cloudformation:DescribeStacks", "ContentType", "JSON").OK(`{"DescribeStacksResponse":`)

		for _, target := range []string{cfnInit + "other", cfnInit + other.ID, cfnSignal + "other",
			"/?Action=GetTemplate&StackName=web", "/?Action=DeleteStack&StackName=web", "/?Action=ListStacks",
			"/?Action=GetCallerIdentity&Version=2011-06-15", "/?Action=DescribeVpcs&Version=2016-11-15"} {
			g.get(target).Fails("AccessDenied", "assumed-role/aws:ec2-instance/"+g.id)
		}
		g.get("/", "X-Amz-Target", "TrentService.ListKeys").Fails("AccessDenied")
		document, _, _ := strings.Cut(neighbour.authorization, ":")
		_, signature, _ := strings.Cut(g.authorization, ":")
		stackGuest{c, g.id, document + ":" + signature}.get(cfnInit+"other").Fails("AccessDenied", "not signed by this cloud")

		g.admin(http.MethodPost, "/accounts/first/suspend")
		g.get(cfnSignal + "web").Fails("Blocked")
		g.admin(http.MethodPost, "/accounts/first/resume")

		g.get(cfnSignal + "web").OK()
		s.Expect("CREATE_COMPLETE")
		if got := other.Status(); got != "CREATE_IN_PROGRESS" {
			c.T.Errorf("the other stack is %s", got)
		}
		if got := g.admin(http.MethodGet, "/audit?last=1&action=SignalResource"); !strings.Contains(got,
			":assumed-role/aws:ec2-instance/"+g.id) {
			c.T.Errorf("the audit trail has %s", got)
		}

		for _, action := range []string{"ec2:StopInstances", "ec2:StartInstances"} {
			c.Root.Query(action, "InstanceId.1", g.id).OK()
			time.Sleep(time.Minute)
			g.get(cfnInit+"web").Fails("AccessDenied", "is not running, or has a newer identity document")
		}
		guestIn(c, g.id).get(cfnInit + "web").OK()

		launched := c.Root.Query("ec2:RunInstances", "ImageId", c.Image, "MinCount", "1", "MaxCount", "1").OK()
		alone := launched.Field("instanceId")
		c.Root.Query("ec2:CreateTags", "ResourceId.1", alone, "Tag.1.Key", "aws:cloudformation:stack-id", "Tag.1.Value",
			s.ID).Fails("InvalidParameterValue")
		time.Sleep(time.Minute)
		guestIn(c, alone).get(cfnInit+"web").Fails("AccessDenied", "does not belong to a stack")
	})
}

const waitingStack = `Resources:
  Handle: {Type: AWS::CloudFormation::WaitConditionHandle}
  Wait: {Type: AWS::CloudFormation::WaitCondition, Properties: {Handle: !Ref Handle, Count: 2, Timeout: 60}}`

// Unchanged user data calls AWS's host name, which leads to the relay or to an interface endpoint.
func TestStackGuestAtAWSName(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s, g := launchStack(c, "web")
		subnets := c.Root.Query("ec2:DescribeSubnets")
		vpc := subnets.Field("vpcId")
		_, roots := guestCA(c.T, c.Site)
		through := func(to netip.Addr) http.Handler {
			transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots},
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					ours, theirs := net.Pipe()
					go c.FrontEnd().Endpoints.ServeS3(c.T.Context(), secureConn{theirs, to}, vpc,
						netip.MustParseAddr("172.31.0.9"))
					return ours, nil
				}}
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				r.URL.Scheme, r.URL.Host, r.RequestURI = "https", "cloudformation.test-1.amazonaws.com", ""
				r.Host = r.URL.Host
				res, err := transport.RoundTrip(r)
				c.Must(err)
				defer res.Body.Close()
				maps.Copy(w.Header(), res.Header)
				w.WriteHeader(res.StatusCode)
				io.Copy(w, res.Body)
			})
		}
		id := c.Root.Query("ec2:CreateVpcEndpoint", "VpcId", vpc, "VpcEndpointType", "Interface", "SubnetId.1",
			subnets.Field("subnetId"), "ServiceName", "com.amazonaws.test-1.cloudformation", "PolicyDocument",
			servicetest.Policy(`"Effect": "Allow", "Principal": "*", "Action": "cloudformation:Describe*", "Resource": "*"`),
		).OK().Field("vpcEndpointId")
		waiting := c.Stack("waiting")
		waiting.Start("CreateStack", waitingStack).OK()
		time.Sleep(time.Second)
		_, path, _ := strings.Cut(waiting.PhysicalID("Handle"), "/_eucad/")
		// answer sends an unsigned PUT to a response URL's path, as the CDK's handlers do.
		answer := func(id string) {
			(&servicetest.Client{Site: c.Site}).REST("", http.MethodPut, "/_eucad/"+path,
				`{"Status": "SUCCESS", "UniqueId": "`+id+`"}`, "Content-Type", "").OK()
		}
		c.Handler = through(netip.MustParseAddr(c.Root.Query("ec2:DescribeNetworkInterfaces", "Filter.1.Name", "description",
			"Filter.1.Value.1", "*"+id).Field("privateIpAddress")))
		g.get(cfnInit + "web").OK("hello from web")
		g.get(cfnSignal+"web").Fails("AccessDenied", "VPC endpoint policy")
		answer("endpoint")

		c.Handler = through(fabric.APIRelay)
		g.get(cfnSignal + "web").OK()
		answer("relay")
		c.Handler = nil
		s.Expect("CREATE_COMPLETE")
		waiting.Expect("CREATE_COMPLETE")
	}, func(o *sim.Options) { o.Config.AWSNames = "regional" })
}

// A secureConn is an instance's connection to port 443.
type secureConn struct {
	net.Conn
	to netip.Addr
}

func (c secureConn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.to, 443))
}
