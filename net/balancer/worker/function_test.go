package worker

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"eucad/net/balancer"
)

func TestFunctionRelay(t *testing.T) {
	f := newFixture(t)
	var waiting atomic.Int64
	f.invoke = func(ctx context.Context, c balancer.Call) balancer.Result {
		switch {
		case c.Node != nodeID || c.Target != "t":
			t.Errorf("call = %+v", c)
		case bytes.Contains(c.Event, []byte(`"path":"/hold"`)):
			waiting.Add(1)
			<-ctx.Done()
			waiting.Add(-1)
		case bytes.Contains(c.Event, []byte("ELB-HealthChecker")) && f.sick.Load():
			return balancer.Result{Failure: balancer.FunctionFailed}
		}
		return balancer.Result{Payload: []byte(`{"statusCode": 200, "body": "target"}`)}
	}
	g := &f.node.Groups[0]
	f.node.Kind, g.Targets, g.Functions = balancer.Application, nil, []balancer.Target{{ID: "t"}}
	f.serve()
	c := f.client(false)
	check(t, post(c, "80"))
	f.sick.Store(true)
	f.awaitHealth(balancer.Unhealthy)
	f.sick.Store(false)

	impatient := f.client(false)
	impatient.Timeout = 100 * time.Millisecond
	f.await("a call waits", func() bool { return post(impatient, "80/hold") != nil && waiting.Load() > 0 })
	f.await("the client's departure ends it", func() bool { return waiting.Load() == 0 })

	f.stop()
	if post(c, "80") == nil {
		t.Error("the function answered without eucad")
	}
	f.serve() // adopts the worker
	check(t, post(c, "80"))
}
