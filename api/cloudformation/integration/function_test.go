package integration

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/lambda/lambdatest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/scripts/tier"
)

// uploadCode stores a ZIP file in the bucket "templates", and returns its key.
func uploadCode(c *cfntest.Cloud) string {
	var b strings.Builder
	w := zip.NewWriter(&b)
	_, err := w.Create("bootstrap")
	c.Must(errors.Join(err, w.Close()))
	return path.Base(c.Upload(b.String()))
}

// functionTemplate has the function "provider", with more properties.
func functionTemplate(more string) string {
	return `Resources:
  Role:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        {Statement: [{Effect: Allow, Action: sts:AssumeRole, Principal: {Service: lambda.amazonaws.com}}]}
      ManagedPolicyArns: [arn:aws:iam::aws:policy/service-role/AWSLambdaVPCAccessExecutionRole]
  Function:
    Type: AWS::Lambda::Function
    Properties: {FunctionName: provider, Role: !GetAtt Role.Arn, Handler: index.handler, ` + more + "}\n"
}

const inlinePython = "Runtime: python3.14, Code: {ZipFile: pass}"

func thing(name, more string) string {
	return "  " + name + ": {Type: Custom::Thing, Properties: {ServiceToken: !GetAtt Function.Arn, " + more + "}}\n"
}

// A provider is the function of that name.
type provider struct {
	*cfntest.Cloud
	handlers lambdatest.Handlers

	mu       sync.Mutex
	requests []providerRequest
}

type providerRequest struct {
	RequestType, RequestId, PhysicalResourceId, ResponseURL string
	ResourceProperties, OldResourceProperties               map[string]string

	call lambdatest.Call
}

func withProvider(t *testing.T, test func(*provider)) {
	p := new(provider)
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		p.Cloud = c
		test(p)
	}, func(o *sim.Options) { o.Development.Functions = p.handlers.Connect })
}

func (p *provider) handle(handler func(providerRequest) error) {
	p.handlers.Set("provider", func(call lambdatest.Call) ([]byte, error) {
		r := providerRequest{call: call}
		var event struct {
			Records []struct{ Sns struct{ Message string } }
		}
		payload := call.Payload
		if json.Unmarshal(payload, &event) == nil && event.Records != nil {
			payload = []byte(event.Records[0].Sns.Message)
		}
		if err := json.Unmarshal(payload, &r); err != nil {
			return nil, err
		}
		p.mu.Lock()
		p.requests = append(p.requests, r)
		p.mu.Unlock()
		return []byte("null"), handler(r)
	})
}

// succeed answers with a physical ID.
func (p *provider) succeed(r providerRequest, id string) error {
	respond(p.Cloud, r.ResponseURL, `{"Status": "SUCCESS", "PhysicalResourceId": "`+id+`", "Data": {"A.b": "`+id+`"}}`)
	return nil
}

// expect requires the types and physical IDs of the requests since the last time, and returns them.
func (p *provider) expect(want ...string) []providerRequest {
	p.T.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.requests
	p.requests = nil
	var got []string
	for _, r := range all {
		id, _, _ := strings.Cut(r.PhysicalResourceId, "-Thing-") // of a generated one, only the stack's name
		got = append(got, strings.TrimSpace(r.RequestType+" "+id))
	}
	if !slices.Equal(got, want) {
		p.T.Fatalf("requests = %q, want %q", got, want)
	}
	return all
}

func (p *provider) expectFile(r providerRequest, name, want string) {
	p.T.Helper()
	archive, err := zip.NewReader(strings.NewReader(string(r.call.Code)), int64(len(r.call.Code)))
	p.Must(err)
	if got, err := fs.ReadFile(archive, name); string(got) != want || len(archive.File) != 1 {
		p.T.Errorf("%s = %q, %v, among %d files; want only %q", name, got, err, len(archive.File), want)
	}
}

func TestCustomResourceOfFunction(t *testing.T) {
	withProvider(t, func(p *provider) {
		const network = `  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Group: {Type: AWS::EC2::SecurityGroup, Properties: {VpcId: !Ref Vpc, GroupDescription: a}}
Outputs: {Data: {Value: !GetAtt [Thing, A.b]}}`
		template := func(code, size string) string {
			return functionTemplate(code+", VpcConfig: {SubnetIds: [!Ref Subnet], SecurityGroupIds: [!Ref Group]}") +
				thing("Thing", "Size: "+size) + network
		}
		p.handle(func(r providerRequest) error {
			if r.RequestType == "Delete" {
				return p.succeed(r, "another log stream")
			}
			p.succeed(r, "size"+r.ResourceProperties["Size"])
			return errors.New("a failure after the answer")
		})
		s := p.Stack("s").Create(template(inlinePython, "1"))
		first := p.expect("Create")[0]
		p.expectFile(first, "index.py", "pass")
		if strings.Contains(first.ResponseURL, "amazonaws.com") {
			p.T.Errorf("in a VPC without AWS's host names, ResponseURL = %s", first.ResponseURL)
		}
		respond(p.Cloud, first.ResponseURL, `{"Status": "FAILED"}`).Fails("AccessDenied")

		s.Update(template("Runtime: nodejs24.x, Code: {ZipFile: pass}", "2")).ExpectInSync()
		update := p.expect("Update size1", "Delete size1")[0]
		p.expectFile(update, "index.js", "pass")
		if got := s.Outputs()["Data"] + " " + update.OldResourceProperties["Size"]; got != "size2 1" {
			p.T.Errorf("the output and the old size are %s", got)
		}
		p.Root.Query("ec2:DescribeNetworkInterfaces").OK("AWS Lambda VPC ENI")
		s.Delete()
		p.expect("Delete size2")
	})
}

func TestFailuresOfProviders(t *testing.T) {
	withProvider(t, func(p *provider) {
		base := functionTemplate(inlinePython)
		s := p.Stack("s").Create(base)
		// fail lets a creation fail, and a deletion succeed.
		fail := func(properties string, create func(providerRequest) error, reasons ...string) {
			p.T.Helper()
			p.handle(func(r providerRequest) error {
				if r.RequestType == "Create" {
					return create(r)
				}
				return p.succeed(r, r.PhysicalResourceId)
			})
			s.Start("UpdateStack", "Parameters: {Key: {Type: String, NoEcho: true, Default: hunter22}}\n"+base+
				thing("Thing", properties)).OK()
			s.Expect("UPDATE_ROLLBACK_COMPLETE", reasons...)
		}
		s.Limit = 30 * time.Minute // less than the default ServiceTimeout
		fail("Key: !Ref Key", func(r providerRequest) error {
			r.call.Print("the key is " + r.ResourceProperties["Key"] + "\n")
			return errors.New("no such module")
		}, "failed without sending a response: no such module", "the key is ****")
		p.expect("Create", "Delete s")

		fail("ServiceTimeout: 60", func(r providerRequest) error {
			r.call.Print("no route\n")
			return nil
		}, "returned without sending a response", "did not receive a response", "no route")
		p.expect("Create", "Delete s")

		fail("", func(r providerRequest) error { return p.succeed(r, strings.Repeat("a", 2100)) }, "too long")
		p.expect("Create", "Delete s")

		if tier.Full() {
			fail("", func(providerRequest) error {
				time.Sleep(4 * time.Minute) // Lambda gives up on the guest
				return nil
			}, "Repeating the request", "CREATE_FAILED The guest that ran the function has failed")
			p.expect("Create", "Create", "Create", "Delete s")
		}

		// Another resource fails while the function runs. Its answer still says what to delete.
		base += "  Gate: {Type: AWS::CloudFormation::WaitCondition, CreationPolicy: {ResourceSignal: {Timeout: PT20S}}}\n"
		fail("", func(r providerRequest) error {
			time.Sleep(40 * time.Second)
			return p.succeed(r, "slow")
		})
		p.expect("Create", "Delete slow")

		base = functionTemplate(inlinePython + ", ReservedConcurrentExecutions: 0")
		fail("", nil, "which is throttled: Rate Exceeded", "needs capacity")
		p.expect()
	})
}

func TestProviderIsCalledAsTheStack(t *testing.T) {
	withProvider(t, func(p *provider) {
		p.handle(func(r providerRequest) error { return p.succeed(r, "a") })
		base := functionTemplate(inlinePython)
		s := p.Stack("s").Create(base + thing("Thing", "Size: 1"))
		topic := p.Stack("topic").Create(`Resources:
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      Subscription: [{Protocol: lambda, Endpoint: !Sub "arn:aws:lambda:test-1:${AWS::AccountId}:function:provider"}]
  Permission:
    Type: AWS::Lambda::Permission
    Properties: {FunctionName: provider, Action: lambda:InvokeFunction, Principal: sns.amazonaws.com}
  Thing: {Type: Custom::Thing, DependsOn: Permission, Properties: {ServiceToken: !Ref Topic}}`)
		topic.Delete()
		for _, r := range p.expect("Create", "Create", "Delete a") {
			if !strings.HasPrefix(r.ResponseURL, "https://cloudformation.test-1.amazonaws.com/_eucad/") {
				p.T.Errorf("ResponseURL = %s", r.ResponseURL)
			}
		}

		user := p.Root.AddUser("ann",
			servicetest.Policy(`"Effect": "Allow", "Action": "cloudformation:*", "Resource": "*"`))
		p.StackOf(user, "s").Start("UpdateStack", base+thing("Thing", "Size: 2")).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "user/ann is not authorized to perform: lambda:InvokeFunction")
		p.expect()

		p.Root.REST("lambda", http.MethodDelete, "/2015-03-31/functions/provider", "").OK()
		s.Call("DeleteStack").OK()
		s.Expect("DELETE_FAILED", "Function not found").Delete("--RetainResources.member.1=Thing")
	})
}

func TestProviderAfterRestart(t *testing.T) {
	withProvider(t, func(p *provider) {
		p.handle(func(providerRequest) error {
			time.Sleep(time.Minute)
			return nil
		})
		s := p.Stack("s")
		s.Start("CreateStack", functionTemplate(inlinePython)+thing("Thing", "")+"  Queue: {Type: AWS::SQS::Queue, "+
			"DependsOn: Function}").OK()
		restart := func() providerRequest {
			time.Sleep(30 * time.Second)
			awaitResource(s, "Queue", "CREATE_COMPLETE")
			p.Must(p.Stop())
			defer func() { p.Must(p.Start(p.T.Context())) }()
			p.handle(func(providerRequest) error { return nil })
			return p.expect("Create")[0]
		}
		interrupted, returned := restart(), restart()
		if interrupted.RequestId != returned.RequestId {
			p.T.Errorf("RequestId = %s, and then %s", interrupted.RequestId, returned.RequestId)
		}
		time.Sleep(time.Minute)
		p.succeed(interrupted, "late")
		s.Expect("CREATE_COMPLETE")
		p.expect()
	})
}

func TestFunctionsThatDoNotRun(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("s")
		s.Start("CreateStack", functionTemplate("Runtime: provided.al2, Code: {ZipFile: a}")).
			Fails("ValidationError", "Python or Node.js")
		s.Start("CreateStack", functionTemplate(inlinePython)+thing("Thing", "")).OK()
		s.Expect("ROLLBACK_COMPLETE", "--run-functions").Delete()

		version := func(name string) string {
			return "  " + name + ": {Type: AWS::Lambda::Version, Properties: {FunctionName: !Ref Function}}\n"
		}
		get := func(path string) *servicetest.Response {
			return c.Root.REST("lambda", http.MethodGet, "/2015-03-31/functions/provider"+path, "").OK()
		}
		s.Create(functionTemplate(inlinePython) + version("One"))
		before := get("").Body
		s.Start("UpdateStack", functionTemplate(inlinePython)+version("One")+version("Two")).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "A version for this Lambda function exists ( 1 )")

		s.Update(functionTemplate("Runtime: python3.14, Code: {ZipFile: other}, Description: d, MemorySize: 256, "+
			"Timeout: 9, Environment: {Variables: {AB: c}}, TracingConfig: {Mode: Active}, EphemeralStorage: {Size: 600}, "+
			"LoggingConfig: {LogGroup: g}, Architectures: [arm64], ReservedConcurrentExecutions: 1") + version("One") +
			version("Two") + `  Alias:
    Type: AWS::Lambda::Alias
    Properties:
      FunctionName: !Ref Function
      Name: live
      FunctionVersion: !GetAtt One.Version
      RoutingConfig: {AdditionalVersionWeights: [{FunctionVersion: !GetAtt Two.Version, FunctionWeight: 0.25}]}`).
			ExpectInSync()
		get("/aliases/live").OK(`"AdditionalVersionWeights":{"2":0.25}`)

		// Removed properties get their defaults, and the same source gives the same ZIP file.
		s.Update(functionTemplate(inlinePython))
		if want, got := settingsOf(c, before), settingsOf(c, get("").Body); got != want {
			c.T.Errorf("the function is %s, want %s", got, want)
		}
	})
}

// settingsOf returns the output of GetFunction without what changes with each update.
func settingsOf(c *cfntest.Cloud, body string) string {
	var out struct{ Configuration, Concurrency map[string]any }
	c.Must(json.Unmarshal([]byte(body), &out))
	delete(out.Configuration, "LastModified")
	delete(out.Configuration, "RevisionId")
	text, err := json.Marshal(out)
	c.Must(err)
	return string(text)
}
