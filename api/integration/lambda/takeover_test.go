package lambda

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	sqs "eucad/api/sqs/wire"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/storetest"
)

// Each leader loses the database without warning, while calls are running, throttled and waiting for a retry. The
// election is left to the tests of roles/frontend/lead.
func TestAcceptedCallsSurviveTakeovers(t *testing.T) {
	tier.Require(t, tier.Postgres)
	link := pgtest.NewLink(storetest.Database(t))
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		var tried sync.Map
		s.run("f", func(c lambdatest.Call) ([]byte, error) {
			time.Sleep(3 * time.Second)
			if _, again := tried.LoadOrStore(c.RequestID, true); !again && strings.Contains(string(c.Payload), "fails") {
				return nil, errors.New("once")
			}
			return c.Payload, nil
		})
		s.Root.Query("iam:PutRolePolicy", "RoleName", "run", "PolicyName", "send", "PolicyDocument",
			allow("sqs:SendMessage", "*")).OK()
		results := s.addQueue("results")
		s.send(&wire.PutFunctionEventInvokeConfigInput{FunctionName: new("f"),
			DestinationConfig: &wire.DestinationConfig{OnSuccess: &wire.OnSuccess{Destination: &results}}}).OK()
		s.send(&wire.PutFunctionConcurrencyInput{FunctionName: new("f"), ReservedConcurrentExecutions: new(int64(3))}).OK()

		unfinished := map[string]bool{}
		for round, delay := range []time.Duration{0, 2 * time.Second, 5 * time.Second, 9 * time.Second} {
			for n, kind := range []string{"fails", "works", "works", "fails", "works"} {
				payload := fmt.Sprintf(`"%d.%d %s"`, round, n, kind)
				s.invokeLater("f", payload)
				unfinished[payload] = true
			}
			time.Sleep(delay)
			link.SetCut(true)
			if r := s.send(&wire.InvokeInput{FunctionName: new("f"), InvocationType: new("Event")}); r.Code() == "" {
				s.t.Error("a call is accepted without a database")
			}
			s.Stop() // which fails to store anything
			link.SetCut(false)
			s.Must(s.Start(s.t.Context()))
		}

		for end := time.Now().Add(15 * time.Minute); len(unfinished) > 0 && time.Now().Before(end); {
			var out sqs.ReceiveMessageOutput
			s.receive(results).Decode(&out)
			for _, m := range out.Messages {
				var record struct{ ResponsePayload json.RawMessage }
				s.Must(json.Unmarshal([]byte(*m.Body), &record))
				delete(unfinished, string(record.ResponsePayload))
				s.call("sqs:DeleteMessage", members{"QueueUrl": results, "ReceiptHandle": m.ReceiptHandle}).OK()
			}
		}
		if len(unfinished) > 0 {
			s.t.Errorf("these calls have no result: %v", slices.Sorted(maps.Keys(unfinished)))
		}
	}, func(o *sim.Options) { o.Config.Database, o.Database = link.Database.String(), link.Database })
}
