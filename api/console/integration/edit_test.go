package integration

import (
	"net/http"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestEditBucket(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/buckets/_create").Fill("Name", "site").Press("Create").Click("Settings").Has("Private")
	p.Click("Edit versioning").Press("Save").Has("Versioning is off").
		Click("Edit versioning").Check("Enabled", true).Press("Save").Has("Versioning is enabled")
	s.Root.REST("s3", http.MethodGet, "/site?versioning=", "").OK("Enabled")
	public := servicetest.Policy(
		`"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*"`)
	p.Click("Edit policy").Fill("Document", "{").Press("Save").Refused("Document", "").
		Fill("Document", public).Press("Save").Is(http.StatusUnprocessableEntity).Has("BlockPublicPolicy")
	p.Click("Edit public access").Check("Refuse a new public policy", false).
		Check("Let only this account use an existing public policy", false).Press("Save").
		Has("Refuse new public ACLs Yes", "Refuse a new public policy No").
		Click("Edit policy").Fill("Document", public).Press("Save").Has("site Public", "s3:GetObject").
		Click("Edit policy").Fill("Document", "").Press("Save").Has("Deleted the policy", "Private")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit versioning", "Edit public access", "Edit policy")
}

func TestEditIAMEntities(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	for _, list := range []string{"/users", "/groups"} {
		b.Get(list+"/~create").Fill("Name", "old").Press("Create").Click("Edit").Fill("Name", "a b").Press("Save").
			Refused("Name", "").Fill("Name", "new").Press("Save").Has(strings.TrimSuffix(list[1:], "s") + "/new")
	}
	b.Get("/roles/~create").Fill("Name", "app").Fill("Description", "first").Press("Create").Click("Edit").
		Fill("Longest session in seconds", "1").Press("Save").Refused("Longest session in seconds", "3600").
		Fill("Longest session in seconds", "7200").Press("Save").Has("first").
		Click("Edit").Fill("Description", "").Press("Save").Lacks("first")
	s.Root.Query("iam:GetRole", "RoleName", "app").OK("7200")
}

func TestEditingKeepsWhatFormsDoNotShow(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	queue := "arn:aws:sqs:test-1:" + s.Root.Account + ":"
	s.Root.JSON("events:PutRule", `{"Name": "daily", "ScheduleExpression": "rate(1 day)"}`).OK()
	s.Root.JSON("events:PutTargets", `{"Rule": "daily", "Targets": [{"Id": "1", "Arn": "`+queue+`a", "Input": "42",
		"RetryPolicy": {"MaximumEventAgeInSeconds": 86400}, "DeadLetterConfig": {"Arn": "`+queue+`dead"}}]}`).OK()
	b.Get("/event-rules").Click("daily").Click("Edit target").Fill("Target", queue+"b").Press("Save").
		Has(queue + "b 42 " + queue + "dead").Lacks(queue + "a")
	s.Root.JSON("events:ListTargetsByRule", `{"Rule": "daily"}`).OK("86400")
	b.Get("/event-rules").Click("default").Click("Edit").Fill("Description", "ours").Press("Save").Has("Description ours")

	s.Root.JSON("logs:CreateLogGroup", `{"logGroupName": "app", "tags": {"team": "blue"}}`).OK()
	s.Root.JSON("logs:PutMetricFilter", `{"logGroupName": "app", "filterName": "errors", "filterPattern": "ERROR",
		"metricTransformations": [{"metricNamespace": "App", "metricName": "Errors", "metricValue": "1",
		"defaultValue": 0, "unit": "Count"}]}`).OK()
	b.Get("/log-groups/detail?name=app").Click("Edit filter").Fill("Filter pattern", "FATAL").Press("Save").
		Has("errors FATAL Errors App 1").Click("Edit tag").Press("Save").Has("team blue").
		Click("Edit tag").Fill("Value", "red").Press("Save").Has("team red")
	s.Root.JSON("logs:DescribeMetricFilters", `{"logGroupName": "app"}`).OK(`"defaultValue":0`, `"unit":"Count"`)
}

func TestImportImageAndLaunchIntoReservation(t *testing.T) {
	t.Parallel()
	s, _ := importSite(t)
	b := s.Login(s.Root)
	s.Root.REST("s3", http.MethodPut, "/disks", "").OK()
	s.Root.REST("s3", http.MethodPut, "/disks/a.raw", strings.Repeat("disk", 128)).OK()
	tasks := b.Get("/images").Click("Import image").Fill("Disk", "s3://missing/a.raw").Press("Import").
		Refused("Disk", "does not exist").Fill("Disk", "s3://disks/a.raw").Press("Import").Has("s3://disks/a.raw")
	s.AwaitAnswer("<status>completed", "ec2:DescribeImportImageTasks")
	image := s.Root.Query("ec2:DescribeImportImageTasks").Field("imageId")
	b.Get(tasks.URL).Has("completed").Click(image).Click("Edit").Fill("Description", "ours").Press("Save").
		Has("Description ours").Click("Edit").Fill("Description", "").Press("Save").Lacks("ours")

	s.Equip()
	b.Get("/reservations/create").Fill("Instance type", "t3.nano").
		Check("Only instances that name the reservation", true).Press("Create").Click("Launch instances").
		Has("in test-1a").Fill("Name", "web").Fill("Image", image).Fill("Number of instances", "2").
		Press("Launch").Refused("Number of instances", "").Fill("Number of instances", "1").Press("Launch").
		Has("0 of 1", "web i-")
}
