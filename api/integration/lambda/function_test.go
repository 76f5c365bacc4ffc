package lambda

import (
	"archive/zip"
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/module/lambda"
)

func (s *site) latest(arn string) (v lambda.Version) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		v, _, err = lambda.Versions.Find(ctx, rx, arn+":"+lambda.Latest)
		return err
	}))
	return v
}

func TestFunctionsVersionsAndAliases(t *testing.T) {
	inSite(t, func(s *site) {
		in, f := s.newFunction("f"), new("f")
		in.Environment = &wire.Environment{Variables: map[string]string{"TOKEN": "confidential"}}
		in.Publish, in.Tags = new(true), map[string]string{"team": "a"}
		arn := s.send(in).OK(`"Version":"1"`, `"State":"Active"`, `"TOKEN":"confidential"`).Field("FunctionArn")
		s.send(in).Fails(conflict)
		first := s.latest(arn)
		if bytes.Contains(first.Environment, []byte("confidential")) {
			t.Error("the store has the environment in plain text")
		}
		for _, name := range []string{"f", "f:1", arn, arn + ":$LATEST", s.Root.Account + ":function:f"} {
			s.wantCode(name, zipOf("f"))
		}
		s.send(&wire.GetFunctionInput{FunctionName: new("f:1"), Qualifier: new("2")}).Fails(invalid, "derived qualifier")
		s.send(&wire.GetFunctionInput{FunctionName: new("g")}).Fails(notFound, `"Type":"User"`)

		// Updates that change nothing make no new version.
		s.send(&wire.UpdateFunctionConfigurationInput{FunctionName: f, Environment: in.Environment}).OK()
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: f, ZipFile: zipOf("f"), Publish: new(true)}).OK(`"Version":"1"`)
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: f, ZipFile: zipOf("new"), DryRun: new(true)}).OK()
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: f, ZipFile: zipOf("new"), RevisionId: &first.RevisionID}).
			Fails(stale)
		s.wantCode("f", zipOf("f"))
		s.Root.REST("s3", http.MethodPut, "/code", "").OK()
		s.Root.REST("s3", http.MethodPut, "/code?versioning=",
			"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").OK()
		object := s.Root.REST("s3", http.MethodPut, "/code/f.zip", string(zipOf("new"))).OK().Header.Get("X-Amz-Version-Id")
		s.Root.REST("s3", http.MethodPut, "/code/f.zip", "no archive").OK()
		fromS3 := &wire.UpdateFunctionCodeInput{FunctionName: f, S3Bucket: new("code"), S3Key: new("f.zip")}
		s.send(fromS3).Fails(invalid, "Could not unzip")
		fromS3.S3ObjectVersion = &object
		send(s.Root.AddUser("no-s3", allow("lambda:*", "*")), fromS3).Fails(denied, "denied by S3")
		s.send(fromS3).OK()
		if s.latest(arn).Revision == first.Revision {
			t.Error("new code has kept the revision")
		}
		s.send(&wire.PublishVersionInput{FunctionName: f}).OK(`"Version":"2"`)
		s.wantCode("f:1", zipOf("f"))
		s.wantCode("f:2", zipOf("new"))

		alias := &wire.CreateAliasInput{FunctionName: f, Name: new("live"), FunctionVersion: new("1"),
			RoutingConfig: &wire.AliasRoutingConfiguration{AdditionalVersionWeights: map[string]float64{"3": 0.5}}}
		s.send(alias).Fails(notFound, "f:3")
		alias.RoutingConfig.AdditionalVersionWeights = map[string]float64{"2": 0.5}
		s.send(alias).OK(`{"2":0.5}`)
		s.wantCode("f:live", zipOf("f"))
		s.send(&wire.DeleteFunctionInput{FunctionName: new("f:2")}).Fails(conflict, "[live]")
		s.send(&wire.DeleteFunctionInput{FunctionName: new("f:other")}).Fails(invalid, "aliases")
		s.send(&wire.DeleteFunctionInput{FunctionName: new("absent:$LATEST")}).Fails(invalid, "$LATEST")
		s.send(&wire.DeleteFunctionInput{FunctionName: new("absent:live")}).Fails(notFound, `function:absent"`)
		s.send(&wire.ListAliasesInput{FunctionName: f, FunctionVersion: new("2")}).OK(`"Name":"live"`)
		s.send(&wire.UpdateAliasInput{FunctionName: f, Name: alias.Name,
			RoutingConfig: &wire.AliasRoutingConfiguration{}}).OK()
		s.send(&wire.ListAliasesInput{FunctionName: f, FunctionVersion: new("2")}).OK(`"Aliases":[]`)
		if got := s.send(&wire.DeleteFunctionInput{FunctionName: new("f:2")}).Status; got != http.StatusNoContent {
			t.Errorf("DeleteFunction = %d", got)
		}

		s.create("f-2")
		var listed []string
		for list := (&wire.ListFunctionsInput{FunctionVersion: new("ALL"), MaxItems: new(int64(2))}); ; {
			var out wire.ListFunctionsOutput
			s.send(list).Decode(&out)
			for _, c := range out.Functions {
				listed = append(listed, *c.FunctionName+":"+*c.Version)
			}
			if list.Marker = out.NextMarker; query.Val(list.Marker) == "" {
				break
			}
		}
		if want := []string{"f-2:$LATEST", "f:$LATEST", "f:1"}; !slices.Equal(listed, want) {
			t.Errorf("versions = %v, want %v", listed, want)
		}
		s.send(&wire.ListFunctionsInput{}).OK(`function:f"`, `function:f-2"`)
		s.Root.JSON("tagging:TagResources", `{"ResourceARNList": ["`+arn+`"], "Tags": {"cost": "b"}}`).OK()
		s.Root.JSON("tagging:GetResources", `{"TagFilters": [{"Key": "team"}]}`).OK(arn)
		s.send(&wire.ListTagsInput{Resource: &arn}).OK(`{"cost":"b","team":"a"}`)

		reserve := func(name string, n int64) *servicetest.Response {
			return s.send(&wire.PutFunctionConcurrencyInput{FunctionName: &name, ReservedConcurrentExecutions: &n})
		}
		reserve("f", 600).OK()
		reserve("f-2", 301).Fails(invalid, "[100]")
		s.send(&wire.GetAccountSettingsInput{}).OK(`"UnreservedConcurrentExecutions":400`, `"FunctionCount":2`)

		link := s.send(&wire.GetFunctionInput{FunctionName: f}).Field("Location")
		time.Sleep(11 * time.Minute)
		if got := s.download(link).Code; got != http.StatusForbidden {
			t.Errorf("an old link = %d", got)
		}
		s.send(&wire.DeleteFunctionInput{FunctionName: f}).OK()
		reserve("f-2", 900).OK()
		s.send(in).OK(`"Version":"3"`)
		s.send(&wire.GetAliasInput{FunctionName: f, Name: alias.Name}).Fails(notFound)
	})
}

// bomb returns a small archive that claims to unpack to that size.
func bomb(size uint64) []byte {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	f, _ := w.CreateRaw(&zip.FileHeader{Name: "big", UncompressedSize64: size, CompressedSize64: 64})
	f.Write(make([]byte, 64))
	w.Close()
	return b.Bytes()
}

func TestRefusals(t *testing.T) {
	inSite(t, func(s *site) {
		type request = wire.CreateFunctionInput
		variable := func(name, value string) func(*request) {
			return func(in *request) { in.Environment = &wire.Environment{Variables: map[string]string{name: value}} }
		}
		armELF := "\x7fELF" + strings.Repeat("\x00", 14) + "\xb7\x00"
		levelOfText := wire.LoggingConfig{SystemLogLevel: new("WARN")}
		foreign := addRole(s.Root, "ec2", "ec2.amazonaws.com")
		for want, change := range map[string]func(*request){
			"no other runtimes":         func(in *request) { in.Runtime = new("java21") },
			"PackageType":               func(in *request) { in.PackageType = new("Image") },
			"LogLevel":                  func(in *request) { in.LoggingConfig = &levelOfText },
			"KMSKeyArn":                 func(in *request) { in.KMSKeyArn = new("arn:aws:kms:test-1:123456789012:key/k") },
			"cannot be assumed":         func(in *request) { in.Role = &foreign },
			"Unzipped size":             func(in *request) { in.Code.ZipFile = bomb(1 << 40) },
			"provide a source":          func(in *request) { in.Code.ZipFile = nil },
			"request: AWS_REGION":       variable("AWS_REGION", "x"),
			"exceeded the 4KB":          variable("LARGE", strings.Repeat("x", 4096)),
			"less than or equal to 900": func(in *request) { in.Timeout = new(int64(901)) },
			"native files for arm64": func(in *request) {
				in.Architectures, in.Code.ZipFile = []string{"arm64"}, zipOf(armELF)
			},
			"SnapStart": func(in *request) {
				in.SnapStart = &wire.SnapStart{ApplyOn: new("PublishedVersions")}
			},
			"SendMessage on SQS": func(in *request) {
				in.DeadLetterConfig = &wire.DeadLetterConfig{TargetArn: new("arn:aws:sqs:test-1:" + s.Root.Account + ":q")}
			},
		} {
			in := s.newFunction("f")
			change(in)
			s.send(in).Fails(invalid, want)
		}
		s.send(&wire.ListFunctionsInput{}).OK(`"Functions":[]`)
		s.Root.REST("lambda", http.MethodGet, "/2020-04-22/code-signing-configs", "").OK(`"CodeSigningConfigs":[]`)

		in := s.newFunction("f")
		vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
		subnet := s.Root.Query("ec2:CreateSubnet", "VpcId", vpc, "CidrBlock", "10.0.0.0/24").OK().Field("subnetId")
		group := s.Root.Query("ec2:CreateSecurityGroup", "VpcId", vpc, "GroupName", "g", "GroupDescription", "g").OK().
			Field("groupId")
		in.VpcConfig = &wire.VpcConfig{SubnetIds: []string{"subnet-0123456789abcdef0"}, SecurityGroupIds: []string{group}}
		s.send(in).Fails(invalid, "Error occurred while DescribeSubnets. EC2 Error Code: InvalidSubnetID.NotFound.")
		in.VpcConfig.SubnetIds, in.Architectures = []string{subnet}, []string{"arm64"}
		s.send(in).Fails(invalid, "CreateNetworkInterface on EC2")
		s.attach("AWSLambdaVPCAccessExecutionRole")
		s.send(in).OK(`"VpcId":"` + vpc)
		wantMatch(s.t, s.send(&wire.GetFunctionCodeSigningConfigInput{FunctionName: in.FunctionName}).OK().Body, `^{}`)

		call := func(kind, payload string) *servicetest.Response {
			return s.send(&wire.InvokeInput{FunctionName: in.FunctionName, InvocationType: &kind, Payload: []byte(payload)})
		}
		if r := call("DryRun", "{}").OK(); r.Status != http.StatusNoContent || r.Body != "" {
			t.Errorf("a dry run = %d %q", r.Status, r.Body)
		}
		call("RequestResponse", "{").Fails("InvalidRequestContentException")
		call("Event", strings.Repeat("1", 1<<20+1)).Fails("RequestEntityTooLargeException", "Event")
		call("RequestResponse", strings.Repeat("1", 6<<20+1)).Fails("RequestEntityTooLargeException", "6291456")
	})
}

func TestLargestCode(t *testing.T) {
	tier.Require(t, tier.Long)
	inSite(t, func(s *site) {
		in := s.newFunction("f")
		in.Code.ZipFile = zipOf(strings.Repeat("x", 50<<20-1000))
		s.send(in).OK()
		s.wantCode("f", in.Code.ZipFile)
		larger := zipOf(strings.Repeat("y", 50<<20))
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: in.FunctionName, ZipFile: larger}).
			Fails("RequestEntityTooLargeException", "Zipped size")
		s.Root.REST("s3", http.MethodPut, "/code", "").OK()
		s.Root.REST("s3", http.MethodPut, "/code/f.zip", string(larger)).OK()
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: in.FunctionName, S3Bucket: new("code"),
			S3Key: new("f.zip")}).OK()
		s.wantCode("f", larger)
	})
}
