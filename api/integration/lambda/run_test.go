package lambda

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const throttled = "TooManyRequestsException"

// addNode adds one that has capacity for so many guests of the standard size.
func (s *site) addNode(name string, guests int) {
	n := sim.Node(name, "test-1a", cloud.Capacity{CPUs: guests, MemoryMiB: 1 << 20, DiskGiB: 1000},
		cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: n})
	s.Must(err)
}

// run creates a function with a handler.
func (s *site) run(name string, h lambdatest.Handler, change ...func(*wire.CreateFunctionInput)) {
	s.t.Helper()
	s.handlers.Set(name, h)
	in := s.newFunction(name)
	in.Timeout = new(int64(900))
	for _, f := range change {
		f(in)
	}
	s.send(in).OK()
}

func (s *site) invoke(name, payload string) *servicetest.Response {
	return s.send(&wire.InvokeInput{FunctionName: &name, Payload: []byte(payload)})
}

func (s *site) invokeLater(name, payload string) {
	s.t.Helper()
	s.send(&wire.InvokeInput{FunctionName: &name, Payload: []byte(payload), InvocationType: new("Event")}).OK()
}

// serviceGuests returns those that are not terminated.
func (s *site) serviceGuests() (all []cloud.Instance) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		all, err = ec2.Instances.All(ctx, rx)
		return err
	}))
	return slices.DeleteFunc(all, func(i cloud.Instance) bool { return i.Service == nil || i.State == cloud.Terminated })
}

func (s *site) wantGuests(n int) {
	s.t.Helper()
	time.Sleep(10 * time.Second)
	if got := s.serviceGuests(); len(got) != n {
		s.t.Fatalf("%d service guests, want %d: %+v", len(got), n, got)
	}
}

func (s *site) changeAccount(change func(context.Context, store.Tx, *cloud.Account) error) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := tx.AccountByName(ctx, "first")
		return errors.Join(err, change(ctx, tx, &a))
	}))
}

func whereItRuns(c lambdatest.Call) ([]byte, error) { return []byte(c.Guest), nil }

func sleeps(d time.Duration) lambdatest.Handler {
	return func(c lambdatest.Call) ([]byte, error) {
		time.Sleep(d)
		return c.Payload, nil
	}
}

func TestInvoke(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		s.attach("AWSLambdaBasicExecutionRole")
		var last lambdatest.Call
		s.run("echo", func(c lambdatest.Call) ([]byte, error) {
			last = c
			c.Print("said " + string(c.Payload))
			return c.Payload, nil
		})
		r := s.send(&wire.InvokeInput{FunctionName: new("echo"), Payload: []byte(`"é"`), LogType: new("Tail")}).OK()
		tail, _ := base64.StdEncoding.DecodeString(r.Header.Get("X-Amz-Log-Result"))
		if r.Body != `"é"` || !strings.Contains(string(tail), "said \"é\"\nEND RequestId: "+last.RequestID) {
			t.Errorf("payload %q, log %q", r.Body, tail)
		}
		if !slices.Equal(last.Code, zipOf("echo")) {
			t.Errorf("the guest has the code %q", last.Code)
		}
		c := last.Process.Credentials
		r.Body = fmt.Sprintf(`"AccessKeyId":%q "SecretAccessKey":%q "SessionToken":%q`, c.AccessKeyID, c.SecretAccessKey,
			c.SessionToken)
		s.Root.Session(r).Query("sts:GetCallerIdentity").OK(":assumed-role/run/echo")
		s.wantGuests(2) // its own, and a spare

		first, rev := last, s.FrontEnd().DB().Rev()
		s.invoke("echo", "2").OK("2")
		if synctest.Wait(); s.FrontEnd().DB().Rev() != rev {
			t.Error("a warm call has written to the store")
		}
		time.Sleep(time.Second)
		if now := s.FrontEnd().DB().Rev(); last.Process != first.Process || now != rev {
			t.Errorf("a warm call had the process %v after %v, and wrote: %t", last.Process, first.Process, now != rev)
		}
		s.Root.JSON("logs:FilterLogEvents", `{"logGroupName": "/aws/lambda/echo"}`).OK("said 2", "REPORT RequestId")
		s.Root.ExpectMetric("2", "Sum", "AWS/Lambda", "Invocations", "FunctionName", "echo")
		if r := s.Root.Query("ec2:DescribeInstances").OK(); strings.Contains(r.Body, "instanceId") {
			t.Errorf("the tenant sees its guests: %s", r.Body)
		}

		s.send(&wire.UpdateFunctionCodeInput{FunctionName: new("echo"), ZipFile: zipOf("newer")}).OK()
		if s.invoke("echo", "3").OK(); !slices.Equal(last.Code, zipOf("newer")) || last.Guest == first.Guest {
			t.Errorf("after an update, the guest %s has the code %q", last.Guest, last.Code)
		}

		s.send(&wire.UpdateFunctionConfigurationInput{FunctionName: new("echo"), LoggingConfig: &wire.LoggingConfig{
			LogGroup: new("json"), LogFormat: new("JSON"), ApplicationLogLevel: new("WARN")}}).OK(`"SystemLogLevel":"INFO"`)
		s.handlers.Set("echo", func(c lambdatest.Call) ([]byte, error) {
			for _, line := range []string{"dropped", `{"level": "info", "dropped": 1}`, `{"level": "WARNING", "kept": 1}`} {
				c.Print(line)
			}
			return []byte(c.Function.Env["AWS_LAMBDA_LOG_LEVEL"]), nil
		})
		s.invoke("echo", "4").OK("WARN")
		time.Sleep(11 * time.Minute)
		r = s.Root.JSON("logs:FilterLogEvents", `{"logGroupName": "json"}`).OK("kept", "platform.start", "billedDurationMs")
		if strings.Contains(r.Body, "dropped") {
			t.Errorf("the log has lines below its level: %s", r.Body)
		}
		s.wantGuests(0)

		s.Root.Query("iam:UpdateAssumeRolePolicy", "RoleName", "run", "PolicyDocument", servicetest.Policy(
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)).OK()
		s.invoke("echo", "4").Fails(denied, "cannot be assumed")
	})
}

// together makes calls at once, and counts their error codes.
func (s *site) together(n int, name string) map[string]int {
	var mu sync.Mutex
	var calls sync.WaitGroup
	codes := map[string]int{}
	for i := range n {
		calls.Go(func() {
			r := s.invoke(name, fmt.Sprint(i))
			if r.Code() == "" && r.Body != fmt.Sprint(i) {
				s.t.Errorf("call %d got %q", i, r.Body)
			}
			mu.Lock()
			defer mu.Unlock()
			codes[r.Code()]++
		})
	}
	calls.Wait()
	return codes
}

func TestBursts(t *testing.T) {
	inSite(t, func(s *site) {
		s.run("quick", sleeps(time.Second))
		s.invoke("quick", "0").Fails(throttled, "capacity")

		s.addNode("n1", 3)
		reservation := s.Other.Query("ec2:CreateCapacityReservation", "InstanceType", "t2.micro", "InstanceCount", "1",
			"InstancePlatform", "Linux/UNIX", "AvailabilityZone", "test-1a").OK().Field("capacityReservationId")
		if codes := s.together(100, "quick"); codes[""] != 100 {
			t.Errorf("100 short calls: %v", codes)
		}
		s.wantGuests(2)
		s.Other.Query("ec2:CancelCapacityReservation", "CapacityReservationId", reservation).OK()

		s.changeAccount(func(ctx context.Context, tx store.Tx, a *cloud.Account) error {
			a.Limits = cloud.Limits{Set: map[string]int64{cloud.QuotaServiceVCPUs: 2}}
			return store.Accounts.Put(ctx, tx, *a)
		})
		s.run("slow", sleeps(5*time.Minute)) // it must evict the idle guests of quick
		if codes := s.together(20, "slow"); codes[""] != 12 || codes[throttled] != 8 {
			t.Errorf("20 long calls in two guests: %v", codes)
		}

		s.send(&wire.PutFunctionConcurrencyInput{FunctionName: new("slow"), ReservedConcurrentExecutions: new(int64(3))}).OK()
		if codes := s.together(5, "slow"); codes[""] != 3 || codes[throttled] != 2 {
			t.Errorf("5 calls with a reservation of 3: %v", codes)
		}
		s.Root.ExpectMetric("10", "Sum", "AWS/Lambda", "Throttles", "FunctionName", "slow")
	})
}

func TestEvents(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		s.Root.Query("iam:PutRolePolicy", "RoleName", "run", "PolicyName", "all", "PolicyDocument",
			servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)).OK()
		queue := func(name string) (arn string, receive func() *servicetest.Response) {
			url := s.Root.JSON("sqs:CreateQueue", `{"QueueName": "`+name+`"}`).OK().Field("QueueUrl")
			return s.Root.JSON("sqs:GetQueueAttributes", `{"QueueUrl": "`+url+`", "AttributeNames": ["QueueArn"]}`).
					Field("QueueArn"), func() *servicetest.Response {
					return s.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "`+url+`", "MessageAttributeNames": ["All"]}`)
				}
		}
		dead, receiveDead := queue("dead")
		results, receiveResult := queue("results")
		var runs atomic.Int64
		s.run("work", func(c lambdatest.Call) ([]byte, error) {
			runs.Add(1)
			time.Sleep(10 * time.Second)
			if string(c.Payload) == `"bad"` {
				return nil, errors.New("it is bad")
			}
			return []byte(`"done"`), nil
		}, func(in *wire.CreateFunctionInput) { in.DeadLetterConfig = &wire.DeadLetterConfig{TargetArn: &dead} })
		s.send(&wire.PutFunctionEventInvokeConfigInput{FunctionName: new("work"),
			DestinationConfig: &wire.DestinationConfig{OnSuccess: &wire.OnSuccess{Destination: &results}}}).OK()

		s.invokeLater("work", `"bad"`)
		time.Sleep(5 * time.Minute)
		receiveDead().OK(`\"bad\"`, "it is bad")
		if got := runs.Swap(0); got != 3 {
			t.Errorf("a failing event ran %d times, want 3", got)
		}

		s.invokeLater("work", `"good"`)
		time.Sleep(5 * time.Second)
		before := s.serviceGuests()
		s.Must(s.Stop())
		s.Must(s.Start(s.t.Context()))
		time.Sleep(time.Minute)
		receiveResult().OK(`\"requestPayload\":\"good\"`, `\"responsePayload\":\"done\"`, `\"condition\":\"Success\"`)
		for _, i := range s.serviceGuests() {
			if slices.ContainsFunc(before, func(o cloud.Instance) bool { return o.ID == i.ID }) {
				t.Errorf("the guest %s has outlived a restart", i.ID)
			}
		}

		// Both of its destinations lead back to it.
		runs.Store(0)
		s.run("again", func(lambdatest.Call) ([]byte, error) { runs.Add(1); return []byte("1"), nil })
		s.run("relay", func(lambdatest.Call) ([]byte, error) { return []byte("1"), nil })
		for from, to := range map[string]string{"again": "relay", "relay": "again"} {
			arn := s.send(&wire.GetFunctionConfigurationInput{FunctionName: &to}).Field("FunctionArn")
			s.send(&wire.PutFunctionEventInvokeConfigInput{FunctionName: &from, DestinationConfig: &wire.DestinationConfig{
				OnSuccess: &wire.OnSuccess{Destination: &arn}, OnFailure: &wire.OnFailure{Destination: &arn}}}).OK()
		}
		s.invokeLater("again", "1")
		time.Sleep(time.Minute)
		if got := runs.Load(); got != 16 {
			t.Errorf("an endless chain ran a function %d times, want 16", got)
		}
		s.Root.ExpectMetric("18", "Sum", "AWS/Lambda", "AsyncEventsReceived", "FunctionName", "again")
	})
}

func TestGuestsFollowTheCloud(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		s.attach("AWSLambdaVPCAccessExecutionRole")
		vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.9.0.0/16").OK().Field("vpcId")
		subnet := s.Root.Query("ec2:CreateSubnet", "VpcId", vpc, "CidrBlock", "10.9.1.0/24").OK().Field("subnetId")
		group := s.Root.Query("ec2:CreateSecurityGroup", "VpcId", vpc, "GroupName", "g", "GroupDescription", "g").
			Field("groupId")
		s.run("inside", func(c lambdatest.Call) ([]byte, error) {
			if _, ok := c.Function.Env["AWS_ENDPOINT_URL"]; !ok {
				return nil, errors.New("in a VPC without AWS's host names, its SDK would call Amazon")
			}
			time.Sleep(20 * time.Second)
			return whereItRuns(c)
		}, func(in *wire.CreateFunctionInput) {
			in.VpcConfig = &wire.VpcConfig{SubnetIds: []string{subnet}, SecurityGroupIds: []string{group}}
		})
		first := s.invoke("inside", "").OK("i-").Body
		r := s.Root.Query("ec2:DescribeNetworkInterfaces").OK("<interfaceType>lambda<", "10.9.1.")
		if strings.Contains(r.Body, first) {
			t.Errorf("the interface shows its guest: %s", r.Body)
		}
		s.Root.Query("ec2:DetachNetworkInterface", "AttachmentId", r.Field("attachmentId")).Fails("OperationNotPermitted")
		s.Root.Query("ec2:TerminateInstances", "InstanceId.1", first).Fails("InvalidInstanceID.NotFound")

		during := func(change func()) *servicetest.Response {
			time.AfterFunc(5*time.Second, change)
			return s.invoke("inside", "")
		}
		s.addNode("n2", 4)
		during(func() {
			s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
				n, _, err := ec2.Nodes.Find(ctx, tx, "n1")
				n.Cordoned = true
				return errors.Join(err, ec2.Nodes.Put(ctx, tx, n), ec2.Drain(ctx, tx, "n1", cloud.DrainLive))
			}))
		}).OK(first)
		s.wantGuests(0)
		s.invoke("inside", "").OK()
		if got := s.serviceGuests(); len(got) != 1 || got[0].Node != "n2" {
			t.Errorf("after a drain, the guests are %+v", got)
		}

		suspend := func(order store.Suspension) {
			s.changeAccount(func(ctx context.Context, tx store.Tx, a *cloud.Account) error {
				return tx.SetSuspension(ctx, a, order)
			})
		}
		during(func() { suspend(store.Suspended) }).Fails("ServiceException")
		s.wantGuests(0)
		suspend(store.Resumed)
		s.invoke("inside", "").OK()

		s.changeAccount(func(ctx context.Context, tx store.Tx, a *cloud.Account) error { return tx.CloseAccount(ctx, a) })
		time.Sleep(2 * time.Minute)
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			all, err := store.Accounts.All(ctx, rx)
			if slices.ContainsFunc(all, func(a cloud.Account) bool { return strings.HasPrefix(a.Name, "first") }) {
				t.Errorf("the tenant or its companion is left: %+v", all)
			}
			return err
		}))
	})
}

func TestSharing(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 16)
		s.run("inner", sleeps(time.Second))
		s.run("outer", func(c lambdatest.Call) ([]byte, error) {
			r := s.invoke("inner", string(c.Payload))
			return []byte(r.Code() + r.Body), nil
		})
		if codes := s.together(100, "outer"); codes[""] != 100 {
			t.Errorf("100 calls that each wait for another function: %v", codes)
		}

		// Neither a function that no node can run nor an update without a change costs another its guest.
		s.run("warm", whereItRuns)
		guest := s.invoke("warm", "").OK().Body
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			n, _, err := ec2.Nodes.Find(ctx, tx, "n1")
			n.DiskGiB = 0
			return errors.Join(err, ec2.Nodes.Put(ctx, tx, n))
		}))
		s.changeAccount(func(ctx context.Context, tx store.Tx, a *cloud.Account) error {
			a.Limits.Unlimited = true
			return store.Accounts.Put(ctx, tx, *a)
		})
		s.run("large", whereItRuns, func(in *wire.CreateFunctionInput) { in.MemorySize = new(int64(4096)) })
		s.invoke("large", "").Fails(throttled, "capacity")
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: new("warm"), ZipFile: zipOf("warm")}).OK()
		s.invoke("warm", "").OK(guest)
	})
}

func TestThrottledEventsAllRun(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 2)
		var runs atomic.Int64
		s.run("one", func(c lambdatest.Call) ([]byte, error) {
			runs.Add(1)
			return sleeps(time.Second)(c)
		})
		s.send(&wire.PutFunctionConcurrencyInput{FunctionName: new("one"), ReservedConcurrentExecutions: new(int64(1))}).OK()
		for range 30 {
			s.invokeLater("one", "1")
		}
		time.Sleep(45 * time.Second) // little more than their own time
		if got := runs.Load(); got != 30 {
			t.Errorf("%d of 30 events have run", got)
		}
	})
}
