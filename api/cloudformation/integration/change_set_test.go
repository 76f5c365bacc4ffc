package integration

import (
	"encoding/xml"
	"fmt"
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
)

// changes returns a line for each resource in a change set.
func changes(c *cfntest.Cloud, id string) string {
	c.T.Helper()
	var out struct {
		All []struct {
			Action, LogicalResourceId, Replacement, PolicyAction string

			Details []struct {
				Name                                    string `xml:"Target>Name"`
				Evaluation, ChangeSource, CausingEntity string
			} `xml:"Details>member"`
		} `xml:"DescribeChangeSetResult>Changes>member>ResourceChange"`
	}
	c.Must(xml.Unmarshal([]byte(c.Root.Query("cloudformation:DescribeChangeSet", "ChangeSetName", id).OK().Body), &out))
	var lines []string
	for _, change := range out.All {
		lines = append(lines, strings.Join(strings.Fields(fmt.Sprint(change)), " "))
	}
	return strings.Join(lines, "\n")
}

func TestChangeSets(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `Parameters: {Block: {Type: String}}
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: !Ref Block}}
  Table: {Type: AWS::EC2::RouteTable, Properties: {VpcId: !Ref Vpc}}
  Value: {Type: AWS::SSM::Parameter, Properties: {Name: p, Type: String, Value: !GetAtt Vpc.CidrBlock}}
  Same: {Type: AWS::SQS::Queue}
  %s: {Type: AWS::SNS::Topic}`
		s := c.Stack("s")
		id := s.Start("CreateChangeSet", fmt.Sprintf(template, "Old"), "Block=10.0.0.0/16", "--ChangeSetName=c",
			"--ChangeSetType=CREATE").OK().Field("Id")
		s.Expect("REVIEW_IN_PROGRESS")
		expectValue(c, "p", "")
		s.Call("ExecuteChangeSet", "--ChangeSetName="+id).OK()
		s.Expect("CREATE_COMPLETE")
		s.Call("DescribeChangeSet", "--ChangeSetName=c").OK("EXECUTE_COMPLETE")
		s.Call("ExecuteChangeSet", "--ChangeSetName=c").Fails("InvalidChangeSetStatus")

		s.Start("CreateChangeSet", fmt.Sprintf(template, "Old"), "Block=10.0.0.0/16", "--ChangeSetName=c").OK()
		s.Call("DescribeChangeSet", "--ChangeSetName=c").OK("FAILED", "contain changes")
		s.Start("CreateChangeSet", fmt.Sprintf(template, "New"), "Block=10.1.0.0/16", "--ChangeSetName=c").
			Fails("AlreadyExistsException")
		id = s.Start("CreateChangeSet", fmt.Sprintf(template, "New"), "Block=10.1.0.0/16", "--ChangeSetName=d").
			OK().Field("Id")
		const want = `{Add New []}
{Remove Old Delete []}
{Modify Table True ReplaceAndDelete [{VpcId Static ResourceReference Vpc}]}
{Modify Value False [{Value Dynamic ResourceAttribute Vpc.CidrBlock}]}
{Modify Vpc True ReplaceAndDelete [{CidrBlock Static ParameterReference Block} {CidrBlock Dynamic DirectModification }]}`
		if got := changes(c, id); got != want {
			c.T.Errorf("changes:\n%s\nwant:\n%s", got, want)
		}
		c.Other.Query("cloudformation:ExecuteChangeSet", "ChangeSetName", id).Fails("ChangeSetNotFound")
		expectValue(c, "p", "10.0.0.0/16")
		s.Call("ExecuteChangeSet", "--ChangeSetName=d").OK()
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "p", "10.1.0.0/16")
		s.Call("DescribeChangeSet", "--ChangeSetName=c").Fails("ChangeSetNotFound")

		s.Start("CreateChangeSet", fmt.Sprintf(template, "New"), "Block=10.2.0.0/16", "--ChangeSetName=e").OK()
		s.Update(fmt.Sprintf(template, "New"), "Block=10.3.0.0/16")
		s.Call("ExecuteChangeSet", "--ChangeSetName=e").Fails("InvalidChangeSetStatus", "OBSOLETE")
	})
}

func TestChangeSetsAreListedAndDeleted(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("s").Create(valueTemplate("p", "1"))
		gone := s.Start("CreateChangeSet", valueTemplate("p", "2"), "--ChangeSetName=gone").OK().Field("Id")
		kept := s.Start("CreateChangeSet", valueTemplate("p", "3"), "--ChangeSetName=kept").OK().Field("Id")
		s.Call("ListChangeSets").OK(gone, kept)
		c.Other.Query("cloudformation:DeleteChangeSet", "ChangeSetName", kept).OK() // as for one that does not exist
		c.Root.Query("cloudformation:DeleteChangeSet", "ChangeSetName", "gone").Fails("ValidationError", "StackName must")
		s.Call("DeleteChangeSet", "--ChangeSetName=gone").OK()
		s.Call("ExecuteChangeSet", "--ChangeSetName="+gone).Fails("ChangeSetNotFound")
		if r := s.Call("ListChangeSets").OK(kept); strings.Contains(r.Body, gone) {
			c.T.Errorf("a deleted change set is listed: %s", r.Body)
		}
		s.Call("ExecuteChangeSet", "--ChangeSetName=kept").OK()
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "p", "3")
	})
}

func TestRetryKeepsANestedStack(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		parent := func(child string) string {
			return "Resources: {Child: {Type: 'AWS::CloudFormation::Stack', Properties: {TemplateURL: '" +
				c.Upload(child) + "'}}}"
		}
		s := c.Stack("s")
		s.Start("CreateStack", parent(valueTemplate("p", "1", failsAfterValue)), "--DisableRollback=true").OK()
		s.Expect("CREATE_FAILED")
		c.Root.JSON("ssm:PutParameter", `{"Name": "p", "Overwrite": true, "Value": "in use"}`).OK()
		s.Update(parent(valueTemplate("p", "1")), "--DisableRollback=true")
		c.Stack(s.PhysicalID("Child")).Expect("UPDATE_COMPLETE")
		expectValue(c, "p", "in use")
		s.Delete()
		expectValue(c, "p", "")
	})
}

func TestNestedStacks(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const parameter = "Parameters: {In: {Type: String}}\n"
		nest := func(child, value string, more ...string) string {
			return "Resources:\n  Value: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: " + c.Upload(child) +
				", Parameters: {In: " + value + "}}}" + strings.Join(more, "") +
				"\nOutputs: {Out: {Value: !GetAtt Value.Outputs.Out}}"
		}
		leaf := func(more ...string) string {
			return parameter + valueTemplate("!Ref In", "1", more...) + "\nOutputs: {Out: {Value: !Ref Value}}"
		}
		root := func(leaf, value string, more ...string) string {
			return nest(parameter+nest(leaf, "!Ref In"), value, more...)
		}
		expect := func(s *cfntest.Stack, status string) {
			c.T.Helper()
			middle := c.Stack(s.PhysicalID("Value"))
			for _, s := range []*cfntest.Stack{s, middle, c.Stack(middle.PhysicalID("Value"))} {
				if got, out := s.Wait(), s.Outputs()["Out"]; got != status || out != "a" {
					c.T.Fatalf("%s is %s with the output %q, want %s with a", s.Name, got, out, status)
				}
			}
			expectValue(c, "a", "1")
			expectValue(c, "b", "")
		}
		s := c.Stack("s").Create(root(leaf(), "a"))
		expect(s, "CREATE_COMPLETE")
		s.Start("UpdateStack", root(leaf(), "a")).Fails("ValidationError", "No updates")

		for _, broken := range []string{root(leaf(), "b", failsAfterValue), root(leaf(failsAfterValue), "b")} {
			s.Start("UpdateStack", broken).OK()
			s.Expect("UPDATE_ROLLBACK_COMPLETE")
			expect(s, "UPDATE_ROLLBACK_COMPLETE")
		}
		s.Start("UpdateStack", root(leaf(waitsAfterValue), "b")).OK()
		awaitResource(c.Stack(c.Stack(s.PhysicalID("Value")).PhysicalID("Value")), "Gate", "CREATE_IN_PROGRESS")
		s.Call("CancelUpdateStack").OK()
		expect(s, "UPDATE_ROLLBACK_COMPLETE")

		s.Start("CreateChangeSet", root(leaf(), "b"), "--ChangeSetName=c", "--IncludeNestedStacks=true").OK()
		r := s.Call("DescribeChangeSet", "--ChangeSetName=c")
		for range 2 {
			_, change, _ := strings.Cut(r.OK().Body, "<ResourceChange>")
			_, id, _ := strings.Cut(change, "<ChangeSetId>")
			id, _, _ = strings.Cut(id, "<")
			r = c.Root.Query("cloudformation:DescribeChangeSet", "ChangeSetName", id)
		}
		r.OK("<Replacement>True<", "UNAVAILABLE")
		s.Call("ExecuteChangeSet", "--ChangeSetName=c").OK()
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "a", "")
		expectValue(c, "b", "1")
		s.Delete()
		expectValue(c, "b", "")

		const loop = "Resources: {S: {Type: 'AWS::CloudFormation::Stack', Properties: {TemplateURL: 's3://templates/loop'}}}"
		c.Root.REST("s3", "PUT", "/templates/loop", loop).OK()
		c.Stack("loop").Start("CreateStack", loop).Fails("ValidationError", "levels")
	})
}
