package access

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store/cloud/audit"
)

// It replaces the default logger, so it is not parallel.
func TestAuditTrail(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})))

	s := servicetest.New(t, servicetest.OpenLoopback)
	const externalID, password = "the-external-id", "The-passw0rd"
	arn := addRole(s.Root, "r", trusts(s.Other.Account,
		`"Condition": {"StringEquals": {"sts:ExternalId": "`+externalID+`"}}`), allowDescribe)
	ann := s.Other.AddUser("ann", servicetest.Policy(stsAllowAll))
	assume(ann, arn, "ExternalId", externalID+" ").Fails("ValidationError")
	session := ann.Session(assume(ann, arn, "ExternalId", externalID, "SourceIdentity", "ann"))
	session.Query("iam:ListAccountAliases").Fails("AccessDenied")
	session.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").Fails("UnauthorizedOperation")
	session.JSON("ssm:DescribeParameters", "{}").Fails("AccessDeniedException")
	session.REST("ebs", http.MethodGet, "/snapshots/snap-0123456789abcdef0/blocks", "").Fails("AccessDeniedException")
	session.REST("s3", http.MethodGet, "/", "").Fails("AccessDenied")
	s.Other.Query("iam:CreateLoginProfile", "UserName", "ann", "Password", password)
	s.Other.Query("sts:GetAccessKeyInfo", "AccessKeyId", ann.Secret).Fails("ValidationError")
	i := newIssuer(t, s)
	web, token := i.addRole(stsAllowAll), i.token(nil)
	exchange(&servicetest.Client{Site: s}, web, token).OK()
	exchange(&servicetest.Client{Site: s}, web, token[:len(token)-4]+"AAAA").Fails("InvalidIdentityToken")
	s.Must(s.Stop())

	files, err := filepath.Glob(filepath.Join(filepath.Dir(s.StoreFile()), "audit", "*.jsonl"))
	s.Must(err)
	var events []audit.Event
	for _, name := range append(files, log.Name()) {
		text, err := os.ReadFile(name)
		s.Must(err)
		for _, secret := range []string{externalID, password, ann.Secret, session.Secret, session.Token[:40],
			strings.Split(token, ".")[1][:40]} {
			if strings.Contains(string(text), secret) {
				t.Errorf("%s contains the secret %s", filepath.Base(name), secret)
			}
		}
		for line := range strings.Lines(string(text)) {
			if e := new(audit.Event); name != log.Name() {
				s.Must(json.Unmarshal([]byte(line), e))
				events = append(events, *e)
			}
		}
	}
	expect := func(name string, texts ...string) {
		t.Helper()
		at := slices.IndexFunc(events, func(e audit.Event) bool {
			return e.Name == name && (e.Error == "" || e.Who.Key == session.KeyID)
		})
		if at < 0 {
			t.Fatalf("the trail has no %s", name)
		}
		record, _ := json.Marshal(events[at])
		for _, text := range texts {
			if !strings.Contains(string(record), text) {
				t.Errorf("the record lacks %s: %s", text, record)
			}
		}
	}
	expect("AssumeRole", `"type":"IAMUser"`, `"userName":"ann"`, `"RoleArn":"`+arn, `"accessKeyId":"`+session.KeyID,
		`"recipientAccountId":"`+s.Root.Account)
	expect("AssumeRoleWithWebIdentity", `"type":"WebIdentityUser"`, `"userName":"ann"`, `"accessKeyId":"ASIA`)
	for _, name := range []string{"ListAccountAliases", "CreateVpc", "DescribeParameters", "ListSnapshotBlocks",
		"ListBuckets"} {
		expect(name, `"type":"AssumedRole"`, `:assumed-role/r/job"`, `"sessionIssuer":{"type":"Role"`,
			`"sourceIdentity":"ann"`, `"errorMessage":"`, "is not authorized to perform")
	}
}
