package cfntest

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/api/service/servicetest"
)

const (
	defaultLimit    = 2 * time.Hour
	maxTemplateBody = 51_200
)

// A Stack is one stack, as one caller sees it. Its methods end the test if a call fails.
//
// Their arguments are "Name=value" for a parameter of the template, and "--Name=value" for one of the API, such as
// "--DisableRollback=true".
type Stack struct {
	Caller   *servicetest.Client
	Name, ID string        // ID is set by the first response that has one
	Limit    time.Duration // of each wait

	c *Cloud
}

// Call calls an action, such as "CancelUpdateStack", on the stack. It does not check the response.
func (s *Stack) Call(action string, args ...string) *servicetest.Response {
	s.c.T.Helper()
	pairs, n := []string{"StackName", cmp.Or(s.ID, s.Name)}, 0
	if action == "CreateStack" {
		pairs[1] = s.Name
	}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		if option, ok := strings.CutPrefix(name, "--"); ok {
			pairs = append(pairs, option, value)
			continue
		}
		n++
		member := fmt.Sprint("Parameters.member.", n)
		pairs = append(pairs, member+".ParameterKey", name, member+".ParameterValue", value)
	}
	r := s.Caller.Query("cloudformation:"+action, pairs...)
	if action == "CreateStack" || action == "CreateChangeSet" {
		s.ID = cmp.Or(r.Field("StackId"), s.ID)
	}
	return r
}

// Start is Call for an action that takes a template. It grants all capabilities, unless args have the first one.
func (s *Stack) Start(action, template string, args ...string) *servicetest.Response {
	s.c.T.Helper()
	all := []string{"--TemplateBody=" + template}
	if len(template) > maxTemplateBody {
		all[0] = "--TemplateURL=" + s.c.Upload(template)
	}
	if !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--Capabilities") }) {
		all = append(all, "--Capabilities.member.1=CAPABILITY_NAMED_IAM",
			"--Capabilities.member.2=CAPABILITY_AUTO_EXPAND")
	}
	return s.Call(action, append(all, args...)...)
}

// Create creates the stack, and expects CREATE_COMPLETE.
func (s *Stack) Create(template string, args ...string) *Stack {
	s.c.T.Helper()
	s.Start("CreateStack", template, args...).OK()
	return s.Expect("CREATE_COMPLETE")
}

// Update updates the stack, and expects UPDATE_COMPLETE.
func (s *Stack) Update(template string, args ...string) *Stack {
	s.c.T.Helper()
	s.Start("UpdateStack", template, args...).OK()
	return s.Expect("UPDATE_COMPLETE")
}

// Delete deletes the stack, and expects DELETE_COMPLETE.
func (s *Stack) Delete(args ...string) *Stack {
	s.c.T.Helper()
	s.Call("DeleteStack", args...).OK()
	return s.Expect("DELETE_COMPLETE")
}

// Poll calls done until it holds, with growing pauses. After the stack's Limit, it ends the test.
func (s *Stack) Poll(what string, done func() bool) {
	s.c.T.Helper()
	for start := time.Now(); !done(); time.Sleep(min(20*time.Millisecond+time.Since(start)/4, time.Minute)) {
		if time.Since(start) > s.Limit {
			events := s.Events()
			s.c.T.Fatalf("stack %s: no %s within %s; its last events:\n%s", s.Name, what, s.Limit,
				events[max(0, len(events)-20):])
		}
	}
}

// IsFinal reports whether a stack stays in a status until its next operation.
func IsFinal(status string) bool {
	return !strings.HasSuffix(status, "_IN_PROGRESS") || status == "REVIEW_IN_PROGRESS"
}

// Wait returns the status in which the current operation ends.
func (s *Stack) Wait() (status string) {
	s.c.T.Helper()
	s.Poll("final status", func() bool {
		status = s.Status()
		return IsFinal(status)
	})
	return status
}

// Expect waits, and requires a final status. Each of reasons must be part of the reason of an event of the operation.
func (s *Stack) Expect(status string, reasons ...string) *Stack {
	s.c.T.Helper()
	got := s.Wait()
	if got == status && len(reasons) == 0 {
		return s
	}
	events := s.Events().LastOperation()
	missing := slices.ContainsFunc(reasons, func(text string) bool { return !strings.Contains(events.String(), text) })
	if got != status || missing {
		s.c.T.Fatalf("stack %s is %s (%s), want %s %q; its failures:\n%s", s.Name, got, s.describe().Reason, status,
			reasons, events.Failures())
	}
	return s
}

// decode fills out from the result of a successful call, and returns the token of the next page.
func (s *Stack) decode(out any, action string, args ...string) (next string) {
	s.c.T.Helper()
	r := s.Call(action, args...).OK()
	_, result, _ := strings.Cut(r.Body, "<"+action+"Result")
	s.c.Must(xml.Unmarshal([]byte("<"+action+"Result"+result), out))
	if strings.Contains(r.Body, "<NextToken>") {
		return r.Field("NextToken")
	}
	return ""
}

// decodePages is decode for all pages. Lists in out grow.
func (s *Stack) decodePages(out any, action string) {
	s.c.T.Helper()
	for next := s.decode(out, action); next != ""; {
		next = s.decode(out, action, "--NextToken="+next)
	}
}

type description struct {
	Status  string                                    `xml:"Stacks>member>StackStatus"`
	Reason  string                                    `xml:"Stacks>member>StackStatusReason"`
	Outputs []struct{ OutputKey, OutputValue string } `xml:"Stacks>member>Outputs>member"`
}

func (s *Stack) describe() (d description) {
	s.c.T.Helper()
	s.decode(&d, "DescribeStacks")
	return d
}

// Status returns the current status.
func (s *Stack) Status() string {
	s.c.T.Helper()
	return s.Call("DescribeStacks").OK().Field("StackStatus")
}

// Outputs returns the outputs by name.
func (s *Stack) Outputs() map[string]string {
	s.c.T.Helper()
	outputs := map[string]string{}
	for _, o := range s.describe().Outputs {
		outputs[o.OutputKey] = o.OutputValue
	}
	return outputs
}

// A Resource is a resource of a stack.
type Resource struct {
	Name   string `xml:"LogicalResourceId"`
	ID     string `xml:"PhysicalResourceId"`
	Type   string `xml:"ResourceType"`
	Status string `xml:"ResourceStatus"`
	Reason string `xml:"ResourceStatusReason"`
}

// Resources returns the resources by logical ID.
func (s *Stack) Resources() map[string]Resource {
	s.c.T.Helper()
	var out struct {
		All []Resource `xml:"StackResourceSummaries>member"`
	}
	s.decodePages(&out, "ListStackResources")
	resources := map[string]Resource{}
	for _, r := range out.All {
		resources[r.Name] = r
	}
	return resources
}

// PhysicalID returns the ID of a resource, which must have one.
func (s *Stack) PhysicalID(name string) string {
	s.c.T.Helper()
	id := s.Resources()[name].ID
	if id == "" {
		s.c.T.Fatalf("stack %s has no resource %s with a physical ID", s.Name, name)
	}
	return id
}

// Events are the statuses that a stack and its resources have had, oldest first.
type Events []Resource

// Events returns all events.
func (s *Stack) Events() Events {
	s.c.T.Helper()
	var out struct {
		All Events `xml:"StackEvents>member"`
	}
	s.decodePages(&out, "DescribeStackEvents")
	slices.Reverse(out.All)
	return out.All
}

// LastOperation returns the events since the stack's last creation, update or deletion began.
func (all Events) LastOperation() Events {
	for i, e := range slices.Backward(all) {
		if e.ID == all[0].ID && e.Name == all[0].Name &&
			slices.Contains([]string{"CREATE_IN_PROGRESS", "UPDATE_IN_PROGRESS", "DELETE_IN_PROGRESS"}, e.Status) {
			return all[i:]
		}
	}
	return all
}

// Failures returns the events whose status ends in _FAILED.
func (all Events) Failures() Events {
	passed := func(e Resource) bool { return !strings.HasSuffix(e.Status, "_FAILED") }
	return slices.DeleteFunc(slices.Clone(all), passed)
}

// String has a line for each event: "Queue CREATE_FAILED reason".
func (all Events) String() string {
	var b strings.Builder
	for _, e := range all {
		fmt.Fprintln(&b, strings.TrimSpace(e.Name+" "+e.Status+" "+e.Reason))
	}
	return b.String()
}

// A Drift is the result of drift detection for one resource.
type Drift struct {
	Name        string `xml:"LogicalResourceId"`
	Status      string `xml:"StackResourceDriftStatus"`
	Reason      string `xml:"DriftStatusReason"`
	Differences []struct {
		PropertyPath, DifferenceType, ExpectedValue, ActualValue string
	} `xml:"PropertyDifferences>member"`
}

// Drift detects drift, and returns the resources that have drifted, or that could not be read.
func (s *Stack) Drift() []Drift {
	s.c.T.Helper()
	id := s.Call("DetectStackDrift").OK().Field("StackDriftDetectionId")
	var r *servicetest.Response
	s.Poll("end of drift detection", func() bool {
		r = s.Caller.Query("cloudformation:DescribeStackDriftDetectionStatus", "StackDriftDetectionId", id).OK()
		return r.Field("DetectionStatus") != "DETECTION_IN_PROGRESS"
	})
	r.OK("DETECTION_COMPLETE")
	var out struct {
		All []Drift `xml:"StackResourceDrifts>member"`
	}
	s.decodePages(&out, "DescribeStackResourceDrifts")
	return slices.DeleteFunc(out.All, func(d Drift) bool { return d.Status == "IN_SYNC" || d.Status == "NOT_CHECKED" })
}

// ExpectInSync fails the test if any resource has drifted.
func (s *Stack) ExpectInSync() *Stack {
	s.c.T.Helper()
	for _, d := range s.Drift() {
		s.c.T.Errorf("stack %s (%s): %s is %s %s %+v", s.Name, s.Status(), d.Name, d.Status, d.Reason, d.Differences)
	}
	return s
}
