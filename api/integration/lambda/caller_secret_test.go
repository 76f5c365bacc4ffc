package lambda

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/lambda/lambdatest"
	secrets "eucad/api/secretsmanager/wire"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/base/clock"
)

const allSteps = "createSecret setSecret testSecret finishSecret"

type rotationEvent struct{ SecretID, ClientRequestToken, Step, RotationToken string }

// A rotator follows AWS's template for rotation functions. Its new value is the version's ID.
type rotator struct {
	*recorder
	failing atomic.Value // a step
}

func (s *site) secret(action string, in members) *servicetest.Response {
	all := members{"SecretId": "db"}
	maps.Copy(all, in)
	return s.call("secretsmanager:"+action, all)
}

func (s *site) describeSecret() (out secrets.DescribeSecretOutput) {
	s.secret("DescribeSecret", nil).Decode(&out)
	return out
}

func (r *rotator) handle(c lambdatest.Call) ([]byte, error) {
	var e rotationEvent
	json.Unmarshal(c.Payload, &e) // the steps then fail
	time.Sleep(time.Second)
	if e.Step == r.failing.Load() {
		return nil, errors.New("failed")
	}
	described := r.secret("DescribeSecret", members{"SecretId": e.SecretID})
	pending := r.secret("GetSecretValue", members{"VersionId": e.ClientRequestToken, "VersionStage": "AWSPENDING"})
	result := pending
	switch {
	case !strings.Contains(described.Body, e.ClientRequestToken+`":["AWSPENDING"]`):
		return nil, errors.New("the version is not pending")
	case e.Step == "createSecret" && pending.Code() == notFound:
		result = r.secret("PutSecretValue", members{"ClientRequestToken": e.ClientRequestToken,
			"RotationToken": e.RotationToken, "SecretString": e.ClientRequestToken, "VersionStages": []string{"AWSPENDING"}})
	case e.Step == "finishSecret":
		current := r.secret("GetSecretValue", nil).Field("VersionId")
		result = r.secret("UpdateSecretVersionStage", members{"VersionStage": "AWSCURRENT",
			"MoveToVersionId": e.ClientRequestToken, "RemoveFromVersionId": current})
	}
	if result.Code() != "" {
		r.t.Errorf("%s: %s", e.Step, result.Body)
	}
	return nil, nil
}

func (r *rotator) wantSteps(wait time.Duration, want string) {
	r.t.Helper()
	var steps []string
	for _, payload := range r.take(wait) {
		var e rotationEvent
		r.Must(json.Unmarshal([]byte(payload), &e))
		steps = append(steps, e.Step)
	}
	if got := strings.Join(steps, " "); got != want {
		r.t.Fatalf("steps = %q, want %q", got, want)
	}
}

func (r *rotator) wantValue(want string) {
	r.t.Helper()
	r.secret("GetSecretValue", nil).OK(`"SecretString":"` + want + `"`)
}

func TestRotationOfSecrets(t *testing.T) {
	var ahead atomic.Int64
	inSite(t, func(s *site) {
		const badRequest, wait = "InvalidRequestException", 20 * time.Second
		s.addNode("n1", 4)
		r := &rotator{}
		r.recorder = s.record("rotate", r.handle)
		restart := func(after time.Duration) {
			s.Must(s.Stop())
			ahead.Add(int64(after))
			s.Must(s.Start(s.t.Context()))
		}
		arn := s.call("secretsmanager:CreateSecret", members{"Name": "db", "SecretString": "first",
			"ClientRequestToken": strings.Repeat("0", 32)}).OK().Field("ARN")
		in := members{"RotationLambdaARN": r.arn, "RotateImmediately": false,
			"RotationRules": members{"ScheduleExpression": "rate(4 hours)"}}
		s.secret("RotateSecret", in).Fails(denied, "cannot invoke")
		r.permit("secretsmanager", arn)
		s.secret("RotateSecret", members{"RotationLambdaARN": "rotate"}).Fails(badRequest, "ARN")
		s.secret("RotateSecret", members{"RotationRules": members{"ScheduleExpression": "rate(1 hour)"}}).
			Fails("InvalidParameterException", "4 hours")
		s.Root.AddUser("keeper", allow("secretsmanager:*", "*")).
			JSON("secretsmanager:RotateSecret", `{"SecretId": "db", "RotationLambdaARN": "`+r.arn+`"}`).
			Fails(denied, "lambda:InvokeFunction")

		s.secret("RotateSecret", in).OK()
		r.wantSteps(wait, "testSecret")
		if d := s.describeSecret(); len(d.VersionIdsToStages) != 1 || d.LastRotatedDate != nil || !*d.RotationEnabled {
			s.t.Errorf("after the test: %s", s.secret("DescribeSecret", nil).Body)
		}
		s.call("secretsmanager:ListSecrets", members{}).OK(r.arn, "rate(4 hours)", "NextRotationDate")

		slow := s.record("slow", sleeps(25*time.Second))
		other := s.call("secretsmanager:CreateSecret", members{"Name": "other"}).OK().Field("ARN")
		slow.permit("secretsmanager", other)
		s.secret("RotateSecret", members{"SecretId": other, "RotationLambdaARN": slow.arn}).OK()
		slow.wantCall(`"SecretId":"`+other+`","Step":"createSecret"`, `"RotationToken":"`)

		token := members{"ClientRequestToken": strings.Repeat("1", 32)}
		s.secret("RotateSecret", token).OK()
		r.wantSteps(wait/2, allSteps) // the other secret's first step still runs
		r.wantValue(strings.Repeat("1", 32))
		s.secret("CancelRotateSecret", members{"SecretId": other}).OK()
		slow.wantNoCall(wait)
		s.secret("GetSecretValue", members{"VersionStage": "AWSPREVIOUS"}).OK("first")
		s.secret("RotateSecret", token).OK()
		r.wantSteps(wait, "")
		s.secret("PutSecretValue", members{"ClientRequestToken": strings.Repeat("2", 32), "SecretString": "late",
			"RotationToken": strings.Repeat("2", 36)}).Fails(badRequest, "RotationToken")

		r.failing.Store("setSecret")
		stuck := s.secret("RotateSecret", nil).OK().Field("VersionId")
		r.wantSteps(90*time.Second, "createSecret setSecret createSecret setSecret")
		s.secret("RotateSecret", nil).Fails(badRequest, "reattempted")
		r.wantSteps(wait, "createSecret setSecret")
		s.secret("CancelRotateSecret", nil).OK(stuck)
		r.wantSteps(2*time.Minute, "")
		r.wantValue(strings.Repeat("1", 32))

		r.failing.Store("")
		s.secret("RotateSecret", nil).OK(stuck)
		r.wantSteps(time.Second/2, "createSecret")
		r.failing.Store("createSecret") // the handler must not call a cloud that has stopped
		restart(0)
		r.failing.Store("")
		r.wantSteps(2*time.Minute, allSteps)
		r.wantValue(stuck)

		before := s.describeSecret()
		restart(4 * time.Hour)
		r.wantSteps(2*time.Minute, allSteps)
		after := s.describeSecret()
		if !after.LastRotatedDate.After(*before.LastRotatedDate) ||
			!after.NextRotationDate.After(*before.NextRotationDate) ||
			!slices.Equal(after.VersionIdsToStages[stuck], []string{"AWSPREVIOUS"}) {
			s.t.Errorf("after the scheduled rotation: %s", s.secret("DescribeSecret", nil).Body)
		}
	}, func(o *sim.Options) {
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) })
	})
}
