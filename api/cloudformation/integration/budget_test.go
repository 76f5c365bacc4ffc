package integration

import (
	"fmt"
	"testing"
	"testing/synctest"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/loadtest"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

func withinHeap(t *testing.T, mib int64, test func(*cfntest.Cloud)) {
	loadtest.LimitHeap(t, mib)
	synctest.Test(t, func(t *testing.T) { test(cfntest.New(t)) })
}

func TestBudgetOfNestedStacks(t *testing.T) {
	withinHeap(t, 90, func(c *cfntest.Cloud) {
		parent := loadtest.Parent(c.Upload(loadtest.Template(loadtest.Handle, 190)), 14)
		c.Stack("parent").Create(parent).Expect("CREATE_COMPLETE")
	})
}

func TestBudgetOfWaitingStacks(t *testing.T) {
	withinHeap(t, 90, func(c *cfntest.Cloud) {
		const stacks = 26
		url := c.Upload(loadtest.Template(loadtest.Waiting, 110))
		for n := range stacks {
			c.Root.Query("cloudformation:CreateStack", "StackName", fmt.Sprint("s", n), "TemplateURL", url).OK()
			synctest.Wait()
		}
		for n := 0; n < stacks; n += 5 { // most of them are not in memory
			name := fmt.Sprint("s", n)
			c.Root.Query("cloudformation:SignalResource", "StackName", name, "LogicalResourceId", "R", "UniqueId", "1",
				"Status", "SUCCESS").OK()
			synctest.Wait()
			c.Root.Query("cloudformation:DescribeStacks", "StackName", name).OK("CREATE_COMPLETE")
		}
	})
}

func TestBudgetOfValidations(t *testing.T) {
	withinHeap(t, 120, func(c *cfntest.Cloud) {
		url := c.Upload(loadtest.YAML(loadtest.Template(loadtest.Handle, 180)))
		loadtest.AtOnce(8, func() { c.Root.Query("cloudformation:ValidateTemplate", "TemplateURL", url).OK() })
	})
}

func TestQuotaOfNestedTemplates(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		leaf := c.Upload(loadtest.Template(loadtest.Handle, 30))
		nested := `{"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": "` + leaf + `"}}`
		deep := func() *servicetest.Response {
			return c.Root.Query("cloudformation:CreateStack", "StackName", "deep",
				"TemplateURL", c.Upload(loadtest.Template(nested, 30)))
		}
		wide := func(name, includeNested string) *servicetest.Response {
			return c.Root.Query("cloudformation:CreateChangeSet", "StackName", name, "ChangeSetName", "c",
				"ChangeSetType", "CREATE", "IncludeNestedStacks", includeNested, "TemplateBody", loadtest.Parent(leaf, 3))
		}
		describe := func(name string) *servicetest.Response {
			return c.Root.Query("cloudformation:DescribeChangeSet", "StackName", name, "ChangeSetName", "c")
		}

		changeAccount(c, func(a *cloud.Account) { a.Limits.Set = map[string]int64{"nested-template-mib": 1} })
		deep().Fails("ValidationError", "nested-template-mib")
		wide("refused", "true").Fails("ValidationError", "nested-template-mib")
		wide("flat", "false").OK()
		describe("flat").OK("CREATE_COMPLETE")

		changeAccount(c, func(a *cloud.Account) { a.Limits.Set = map[string]int64{"nested-template-mib": 4} })
		deep().OK()
		wide("allowed", "true").OK()
		describe("allowed").OK("CREATE_COMPLETE")
	})
}
