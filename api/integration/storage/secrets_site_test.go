package storage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/storetest"
)

const (
	secretsDenied    = "AccessDeniedException"
	exists           = "ResourceExistsException"
	invalidParameter = "InvalidParameterException"
	invalidRequest   = "InvalidRequestException"
	limitExceeded    = "LimitExceededException"
	secretsNotFound  = "ResourceNotFoundException"
)

// secretsSite is a cloud whose calendar a test can advance. It must pass eucad check in the end.
type secretsSite struct {
	*servicetest.Site
	t    *testing.T
	dir  string
	days atomic.Int64
}

func newSecretsSite(t *testing.T) *secretsSite {
	t.Parallel()
	s := &secretsSite{t: t}
	s.Site = servicetest.New(t, func(o *sim.Options) {
		s.dir = o.Config.Dir
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().AddDate(0, 0, int(s.days.Load())) })
	})
	t.Cleanup(func() {
		if problems := s.check(); problems != "[]" {
			t.Errorf("eucad check: %s", problems)
		}
	})
	return s
}

func (s *secretsSite) check() string {
	problems, err := storetest.Check(s.t, s.StoreFile())
	s.Must(err)
	return fmt.Sprint(problems)
}

// pass advances the calendar and runs the service's loop once. Unless the operator confirms it, that is a clock jump.
func (s *secretsSite) pass(days int64, confirmed bool) {
	if s.days.Add(days); confirmed {
		_, err := deletion.Watch(s.t.Context(), s.FrontEnd().DB()).Resume(s.t.Context(), false)
		s.Must(err)
	}
	s.StepController("secrets")
}

func (s *secretsSite) changeAccount(change func(*cloud.Account)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		change(&a)
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	}))
}

// secretsCall sends an action on the secret id, if that is not "". Members are pairs of name and value.
func secretsCall(c *servicetest.Client, action, id string, members ...any) *servicetest.Response {
	in := map[string]any{}
	if id != "" {
		in["SecretId"] = id
	}
	for pair := range slices.Chunk(members, 2) {
		in[pair[0].(string)] = pair[1]
	}
	body, err := json.Marshal(in)
	c.Site.Must(err)
	return c.JSON("secretsmanager:"+action, string(body))
}

func version(n int) string { return fmt.Sprintf("%032d", n) }

// create creates a secret with version 1, and put adds version n. Their values are "value-n".
func create(c *servicetest.Client, name string, members ...any) *servicetest.Response {
	return secretsCall(c, "CreateSecret", "",
		append([]any{"Name", name, "SecretString", "value-1", "ClientRequestToken", version(1)}, members...)...)
}

func secretsPut(c *servicetest.Client, id string, n int, members ...any) *servicetest.Response {
	return secretsCall(c, "PutSecretValue", id,
		append([]any{"SecretString", fmt.Sprint("value-", n), "ClientRequestToken", version(n)}, members...)...)
}

func secretsGet(c *servicetest.Client, id string, members ...any) *servicetest.Response {
	return secretsCall(c, "GetSecretValue", id, members...)
}

func tag(key, value string) []any { return []any{map[string]string{"Key": key, "Value": value}} }

func filter(key string, values ...string) []any {
	return []any{map[string]any{"Key": key, "Values": values}}
}
