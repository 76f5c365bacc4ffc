package integration

import (
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/roles/sim"
	"eucad/store/backup"
)

// simulateRestores gives a test a function that makes a backup, and returns one that restores it in place.
func simulateRestores(t *testing.T, test func(c *cfntest.Cloud, backUp func() (restore func()))) {
	var dir string
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		test(c, func() func() {
			path, err := backup.Make(c.T.Context(), dir, nil, time.Now())
			c.Must(err)
			return func() {
				c.Must(c.Stop())
				time.Sleep(time.Second) // the replaced files are named by the time
				_, err := backup.RestoreFrom(c.T.Context(), dir, path, backup.RestoreOptions{}, time.Now())
				c.Must(err)
				c.Must(c.Start(c.T.Context()))
			}
		})
	}, func(o *sim.Options) { dir, o.Config.Database = o.Config.Dir, "" })
}

func TestRestoreStopsAnOperation(t *testing.T) {
	simulateRestores(t, func(c *cfntest.Cloud, backUp func() func()) {
		s := c.Stack("s").Create(valueTemplate("old", "1"))
		s.Start("UpdateStack", valueTemplate("new", "2", waitsAfterValue)).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		backUp()()
		s.Expect("UPDATE_FAILED", "restored from a backup", "rollback disabled")
		expectValue(c, "old", "1")
		expectValue(c, "new", "2")
		s.Call("RollbackStack").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectValue(c, "old", "1")
		expectValue(c, "new", "")
	})
}

func TestRestoredStackKeepsNewerResourcesOfItsNames(t *testing.T) {
	const named = `
  Queue: {Type: AWS::SQS::Queue, Properties: {QueueName: q}}
  Policy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Queue]
      PolicyDocument: {Statement: [{Sid: Kept, Effect: Deny, Principal: "*", Action: "sqs:PurgeQueue", Resource: "*"}]}
  Group: {Type: AWS::Logs::LogGroup, Properties: {LogGroupName: g}}
  Stream: {Type: AWS::Logs::LogStream, Properties: {LogGroupName: !Ref Group, LogStreamName: s}}
  Bucket: {Type: AWS::S3::Bucket, Properties: {BucketName: bucket}}
  BucketPolicy:
    Type: AWS::S3::BucketPolicy
    Properties:
      Bucket: !Ref Bucket
      PolicyDocument:
        Statement: [{Sid: Kept, Effect: Deny, Principal: "*", Action: "s3:PutObject", Resource: !Sub "${Bucket.Arn}/*"}]`
	const unique = "\n  Unique: {Type: AWS::SSM::Parameter, Properties: {Name: unique, Type: String, Value: x}}"
	simulateRestores(t, func(c *cfntest.Cloud, backUp func() func()) {
		old := c.Stack("old").Create(valueTemplate("p", "older", named, unique))
		restore := backUp()
		old.Delete()
		queue := c.Stack("new").Create(valueTemplate("p", "newer", named)).PhysicalID("Queue")
		queue = `{"QueueUrl": "` + queue + `", `
		c.Root.JSON("sqs:SendMessage", queue+`"MessageBody": "newer"}`).OK()
		restore()
		restore() // the replaced store now has the old stack's resources too
		expectValue(c, "unique", "x")

		old.Delete().Expect("DELETE_COMPLETE", "Queue DELETE_SKIPPED", "may be newer")
		expectValue(c, "unique", "")
		expectValue(c, "p", "newer")
		c.Root.JSON("sqs:ReceiveMessage", queue+`"WaitTimeSeconds": 1}`).OK("newer")
		c.Root.JSON("sqs:GetQueueAttributes", queue+`"AttributeNames": ["Policy"]}`).OK("Kept")
		c.Root.JSON("logs:DescribeLogStreams", `{"logGroupName": "g"}`).OK(`"logStreamName":"s"`)
		c.Root.REST("s3", "GET", "/bucket?policy=", "").OK("Kept")
	})
}

func TestUpdateFinishesACleanupThatARestoreHasStopped(t *testing.T) {
	simulateRestores(t, func(c *cfntest.Cloud, backUp func() func()) {
		const vpc = "\n  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}"
		s := c.Stack("s").Create(valueTemplate("p", "1", vpc))
		id := s.PhysicalID("Vpc")
		subnet := c.Root.Query("ec2:CreateSubnet", "VpcId", id, "CidrBlock", "10.0.0.0/24").OK().Field("subnetId")
		s.Start("UpdateStack", valueTemplate("p", "1")).OK()
		awaitResource(s, "Vpc", "DELETE_IN_PROGRESS")
		backUp()()
		s.Expect("UPDATE_COMPLETE", "The next update deletes them")
		c.Root.Query("ec2:DeleteSubnet", "SubnetId", subnet).OK()

		set := s.Start("CreateChangeSet", valueTemplate("p", "1"), "--ChangeSetName=c").OK().Field("Id")
		if got := changes(c, set); !strings.HasPrefix(got, "{Remove Vpc Delete") {
			c.T.Errorf("changes = %s, want the removal of the VPC", got)
		}
		s.Call("ExecuteChangeSet", "--ChangeSetName=c").OK()
		s.Expect("UPDATE_COMPLETE")
		c.Root.Query("ec2:DescribeVpcs", "VpcId.1", id).Fails("InvalidVpcID.NotFound")
	})
}

func TestRestoredTemplateDoesNotLiftRetain(t *testing.T) {
	const kept = "\n  Kept: {Type: AWS::SSM::Parameter, Properties: {Name: kept, Type: String, Value: x}"
	simulateRestores(t, func(c *cfntest.Cloud, backUp func() func()) {
		s := c.Stack("s").Create(valueTemplate("p", "1", kept+"}"))
		restore := backUp()
		s.Start("UpdateStack", valueTemplate("p", "1", kept+", DeletionPolicy: Retain}")).OK()
		s.Expect("UPDATE_COMPLETE")
		restore()
		s.Start("UpdateStack", valueTemplate("p", "2", kept+"}")).OK()
		s.Expect("UPDATE_COMPLETE")
		s.Delete()
		expectValue(c, "kept", "x")
	})
}
