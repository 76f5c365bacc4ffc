package series_test

import (
	"net"
	"testing"
	"time"

	"eucad/net/stale"
	"eucad/store/module/series"
)

// A gap applies to all accounts, and keeps their alarms from changing.
func TestDepartedClientLeavesNoGap(t *testing.T) {
	f := newFixture(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	f.must(err)
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	f.must(err)
	ctx := stale.Track(stale.ConnContext(t.Context(), conn))
	conn.Close()
	datum := series.Datum{Key: series.Key{Namespace: "App", Name: "other"}, Stats: series.Value(1), Time: f.Now()}
	if f.Put(ctx, account, []series.Datum{datum}) == nil {
		t.Fatal("the request of a closed connection was run")
	}
	f.advance(time.Minute)
	f.want("-", load("App", "Sum"))
}
