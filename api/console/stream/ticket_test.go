package stream

import (
	"testing"
	"time"

	"eucad/api/connect"
)

func TestTicketsExpireAndAreLimited(t *testing.T) {
	var ts tickets
	start, grant := time.Unix(1000, 0), new(connect.Grant)
	mine, others := scope{"a", "session", "i-1", "serial"}, scope{"b", "session", "i-2", "serial"}
	var secrets [maxTickets]string
	for i := range secrets {
		secrets[i], _ = ts.issue(mine, grant, start)
	}
	if _, ok := ts.issue(mine, grant, start); ok {
		t.Error("a ticket over the limit was issued")
	}
	if _, ok := ts.issue(others, grant, start); !ok {
		t.Error("another account got no ticket")
	}
	if ts.use([]byte(secrets[0]), mine, start.Add(ticketLifetime-time.Second)) != grant {
		t.Error("a ticket was refused in time")
	}
	if ts.use([]byte(secrets[1]), mine, start.Add(ticketLifetime)) != nil {
		t.Error("an expired ticket was accepted")
	}
	if _, ok := ts.issue(mine, grant, start.Add(ticketLifetime)); !ok || len(ts.unused) != 1 {
		t.Errorf("after all have expired: issued = %t, with %d tickets; want one", ok, len(ts.unused))
	}
}
