package peer

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestRelayedRefusalBeforeTheBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelayed(t, http.NewServeMux(), nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		unsent, w := io.Pipe()
		context.AfterFunc(ctx, func() { w.Close() })
		req, _ := http.NewRequestWithContext(ctx, "POST", "/unknown", unsent)
		if _, err := s.down.do(s.down.calls, req); err == nil || ctx.Err() != nil {
			t.Errorf("the call ended with %v, and its context with %v; want a prompt refusal", err, ctx.Err())
		}
	})
}
