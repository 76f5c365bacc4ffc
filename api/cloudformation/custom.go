package cloudformation

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/store/cloud"
)

// A custom resource keeps these beside its provider's data, whose names therefore cannot begin with a space.
const (
	noEchoAttribute  = " NoEcho"
	formerAttributes = " Former" // those of the physical resource that an update has replaced
)

const maxServiceTimeout = 3600 // seconds

// customResource sends requests to a function or an SNS topic, and waits for the provider's PUT.
func customResource() *resource.Type {
	request := func(kind string) resource.Operation {
		return resource.Operation{Coded: "ServiceTimeout ServiceToken",
			Do: func(ctx context.Context, s *resource.Step) error { return askProvider(ctx, s, kind) }}
	}
	return &resource.Type{Create: request("Create"), Update: request("Update"), Delete: request("Delete"),
		InPlace: "ServiceToken", Attributes: map[string]string{"Id": ""},
		Check: func(p resource.Values) (problems []resource.Problem) {
			if token := p.Known("ServiceToken"); token != "" && !isFunction(token) &&
				!strings.HasPrefix(token, "arn:aws:sns:") {
				problems = append(problems, resource.Problem{Path: "ServiceToken",
					Message: "must be the ARN of a Lambda function or an SNS topic"})
			}
			if seconds := p.Int("ServiceTimeout", 1); seconds < 1 || seconds > maxServiceTimeout {
				problems = append(problems, resource.Problem{Path: "ServiceTimeout", Message: "must be from 1 to 3600"})
			}
			return problems
		}}
}

func askProvider(ctx context.Context, s *resource.Step, kind string) error {
	h := s.Host.(*host)
	if kind == "Update" && s.Changed("ServiceToken") {
		return resource.Failf("Modifying service token is not allowed.")
	}
	var d delivery
	var failure error
	if isFunction(s.New.String("ServiceToken")) {
		failure = h.invokeProvider(ctx, s, kind, &d)
	} else if failure = s.Once("request", func() error { return h.publishRequest(ctx, s, kind) }); failure == nil {
		d.Calls = 1
	}
	if kind == "Create" && d.Calls > 0 { // as on AWS, a rollback then sends Delete even if the provider has not answered
		s.ID = resource.GenerateName(s, 128)
	}
	signals, err := h.Signals(ctx) // after the call's result, because a function may answer and then fail
	deadline := s.Since("request").Add(time.Duration(s.New.Int("ServiceTimeout", maxServiceTimeout)) * time.Second)
	switch {
	case err != nil:
		return err
	case len(signals) > 0:
		return takeResponse(s, kind, signals[0])
	case failure != nil:
		return failure
	case !s.Now.Before(deadline):
		return resource.Failf("CloudFormation did not receive a response from your Custom Resource. Please check your "+
			"logs for requestId [%s].%s", stableUUID(s.Token), d.Log)
	case d.Returned:
		s.Report("The function has returned without sending a response. Waiting for one until the ServiceTimeout.")
	case s.Now.Sub(s.Since("request")) >= slowWait:
		s.Report("Waiting for the provider's response.")
	}
	return resource.WaitUntil(deadline, "its provider has not responded")
}

func isFunction(serviceToken string) bool { return strings.HasPrefix(serviceToken, "arn:aws:lambda:") }

// providerRequest returns the request of a step. After a crash, it is sent again with the same RequestId.
func (h *host) providerRequest(s *resource.Step, kind, endpoint string) string {
	request := resource.Values{"RequestType": kind, "ServiceToken": s.New["ServiceToken"],
		"RequestId": stableUUID(s.Token), "ResponseURL": h.responseURL(endpoint, h.row.ID, s.Token), "StackId": s.StackID,
		"LogicalResourceId": s.LogicalID, "ResourceType": h.row.Type, "ResourceProperties": asStrings(s.New)}
	if kind != "Create" {
		request["PhysicalResourceId"] = s.ID
	}
	if kind == "Update" {
		request["OldResourceProperties"] = asStrings(s.Old)
	}
	return resource.JSON(request)
}

// publishRequest gives the cloud's own endpoint, unless the stack can see that a function subscribes to the topic.
func (h *host) publishRequest(ctx context.Context, s *resource.Step, kind string) error {
	topic, endpoint := s.New.String("ServiceToken"), h.Site.Endpoint
	out, err := s.Read(ctx, "sns:ListSubscriptionsByTopic", resource.Values{"TopicArn": topic})
	if err != nil && (cloud.FaultCode(err) == "" || resource.IsThrottled(err)) {
		return err
	}
	for _, subscription := range out.Maps("Subscriptions") {
		if function := subscription.String("Endpoint"); isFunction(function) {
			if endpoint, err = h.endpointFor(ctx, function); err != nil {
				return err
			}
			break
		}
	}
	return s.Do(ctx, "sns:Publish", resource.Values{"TopicArn": topic, "Message": h.providerRequest(s, kind, endpoint),
		"Subject": "AWS CloudFormation custom resource request"})
}

// asStrings returns a copy of a value in which every scalar is a string, as providers get them.
func asStrings(v any) any {
	if list, ok := v.([]any); ok {
		items := make([]any, len(list))
		for i := range list {
			items[i] = asStrings(list[i])
		}
		return items
	}
	if text, ok := template.Text(v); ok {
		return text
	}
	members := map[string]any{}
	for name, member := range resource.AsValues(v) {
		members[name] = asStrings(member)
	}
	return members
}

func takeResponse(s *resource.Step, kind string, signal resource.Signal) error {
	var response resource.Values
	if err := resource.Unmarshal([]byte(signal.Data), &response); err != nil {
		return err
	}
	id := response.String("PhysicalResourceId")
	if kind == "Create" {
		s.ID = cmp.Or(id, s.ID)
	}
	switch {
	case !signal.Success:
		return resource.Failf("Received response status [FAILED] from custom resource. Message returned: %s",
			signal.Reason)
	case id == "" || len(id) > 1024:
		return resource.Failf("Invalid PhysicalResourceId")
	case kind == "Delete": // with any ID, because cfnresponse sends the name of the log stream by default
		return nil
	}
	former := maps.Clone(s.Attributes)
	clear(s.Attributes)
	for name, value := range response.Map("Data") {
		if !strings.HasPrefix(name, " ") {
			s.Attributes[name] = value
		}
	}
	if s.Attributes[noEchoAttribute] = template.Hides(response.String("NoEcho")); id != s.ID {
		s.ID, s.Attributes[formerAttributes] = id, former
	}
	return nil
}
