package devserver

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"eucad/api/sigv4"
	"eucad/store/cloud"
)

func TestKeysAndRegion(t *testing.T) {
	t.Parallel()
	with(t, options(), func(c client) {
		c.match(do(c.request("GET", "_eucad/health", "")), `^200 ok\n$`)
		c.match(do(c.request("GET", "_eucad/SimpleNotificationService.pem", "")), `^200 -----BEGIN CERTIFICATE`)
		c.match(c.ec2("DescribeAvailabilityZones"), `us-east-1a.*us-east-1b.*us-east-1c`)
		wrong, abroad, session := c, c, c
		wrong.keys.Secret, abroad.Region = "other", "eu-west-1"
		c.match(wrong.ec2("DescribeVpcs"), `AuthFailure`)
		wrong.keys = cloud.Credentials{KeyID: rootKeyID, Secret: Key}
		c.match(wrong.ec2("DescribeVpcs"), `AuthFailure`)
		c.match(abroad.ec2("DescribeVpcs"), `AuthFailure.*eucad sim --region eu-west-1`)
		c.match(abroad.signed("sts", "POST", "", "Version=2011-06-15&Action=GetCallerIdentity"), `123456789012:root`)

		out := c.signed("sts", "POST", "", "Version=2011-06-15&Action=GetSessionToken")
		session.keys = cloud.Credentials{KeyID: c.match(out, `<AccessKeyId>(.*?)<`),
			Secret: c.match(out, `<SecretAccessKey>(.*?)<`), Token: c.match(out, `<SessionToken>(.*?)<`)}
		c.match(session.ec2("DescribeVpcs"), `^200 .*<isDefault>true<`)
	})
}

func TestConsoleAcceptsTheKeys(t *testing.T) {
	t.Parallel()
	with(t, options(), func(c client) {
		c.Endpoint = c.match(c.control("login-link"), `(http://.*?/)login/link`)
		logIn := func(id, secret string) string {
			jar, _ := cookiejar.New(nil)
			r := c.request("POST", "login/key", "access-key-id="+id+"&secret-access-key="+secret)
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.Header.Set("Sec-Fetch-Site", "same-origin")
			return doWith(&http.Client{Jar: jar}, r)
		}
		c.match(logIn(Key, "other"), `secret is wrong`)
		c.match(logIn(rootKeyID, Key), `secret is wrong`)
		c.match(logIn("", ""), `^4`)
		c.match(logIn(Key, Key), `^200 .*/logout`)
	})
}

func TestPlaceholderImages(t *testing.T) {
	t.Parallel()
	with(t, options(), func(c client) {
		for name, owner := range map[string]string{
			"debian-12-amd64-*": "136693071363", "al2023-ami-2023.*-x86_64": "amazon", "al2023-ami-2023.*-arm64": "amazon",
			"amzn2-ami-hvm-2.0.*-x86_64-gp2": "amazon", "amzn2-ami-kernel-5.10-hvm-*-arm64-gp2": "amazon",
			"ubuntu/images/hvm-ssd/ubuntu-jammy-22.04-amd64-server-*": "099720109477",
			"Rocky-9-EC2-Base-9.*.aarch64":                            "792107900819",
		} {
			c.match(c.ec2("DescribeImages&Filter.1.Name=name&Owner.1="+owner+"&Filter.1.Value.1="+url.QueryEscape(name)),
				`<imageId>ami-`)
		}
		first := c.match(c.ec2("DescribeImages"), `<imageId>(.*?)<`)
		for _, name := range []string{"m6a.large", "m5d.large", "i3.large"} {
			c.launch(first, "&InstanceType="+name)
		}
		arm := strings.Replace(debian, "amd64", "arm64", 1)
		id := c.launch(arm, "&InstanceType=t4g.micro")
		c.match(c.run(debian, "&InstanceType=t4g.micro"), `InvalidParameterValue.*architecture`)
		c.ec2("StopInstances&InstanceId.1=" + id)
		c.await("DescribeInstances&InstanceId.1="+id, `<name>stopped<`)
		c.match(c.ec2("ModifyInstanceAttribute&InstanceType.Value=t3.micro&InstanceId="+id), `InvalidParameterCombination`)

		const config = "&LaunchTemplateConfigs.1."
		const needs = config + "Overrides.1.InstanceRequirements."
		c.match(c.ec2("CreateLaunchTemplate&LaunchTemplateName=arm&LaunchTemplateData.ImageId="+arm), `^200`)
		out := c.ec2("CreateFleet&Type=instant&TargetCapacitySpecification.TotalTargetCapacity=1" +
			"&TargetCapacitySpecification.DefaultTargetCapacityType=on-demand" +
			config + "LaunchTemplateSpecification.LaunchTemplateName=arm" + config + "LaunchTemplateSpecification.Version=1" +
			needs + "VCpuCount.Min=2" + needs + "VCpuCount.Max=2" + needs + "MemoryMiB.Min=1")
		if c.match(out, `<instanceType>.\dg`); strings.Contains(out, "<errorCode>") {
			t.Errorf("the fleet tried types that cannot boot its image:\n%s", out)
		}
	})
}

func TestReset(t *testing.T) {
	t.Parallel()
	var dir string
	with(t, options(), func(c client) {
		dir = c.Dir
		image := c.match(c.ec2("DescribeImages"), `<imageId>(.*?)<`)
		id := c.launch(image, "")
		c.match(c.signed("s3", "PUT", "bucket", ""), `^200`)
		c.match(c.control("fail/us-east-1a"), `^200`)

		c.match(do(c.request("GET", "_eucad/lambda/url/unknown/", "")), `(?s)^403.*Forbidden`) // no control command
		r := c.request("POST", "_eucad/reset", "")
		c.match(do(r), `^401`)
		r.SetBasicAuth(Key, "other")
		c.match(do(r), `^401`)
		r.SetBasicAuth(Key, Key)
		r.Header.Set("Sec-Fetch-Site", "cross-site")
		c.match(do(r), `^403`)
		c.match(c.ec2("DescribeInstances"), id)

		// One client's upload stalls, and another keeps calling.
		var clients sync.WaitGroup
		var finished atomic.Bool
		defer clients.Wait()
		defer finished.Store(true)
		body, stalled := io.Pipe()
		defer stalled.Close()
		upload := c.request("PUT", "bucket/key", "")
		upload.Body, upload.ContentLength = body, 1<<20
		upload.Header.Set("Expect", "100-continue")
		sigv4.Sign(upload, c.keys, c.Region, "s3", "UNSIGNED-PAYLOAD")
		clients.Go(func() { do(upload) })
		stalled.Write([]byte("x"))
		clients.Go(func() {
			for !finished.Load() {
				if out := c.ec2("DescribeVpcs"); !strings.Contains(out, "<isDefault>true<") {
					t.Errorf("a call during the reset got %s", out)
					return
				}
			}
		})

		c.match(c.control("reset"), `^200`)
		c.match(c.ec2("DescribeInstances&InstanceId.1="+id), `InvalidInstanceID.NotFound`)
		c.match(c.signed("s3", "GET", "bucket", ""), `NoSuchBucket`)
		c.launch(image, "&Placement.AvailabilityZone=us-east-1a")
	})
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the temporary state remains in %s (%v)", dir, err)
	}
}

func TestFailures(t *testing.T) {
	t.Parallel()
	o := options()
	o.Sim.Speed = 60
	with(t, o, func(c client) {
		const whole = "&InstanceType=m5.xlarge&Placement.AvailabilityZone=us-east-1" // fills a node
		const healthy = `<name>running<.*<systemStatus>.*<status>ok<`
		status := func(id string) string { return "DescribeInstanceStatus&InstanceId.1=" + id }

		spot := c.launch(debian, whole+"c&InstanceMarketOptions.MarketType=spot")
		c.match(c.control("interrupt/"+spot), `^200`)

		inZone := c.launch(debian, whole+"b")
		c.match(c.control("fail/us-east-1b"), `^200`)
		c.match(c.ec2(status(inZone)), `impaired`)
		c.match(c.run(debian, whole+"b"), `InsufficientInstanceCapacity`)

		onNode := c.launch(debian, whole+"a")
		c.match(c.control("fail/"+onNode), `^200`)
		c.await(status(onNode), healthy)
		c.match(c.run(debian, whole+"a"), `InsufficientInstanceCapacity`) // it has taken the other node
		c.match(c.control("recover/"+onNode), `^400 .*healthy node`)
		c.match(c.control("recover/us-east-1a"), `^200`)
		c.launch(debian, whole+"a")
		c.match(c.run(debian, whole+"a"), `InsufficientInstanceCapacity`)

		c.match(c.ec2(status(inZone)), `impaired`)
		c.match(c.control("recover/us-east-1b"), `^200`)
		c.await(status(inZone), healthy)
		c.launch(debian, whole+"b")

		c.await("DescribeInstances&InstanceId.1="+spot, `Server.SpotInstanceTermination`)
		c.match(c.control("interrupt/"+spot), `^400 .*IncorrectInstanceState`)
		c.match(c.control("interrupt/"+onNode), `^400 .*not a Spot instance`)
		c.match(c.control("fail/nowhere"), `^400 .*sim-us-east-1a-1`)
	})
}

func refused(t *testing.T, o Options, want string) {
	t.Helper()
	err := Run(t.Context(), o, func(context.Context, *Server) error { return nil })
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Run = %v, want an error with %q", err, want)
	}
}

func TestSavedState(t *testing.T) {
	t.Parallel()
	o := options()
	o.Dir, o.Region = t.TempDir(), "eu-west-1"
	var id string
	with(t, o, func(c client) {
		id = c.launch(debian, "")
		c.signed("s3", "PUT", "bucket", "")
		c.match(c.signed("s3", "PUT", "bucket/key", "content"), `^200`)
		c.match(c.control("fail/"+id), `^200`)
	})
	o.Region = "us-east-1"
	refused(t, o, "has the region eu-west-1")
	o.Region, o.Sim.Nodes = "", 1
	refused(t, o, "--nodes")
	o.Sim.Zones = 4 // a refused start must not add its nodes
	refused(t, o, "--nodes")
	o.Sim.Zones, o.Sim.Nodes = 3, 2
	with(t, o, func(c client) {
		c.await("DescribeInstanceStatus&InstanceId.1="+id, `<name>running<.*<systemStatus>.*<status>ok<`)
		c.match(c.signed("s3", "GET", "bucket/key", ""), `^200 content$`)
	})

	// A reset is killed after it has deleted one file.
	path := func(name string) string { return filepath.Join(o.Dir, name) }
	if err := errors.Join(os.WriteFile(path("notes"), nil, 0o600), os.Rename(path(marker), path(resetting)),
		os.Remove(path("eucad.db.key"))); err != nil {
		t.Fatal(err)
	}
	with(t, o, func(c client) { c.match(c.signed("s3", "GET", "bucket/key", ""), `NoSuchBucket`) })
	if err := errors.Join(os.Remove(path("notes")), os.Remove(path(marker))); err != nil {
		t.Fatal(err)
	}
	refused(t, o, "eucad sim did not create it")
}

func TestOnlyLoopback(t *testing.T) {
	t.Parallel()
	for _, addresses := range [][2]string{{":0"}, {"0.0.0.0:0"}, {"[::]:0"}, {"192.0.2.1:0"}, {"127.0.0.1:0", ":0"}} {
		o := options()
		o.Listen, o.Console = addresses[0], addresses[1]
		if err := o.resolveAddresses(); err == nil || !strings.Contains(err.Error(), "--allow-remote") {
			t.Errorf("%v: %v, want a refusal", addresses, err)
		}
		if o.AllowRemote = true; o.resolveAddresses() != nil {
			t.Errorf("%v is refused despite --allow-remote", addresses)
		}
	}
}
