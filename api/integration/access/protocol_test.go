package access

import (
	"bytes"
	"compress/gzip"
	"context"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/query"
	"eucad/api/service/servicetest"
)

func TestRouting(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	s.Root.Query("sqs:CreateQueue", "QueueName", "jobs").OK()
	queue, anybody := "/"+s.Root.Account+"/jobs", &servicetest.Client{Site: s}
	s.Root.REST("sqs", http.MethodPost, queue, "Action=SendMessage&MessageBody=hello").OK()
	s.Root.REST("sqs", http.MethodGet, queue+"?Action=ReceiveMessage", "").OK("<Body>hello</Body>")
	s.Root.REST("s3", http.MethodGet, queue, "").Fails("NoSuchBucket")
	anybody.REST("", http.MethodGet, queue, "").Fails("NoSuchBucket")
	anybody.REST("", http.MethodGet, "/?Action=ConfirmSubscription", "").Fails("MissingParameter", "sns.amazonaws.com")
	anybody.REST("", http.MethodGet, "/?Action=ListTopics", "").Fails("MissingAuthenticationToken")

	s.Root.Query("ec2:DescribeTags", "Version", "2011-01-01").OK("ec2.amazonaws.com")
	s.Root.Query("autoscaling:DescribeTags").OK("autoscaling.amazonaws.com")

	const missing = "AWS.SimpleQueueService.NonExistentQueue"
	s.Root.Query("sqs:GetQueueUrl", "QueueName", "none").Fails(missing)
	r := s.Root.JSON("sqs:GetQueueUrl", `{"QueueName": "none"}`).Fails(missing, "com.amazonaws.sqs#QueueDoesNotExist")
	if got := r.Header.Get("Content-Type"); got != "application/x-amz-json-1.0" {
		t.Errorf("the content type is %s", got)
	}
}

func TestBodyLimits(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	compress := func(padding int) string {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		z.Write([]byte("Action=ListMetrics" + strings.Repeat("&", padding)))
		s.Must(z.Close())
		return b.String()
	}
	send := func(c *servicetest.Client, body string) *servicetest.Response {
		return c.REST("monitoring", http.MethodPost, "/", body, "Content-Encoding", "gzip")
	}
	send(s.Root, compress(1000)).OK("ListMetricsResult")
	send(s.Root, compress(query.MaxLargeBody)).Fails("InvalidRequest", "larger")
	send(s.Root, compress(1000)[:20]).Fails("InvalidRequest")
	send(s.Root, "Action=ListMetrics").Fails("InvalidRequest", "gzip")
	send(&servicetest.Client{Site: s}, compress(0)).Fails("InvalidRequest", "signature")

	padded := strings.Repeat(" ", query.MaxBody) + "{}"
	s.Root.JSON("logs:ListLogGroups", padded).Fails("InvalidRequest", "larger")
	s.Root.JSON("logs:PutLogEvents", padded).Fails("InvalidParameterException", "logEvents")
	many := strings.Repeat("{},", query.MaxBody)
	s.Root.JSON("logs:PutLogEvents", `{"logEvents": [`+many+`{}]}`).Fails("SerializationException", "values")
	s.Root.JSON("logs:PutLogEvents", `{"logGroupName": "\"`+many+`"}`).Fails("InvalidParameterException")
}

func TestLongPollsEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := servicetest.New(t)
		queue := s.Root.Query("sqs:CreateQueue", "QueueName", "jobs").OK().Field("QueueUrl")
		poll := func(when string, want time.Duration) {
			start := time.Now()
			s.Root.Query("sqs:ReceiveMessage", "QueueUrl", queue, "WaitTimeSeconds", "20").OK()
			if took := time.Since(start).Truncate(time.Second); took != want {
				t.Errorf("%s, a poll takes %s of virtual time, want %s", when, took, want)
			}
		}
		poll("undisturbed", 20*time.Second)

		client, leave := context.WithTimeout(t.Context(), 3*time.Second)
		defer leave()
		s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.API().ServeHTTP(w, r.WithContext(client))
		})
		poll("when its client leaves", 3*time.Second)

		s.Handler = nil
		time.AfterFunc(5*time.Second, s.FrontEnd().EndPolls)
		poll("before a handover", 5*time.Second)
		poll("during a handover", 0)
	})
}

func TestOnlyDenialsOfTheDataPlaneAreAudited(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	queue := s.Root.Query("sqs:CreateQueue", "QueueName", "jobs").OK().Field("QueueUrl")
	s.Root.Query("sqs:SendMessage", "QueueUrl", queue, "MessageBody", "secret").OK()
	s.Other.Query("sqs:SendMessage", "QueueUrl", queue, "MessageBody", "secret").Fails("AccessDenied")
	s.Must(s.Stop())
	trail := ""
	s.Must(filepath.WalkDir(filepath.Join(filepath.Dir(s.StoreFile()), "audit"),
		func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(path)
			trail += string(text)
			return err
		}))
	for text, want := range map[string]int{`"CreateQueue"`: 1, `"SendMessage"`: 1, `"AccessDenied"`: 1, "secret": 0} {
		if got := strings.Count(trail, text); got != want {
			t.Errorf("%s is there %d times, want %d:\n%s", text, got, want, trail)
		}
	}
}
