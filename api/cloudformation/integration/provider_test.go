package integration

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
)

func unquote(c *cfntest.Cloud, text string) (plain string) {
	c.Must(json.Unmarshal([]byte(`"`+text+`"`), &plain))
	return plain
}

// respond sends an unsigned PUT to a wait handle or a response URL.
func respond(c *cfntest.Cloud, location, body string) *servicetest.Response {
	u, err := url.Parse(location)
	c.Must(err)
	return (&servicetest.Client{Site: c.Site}).REST("", http.MethodPut, u.RequestURI(), body)
}

func TestWaitConditions(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `Resources:
  Handle: {Type: AWS::CloudFormation::WaitConditionHandle}
  Wait: {Type: AWS::CloudFormation::WaitCondition, Properties: {Handle: !Ref Handle, Count: 2, Timeout: 60}}
Outputs: {Data: {Value: !GetAtt Wait.Data}}`
		start := func(name string) (*cfntest.Stack, string) {
			s := c.Stack(name)
			s.Start("CreateStack", template).OK()
			awaitResource(s, "Wait", "CREATE_IN_PROGRESS")
			return s, s.PhysicalID("Handle")
		}
		const first = `{"Status": "SUCCESS", "UniqueId": "a", "Data": "one"}`
		s, handle := start("good")
		respond(c, handle[:len(handle)-4], first).Fails("AccessDenied")
		respond(c, handle, "done").Fails("ValidationError")
		respond(c, handle, first).OK()
		respond(c, handle, `{"Status": "SUCCESS", "UniqueId": "b", "Data": "two"}`).OK()
		if got := s.Expect("CREATE_COMPLETE").Outputs()["Data"]; got != `{"a":"one","b":"two"}` {
			c.T.Errorf("Data = %s", got)
		}
		respond(c, handle, first).Fails("AccessDenied")

		s, handle = start("late")
		respond(c, handle, first).OK()
		respond(c, handle, first).OK()
		s.Expect("ROLLBACK_COMPLETE", "Received 1 conditions when expecting 2")

		s, handle = start("bad")
		respond(c, handle, `{"Status": "FAILURE", "UniqueId": "a", "Reason": "no disk"}`).OK()
		s.Expect("ROLLBACK_COMPLETE", "no disk")

		s = c.Stack("policy")
		s.Start("CreateStack", valueTemplate("p", "1", waitsAfterValue)).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		s.Call("SignalResource", "--LogicalResourceId=Value", "--UniqueId=i", "--Status=SUCCESS").Fails("ValidationError")
		s.Call("SignalResource", "--LogicalResourceId=Gate", "--UniqueId=i", "--Status=SUCCESS").OK()
		s.Expect("CREATE_COMPLETE", "Received SUCCESS signal with UniqueId i")
	})
}

func TestCustomResources(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		topic, next := subscribedQueue(c)
		template := func(size string, more ...string) string {
			return valueTemplate("p", "!GetAtt Thing.Answer", "\n  Thing: {Type: Custom::Thing, Properties: {ServiceToken: '"+
				topic+"', ServiceTimeout: 60, Size: "+size+"}}", strings.Join(more, ""))
		}
		// serve expects a request's type, physical ID and sizes, and sends the response.
		serve := func(want, response string) {
			c.T.Helper()
			var r struct {
				RequestType, PhysicalResourceId, ResponseURL string
				ResourceProperties, OldResourceProperties    map[string]string
			}
			c.Must(json.Unmarshal([]byte(next()), &r))
			got := strings.Fields(r.RequestType + " " + r.PhysicalResourceId + " " + r.OldResourceProperties["Size"] + " " +
				r.ResourceProperties["Size"])
			if strings.Join(got, " ") != want {
				c.T.Fatalf("request = %s, want %s", got, want)
			}
			respond(c, r.ResponseURL, response).OK()
		}
		success := func(id, answer string) string {
			return `{"Status": "SUCCESS", "PhysicalResourceId": "` + id + `", "Data": {"Answer": "` + answer + `"}}`
		}
		s := c.Stack("s")
		s.Start("CreateStack", template("1")).OK()
		serve("Create 1", success("a", "first"))
		s.Expect("CREATE_COMPLETE")
		expectValue(c, "p", "first")

		s.Start("UpdateStack", template("2")).OK()
		serve("Update a 1 2", `{"Status": "FAILED", "Reason": "too large"}`)
		serve("Update a 2 1", success("a", "first"))
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "too large")

		// A new physical ID is a replacement, of which a rollback deletes the new resource.
		s.Start("UpdateStack", template("2", failsAfterValue)).OK()
		serve("Update a 1 2", success("b", "second"))
		serve("Delete b 2", success("b", ""))
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectValue(c, "p", "first")

		s.Start("UpdateStack", template("2")).OK()
		serve("Update a 1 2", success("c", "third"))
		serve("Delete a 1", success("a", ""))
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "p", "third")

		s.Call("DeleteStack").OK()
		s.Expect("DELETE_FAILED", "did not receive a response")
		s.Delete("--DeletionMode=FORCE_DELETE_STACK")
	})
}

// This is how a provider empties a bucket before the stack deletes it.
func TestReplacedCustomResourceIsDeletedBeforeItsDependencies(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		topic, next := subscribedQueue(c)
		template := func(name string) string {
			return valueTemplate(name, "1", "\n  Thing: {Type: Custom::Thing, Properties: {ServiceToken: '"+topic+
				"', Uses: !Ref Value}}")
		}
		serve := func(id string) {
			var r struct{ ResponseURL string }
			c.Must(json.Unmarshal([]byte(next()), &r))
			time.Sleep(10 * time.Second)
			expectValue(c, "old", "1")
			respond(c, r.ResponseURL, `{"Status": "SUCCESS", "PhysicalResourceId": "`+id+`"}`).OK()
		}
		s := c.Stack("s")
		s.Start("CreateStack", template("old")).OK()
		serve("a")
		s.Expect("CREATE_COMPLETE").Start("UpdateStack", template("new")).OK()
		serve("b")
		serve("a")
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "old", "")
	})
}
