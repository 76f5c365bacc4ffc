package integration

import (
	"context"
	"encoding/csv"
	"net/http"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/api/console/consoletest"
	"eucad/store"
	"eucad/store/cloud/usage"
)

func TestClassOfAccounts(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Operator()
	form := b.Get("/operator/accounts").Click("Create several").Fill("Names", " \n").Press("Create").
		Refused("Names", "no names")
	form = form.Fill("Names", "ann\r\n\r\nCy Lee\r\nann\r\nsecond\r\nbo\tbo@example.com\r\n"+hostile).
		Fill("Limits of each account", "vcpus=two memory=1").Press("Create").Is(http.StatusUnprocessableEntity).
		Has("No account was created", `Line 3: Invalid account name "Cy Lee"`, "Line 4: ann is already on line 1",
			"Line 5: The account second already exists", "Line 6:", "several columns", "Line 7:", "Limits: vcpus=two",
			`Limits: Unknown limit "memory"`)
	b.Get("/operator/accounts?q=ann").Has("Nothing matches")
	form.Fill("Names", strings.Repeat("a\n", admin.MaxBatchAccounts+1)).Press("Create").Refused("Names", "too long")

	created := form.Fill("Names", "\uFEFFann\r\n\r\n  bo\u00a0\t\t\r\n\"cy-lee\",\rdee").
		Fill("Limits of each account", "vcpus = 2 \\\n object-gib=5").Press("Create").Has("Created 4 accounts")
	rows, err := csv.NewReader(strings.NewReader(created.Text("pre"))).ReadAll()
	if err != nil || len(rows) != 5 || rows[3][0] != "cy-lee" {
		t.Fatalf("the download is %q, %v", rows, err)
	}
	student := s.Browser()
	student.Get("/login/key").Fill("Access key ID", rows[3][2]).Fill("Secret access key", rows[3][3]).Press("Log in")
	student.Get("/quotas?q=vcpus").Has("vcpus Compute 0 of 2", "eucad account limit cy-lee")
	student.Get("/event-history").Has("CreateAccount", "SetLimits").Lacks("CreateAccounts")
	student.Get("/buckets/_create").Fill("Name", "homework").Press("Create")
	student.Send(http.MethodPut, "/buckets/homework/content?key=a", strings.NewReader("text"))
	student.Get("/quotas?q=object-gib").Has("object-gib Storage 1 of 5")

	account := "/operator/accounts/" + rows[3][1]
	b.Get(account + "?q=object-gib").Has("object-gib 1 of 5")
	b.Get(account).Click("Delete").Has("bucket: 1")

	form = b.Get(account).Click("Edit several")
	b.Get(form.URL).Fill("key-pairs", "7").Press("Save").Has("Saved key-pairs=7.")
	form.Fill("vcpus", "4").Fill("gp3-gib", "-1").Press("Save").Refused("gp3-gib", "non-negative").
		Fill("gp3-gib", "unlimited").Press("Save").Has("vcpus=4", "gp3-gib=unlimited").Lacks("key-pairs=")
	student.Get("/quotas?q=key-pairs").Has("0 of 7")
}

func TestUsageOfMessagesAndAccounts(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Must(s.Write(t.Context(), func(_ context.Context, tx store.Tx) error {
		count := func(account, what string, n int64) {
			tx.Meter(usage.Event{Account: account, ID: what, Op: usage.Takes, N: n, Kind: usage.Kind{What: what}})
		}
		count(s.Root.Account, usage.SQSRequests, 30)
		count(s.Root.Account, usage.SNSRequests, 4)
		count(s.Other.Account, usage.Events, 5)
		return nil
	}))
	s.Login(s.Root).Get("/usage?by=usage-type").
		Has("SQS: Requests-RBP 30.00 Requests", "SNS: Requests-Tier1 4.00 Requests").Lacks("Hrs")
	report := s.Operator().Get("/operator/usage").Has("first sqs-requests – 30 requests", "second events – 5 requests")
	report.Fill("Account", "second").Press("Show").Has("5 requests").Lacks("30 requests").
		Fill("From", "soon").Press("Show").Has("Invalid time")
}
