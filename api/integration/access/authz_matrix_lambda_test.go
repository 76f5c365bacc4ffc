package access

import (
	"archive/zip"
	"bytes"
	"reflect"

	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/api/service/servicetest"
)

// lambdaInput returns an input of an action that names the fixture's resources.
func (f *fixture) lambdaInput(action string) any {
	var code bytes.Buffer
	w := zip.NewWriter(&code)
	_, err := w.Create("bootstrap")
	f.Must(err)
	f.Must(w.Close())
	own := "arn:aws:lambda:test-1:" + f.Root.Account
	values := map[string]any{
		"FunctionName": new(own + ":function:target"), "Resource": new(own + ":function:target"), "Name": new("live"),
		"LayerName": new(own + ":layer:target"), "Arn": new(own + ":layer:target:1"), "VersionNumber": new(int64(1)),
		"UUID": new(f.values["MappingUUID"]), "EventSourceArn": new("arn:aws:sqs:test-1:" + f.Root.Account + ":mapped"),
		"Role": new(f.values["LambdaRole"]), "Runtime": new("provided.al2023"), "Handler": new("bootstrap"),
		"Code": &wire.FunctionCode{ZipFile: code.Bytes()}, "Content": &wire.LayerVersionContentInput{ZipFile: code.Bytes()},
		"ZipFile": code.Bytes(), "Description": new(marker), "StatementId": new("s"), "Principal": &f.Root.Account,
		"Action": new("lambda:GetLayerVersion"), "AuthType": new("AWS_IAM"), "RecursiveLoop": new("Allow"),
		"ReservedConcurrentExecutions": new(int64(1)), "InvocationType": new("DryRun"), "TagKeys": []string{"note"},
	}
	switch action {
	case "CreateAlias":
		values["FunctionVersion"] = new("$LATEST")
	case "PutFunctionEventInvokeConfig", "UpdateFunctionEventInvokeConfig":
		values["MaximumRetryAttempts"] = new(int64(1))
	case "TagResource":
		values["Tags"] = map[string]string{"a": "b"}
	}
	in := reflect.New(f.API().(*service.Handler).InputType("lambda:" + action))
	for name, value := range values {
		if member := in.Elem().FieldByName(name); member.IsValid() {
			member.Set(reflect.ValueOf(value))
		}
	}
	return in.Interface()
}

func (f *fixture) lambdaRequest(action string) request {
	method, target, header, body := wire.Model.EncodeRESTJSON(f.lambdaInput(action))
	r := rest("lambda", method, target.RequestURI(), string(body), "X-Amz-Invocation-Type",
		header.Get("X-Amz-Invocation-Type"))
	r.name = "lambda:" + action
	return r
}

func (f *fixture) addFunction() {
	f.values["LambdaRole"] = f.Root.Query("iam:CreateRole", "RoleName", "function", "AssumeRolePolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole",
			"Principal": {"Service": "lambda.amazonaws.com"}`)).OK().Field("Arn")
	f.Root.Query("iam:PutRolePolicy", "RoleName", "function", "PolicyName", "queues", "PolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "sqs:*", "Resource": "*"`)).OK()
	f.Root.JSON("sqs:CreateQueue", `{"QueueName": "mapped"}`).OK()
	for _, action := range []string{"CreateFunction", "CreateAlias", "PublishLayerVersion"} {
		f.lambdaRequest(action).send(f.Root).OK()
	}
	mapping := f.lambdaRequest("CreateEventSourceMapping").send(f.Root).OK()
	f.values["MappingUUID"], f.values["MappingArn"] = mapping.Field("UUID"), mapping.Field("EventSourceMappingArn")
}

func (f *fixture) lambdaRequests(s service.Service) []request {
	return service.Convert(s.Served(), func(action *string) request { return f.lambdaRequest(*action) })
}
