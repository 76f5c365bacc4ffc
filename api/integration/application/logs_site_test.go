package application

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/logs/wire"
	"eucad/api/service/servicetest"
	"eucad/store/storetest"
	"eucad/store/traffic"
)

const (
	logsDenied   = "AccessDeniedException"
	exists       = "ResourceAlreadyExistsException"
	logsInvalid  = "InvalidParameterException"
	logsNotFound = "ResourceNotFoundException"
)

// logsSite is a cloud in virtual time, whose first account has the group app with the stream web.
type logsSite struct {
	*servicetest.Site
	t   *testing.T
	arn string
}

func run(t *testing.T, test func(*testing.T, *logsSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &logsSite{Site: servicetest.New(t), t: t}
		s.arn = "arn:aws:logs:test-1:" + s.Root.Account + ":log-group:app"
		s.app("CreateLogGroup").OK()
		s.web("CreateLogStream").OK()
		test(t, s)
		if problems, err := storetest.Check(t, s.StoreFile()); err != nil || len(problems) > 0 {
			t.Errorf("eucad check: %v, %v", problems, err)
		}
	})
}

// logsCall sends an action. Members are pairs of name and value, of which later ones win.
func logsCall(c *servicetest.Client, action string, members ...any) *servicetest.Response {
	in := object{}
	for pair := range slices.Chunk(members, 2) {
		in[pair[0].(string)] = pair[1]
	}
	body, err := json.Marshal(in)
	c.Site.Must(err)
	return c.JSON("logs:"+action, string(body))
}

func (s *logsSite) app(action string, members ...any) *servicetest.Response {
	return logsCall(s.Root, action, append([]any{"logGroupName", "app"}, members...)...)
}

func (s *logsSite) web(action string, members ...any) *servicetest.Response {
	return s.app(action, append([]any{"logStreamName", "web"}, members...)...)
}

func event(age time.Duration, message string) object {
	return object{"timestamp": time.Now().Add(-age).UnixMilli(), "message": message}
}

func (s *logsSite) put(events ...object) *servicetest.Response {
	return s.web("PutLogEvents", "logEvents", events)
}

// filter checks the messages of a page, joined, and returns its token.
func (s *logsSite) filter(want string, members ...any) *string {
	s.t.Helper()
	var out wire.FilterLogEventsOutput
	s.app("FilterLogEvents", members...).Decode(&out)
	got := ""
	for _, e := range out.Events {
		got += *e.Message
	}
	if got != want {
		s.t.Errorf("FilterLogEvents %v = %q, want %q", members, got, want)
	}
	return out.NextToken
}

// stored returns a column of all segments.
func (s *logsSite) stored(column string) (all [][]byte) {
	s.Must(s.FrontEnd().Telemetry.Read(s.t.Context(), func(rx traffic.Rx) (err error) {
		all, err = traffic.Column[[]byte](rx, "SELECT "+column+" FROM logs_segment")
		return err
	}))
	return all
}

func (s *logsSite) restart() {
	s.Must(s.Stop())
	s.Must(s.Start(s.t.Context()))
}
