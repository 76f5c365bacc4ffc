package integration

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

// stackSite is a console in virtual time.
type stackSite struct {
	*consoletest.Site
	browser *consoletest.Browser
}

func withStacks(t *testing.T, test func(*testing.T, stackSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		test(t, stackSite{s, s.Login(s.Root)})
	})
}

// later returns a page as it is when the stack has done all that it can.
func (s stackSite) later(p *consoletest.Page) *consoletest.Page {
	time.Sleep(time.Minute)
	return s.browser.Get(p.URL)
}

// draft returns the form for a new stack, with the fields of its template.
func (s stackSite) draft(name, template string) *consoletest.Page {
	return s.browser.Get("/stacks/create").Fill("Name", name).Fill("Template", template).Press("Next")
}

func (s stackSite) upload(key, template string) {
	s.Root.REST("s3", http.MethodPut, "/templates", "")
	s.Root.REST("s3", http.MethodPut, "/templates/"+key, template).OK()
}

const shopTemplate = `Description: A shop
Parameters:
  Delay: {Type: Number, Default: 0, MaxValue: 900}
  Stage: {Type: String, AllowedValues: [test, live]}
  Password: {Type: String, NoEcho: true, Default: default-secret}
Resources:
  Jobs:
    Type: AWS::SQS::Queue
    Properties: {QueueName: jobs, DelaySeconds: !Ref Delay}
  News:
    Type: AWS::SNS::Topic
    Properties: {TopicName: !Ref Stage}
  Setting:
    Type: AWS::SSM::Parameter
    DeletionPolicy: Retain
    Properties: {Name: /shop/password, Type: String, Value: !Ref Password}
  Worker:
    Type: AWS::IAM::Group
Outputs:
  Queue: {Value: !GetAtt Jobs.QueueName}
`

func TestStackLifecycle(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		const mayCreateIAM, secret = "The stack may create IAM resources", " open sesame "
		s.browser.Get("/stacks").Has("No stacks yet").Click("Create stack").Fill("Name", "shop").Press("Next").
			Refused("Template", "Choose a file")
		form := s.draft("shop", shopTemplate).Fill("Stage", "test").Fill("Password", secret).Fill("Tags", "team=blue").
			Press("Create").Is(http.StatusUnprocessableEntity).Has("CAPABILITY_IAM", "Enter it again")
		if body := form.HTML(); strings.Contains(body, "sesame") {
			t.Errorf("the form echoes the password:\n%s", body)
		}
		form = form.Check(mayCreateIAM, true).Fill("Delay", "901").Press("Create").Refused("Delay", "900")
		p := s.later(form.Fill("Delay", "5").Fill("Password", secret).Press("Create")).
			Has("shop CREATE_COMPLETE", "Queue jobs", "team=blue", "Jobs AWS::SQS::Queue CREATE_COMPLETE").Lacks("failure")
		p.Click("Template").Has("Delay 5", "Password ****", "Description: A shop").Lacks("sesame")
		p.Click("Resources").Click("jobs").Has("team blue")
		s.browser.Get("/search?q=team%3Dblue&type=Stack").Click("shop").Has("CREATE_COMPLETE")
		s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Update", "Delete", "Termination protection")
		s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)

		unchanged := s.later(p.Click("Update").Press("Preview changes")).Has("didn't contain changes")
		unchanged.Click("Delete").Press("Delete").Has("No change sets")

		// A new parameter is shown before anything is created.
		next := strings.NewReplacer("  Worker:\n    Type: AWS::IAM::Group", "  Logs:\n    Type: AWS::Logs::LogGroup",
			"Parameters:", "Parameters:\n  Unused: {Type: String, Default: x}").Replace(shopTemplate)
		preview := s.later(p.Click("Update").Fill("Template", next).Fill("Stage", "live").Fill("Delay", "7").Fill("Tags", "").
			Press("Preview changes").Has("other parameters", "Unused").Press("Preview changes")).
			Has("News (AWS::SNS::Topic) is replaced. The existing one is then deleted", "Worker (AWS::IAM::Group) is removed",
				"Add 1", "Remove 1 Replace 1", "TopicName (forces replacement)", "Modify Jobs", "DelaySeconds")
		s.browser.Crawl("/stacks")
		s.later(preview.Click("Execute").Has("is replaced").Press("Execute")).Has("shop UPDATE_COMPLETE").Lacks("team=blue")
		s.Root.JSON("ssm:GetParameter", `{"Name": "/shop/password"}`).OK(`"` + secret + `"`)

		s.Root.JSON("sqs:SetQueueAttributes", `{"QueueUrl": "jobs", "Attributes": {"DelaySeconds": "9"}}`).OK()
		s.later(p.Click("Drift").Press("Detect drift")).Has("DRIFTED", "MODIFIED /DelaySeconds 7 9")

		p.Click("Termination protection").Check("Protect the stack", true).Press("Save").
			Click("Delete").Has("protected").Click("Termination protection").Check("Protect the stack", false).Press("Save")
		s.later(p.Click("Delete").Has("This deletes: shop", "jobs Jobs", "This keeps: /shop/password").Press("Delete")).
			Has("shop DELETE_COMPLETE")
		s.browser.Get("/stacks").Has("No stacks yet")
	})
}

func TestRefusedTemplate(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		p := s.draft("bad", "Resources:\n  Code:\n    Type: AWS::ECS::Cluster\n"+
			"  Jobs:\n    Type: AWS::SQS::Queue\n    Properties:\n      Colour: '<hostile>'\n")
		p.Has("does not serve AWS::ECS::Cluster").Press("Create").Is(http.StatusUnprocessableEntity).
			Has("The template is refused", "AWS::ECS::Cluster", "line 7", "Colour: '<hostile>'")
		s.draft("bad", "Resources:\n  - [").Has("The template is refused")
		s.browser.Get("/stacks").Has("No stacks yet")
	})
}

func TestLargeTemplateAndRole(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		large := "Parameters: {Note: {Type: String, Default: a}}\n" +
			"Resources: {News: {Type: AWS::SNS::Topic, Properties: {DisplayName: !Ref Note}}}\n#" + strings.Repeat("x", 51_200)
		s.upload("big%20one.yaml", large)
		s.Root.Query("iam:CreateRole", "RoleName", "deploy", "AssumeRolePolicyDocument", servicetest.Policy(
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "cloudformation.amazonaws.com"}`)).OK()
		form := s.draft("big", large).Refused("Template URL", "Upload it to a bucket").
			Fill("Template URL", "s3://templates/missing").Press("Next").Refused("Template URL", "not both").
			Fill("Template", "").Press("Next").Refused("Template URL", "").
			Fill("Template URL", "s3://templates/big one.yaml").Press("Next")
		p := s.later(form.Fill("Role", "deploy").Check("Do not roll back after a failure", true).Press("Create")).
			Has("big CREATE_FAILED", "First failure: News", "not authorized", "Role deploy")
		s.later(p.Click("Update").Fill("Note", "b").Press("Preview changes")).Has("Note b")
		s.later(p.Click("Roll back").Press("Roll back")).Has("big ROLLBACK_COMPLETE")
	})
}

const waitCondition = `{Type: AWS::CloudFormation::WaitCondition, CreationPolicy: {ResourceSignal: {Timeout: PT1H}}}`

func TestFirstFailureOfNestedStack(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		s.upload("inner", "Resources:\n  Slow: "+waitCondition+
			"\n  Taken: {Type: AWS::S3::Bucket, Properties: {BucketName: templates}}")
		p := s.later(s.draft("outer", "Resources:\n  Idle: "+waitCondition+"\n  Inner: {Type: AWS::CloudFormation::Stack, "+
			"Properties: {TemplateURL: 'https://s3.test-1.amazonaws.com/templates/inner'}}").Press("Create"))
		p.Has("outer ROLLBACK_COMPLETE", "First failure: Inner › Taken (AWS::S3::Bucket)", "cancelled").
			Click("Open the nested stack").Has("Taken AWS::S3::Bucket CREATE_FAILED").Click("outer")
	})
}

func TestCancelAndContinueRollback(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		const queue = "Resources:\n  Jobs: {Type: AWS::SQS::Queue, Properties: {QueueName: jobs, DelaySeconds: 1}}\n"
		p := s.later(s.draft("app", queue).Press("Create"))
		next := strings.Replace(queue, "1", "2", 1) + "  Slow: " + waitCondition
		p = s.later(s.later(p.Click("Update").Fill("Template", next).Press("Preview changes")).
			Click("Execute").Press("Execute")).Has("app UPDATE_IN_PROGRESS")
		s.Root.JSON("sqs:DeleteQueue", `{"QueueUrl": "jobs"}`).OK()
		p = s.later(p.Click("Cancel update").Press("Cancel update")).
			Has("app UPDATE_ROLLBACK_FAILED", "The rollback has failed too: Jobs").Lacks("First failure")
		s.later(p.Click("Continue rollback").Check("Jobs", true).Press("Continue rollback")).
			Has("app UPDATE_ROLLBACK_COMPLETE").Lacks("failed too")
	})
}

func TestStackLinksToItsResources(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		const template = `Resources:
  Alarm:
    Type: AWS::CloudWatch::Alarm
    Properties: {Namespace: App, MetricName: x, Statistic: Sum, Period: 60, EvaluationPeriods: 1, Threshold: 1,
      ComparisonOperator: GreaterThanThreshold}
  Bucket: {Type: AWS::S3::Bucket}
  Bus: {Type: AWS::Events::EventBus, Properties: {Name: shop}}
  Group: {Type: AWS::IAM::Group}
  Key: {Type: AWS::KMS::Key}
  Logs: {Type: AWS::Logs::LogGroup}
  Pair: {Type: AWS::EC2::KeyPair, Properties: {KeyName: pair}}
  Queue: {Type: AWS::SQS::Queue}
  Retention:
    Type: AWS::Rbin::Rule
    Properties: {ResourceType: EBS_SNAPSHOT, RetentionPeriod: {RetentionPeriodValue: 1, RetentionPeriodUnit: DAYS}}
  Rule: {Type: AWS::Events::Rule, Properties: {EventBusName: !Ref Bus, EventPattern: {source: [app]}}}
  Schedule: {Type: AWS::Events::Rule, Properties: {ScheduleExpression: rate(1 day)}}
  Secret: {Type: AWS::SecretsManager::Secret}
  Setting: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: x}}
  Targets: {Type: AWS::ElasticLoadBalancingV2::TargetGroup, Properties: {VpcId: !Ref Vpc, Protocol: HTTP, Port: 80}}
  Topic: {Type: AWS::SNS::Topic}
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Zone: {Type: AWS::Route53::HostedZone, Properties: {Name: example.com}}
`
		p := s.later(s.draft("all", template).Check("The stack may create IAM resources", true).Press("Create")).
			Has("all CREATE_COMPLETE").Click("Resources")
		frame, linked := strings.Join(s.browser.Get("/stacks").Links(), " ")+" ", 0
		for _, link := range p.Links() {
			if !strings.Contains(frame, link+" ") && !strings.HasPrefix(link, "/stacks") {
				linkedPage := s.browser.Get(link).Is(http.StatusOK)
				if strings.HasPrefix(link, "/key-pairs") {
					linkedPage = linkedPage.Click("pair")
					linkedPage.Click("all").Has("CREATE_COMPLETE") // the tag's value
					linkedPage.Click("Delete").Has("Update the stack instead")
				}
				linkedPage.Has("Managed by the stack all").Lacks("Delete tag").Click("Open the stack").Has("CREATE_COMPLETE")
				linked++
			}
		}
		if want := strings.Count(template, "Type: AWS::"); linked != want {
			t.Errorf("%d resources have links, want %d", linked, want)
		}
	})
}

func TestStackUpdateKeepsOthersParameters(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		const template = `{"Parameters": {"Delay": {"Type": "Number", "Default": 1},
			"Timeout": {"Type": "Number", "Default": 2}}, "Resources": {"Jobs": {"Type": "AWS::SQS::Queue",
			"Properties": {"DelaySeconds": {"Ref": "Delay"}, "VisibilityTimeout": {"Ref": "Timeout"}}}}}`
		p := s.later(s.draft("my jobs", template).Press("Create").Refused("Name", "letters, digits and hyphens").
			Fill("Name", "jobs").Press("Create"))
		stale := p.Click("Update")
		theirs := s.later(p.Click("Update").Fill("Delay", "7").Press("Preview changes"))
		s.later(theirs.Click("Execute").Press("Execute")).Has("UPDATE_COMPLETE")
		s.later(stale.Fill("Timeout", "9").Fill("Name of the change set", "mine").Press("Preview changes")).
			Has("Change set mine", "Delay 7", "Timeout 9")
	})
}
