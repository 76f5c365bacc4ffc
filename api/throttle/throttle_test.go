package throttle

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/catalog"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

func TestUnsignedCallsCountBySource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		throttle := &Throttle{Factor: func(context.Context, string) (int64, error) { return 1, nil }}
		for _, tt := range []struct {
			source string
			want   int
		}{{"192.0.2.1", 50}, {"192.0.2.2", 50}, {"2001:db8::1", 50}, {"2001:db8::2", 0}, {"2001:db8:0:1::1", 50}} {
			r, got := &query.Request{Service: "sts", Action: "AssumeRoleWithWebIdentity", RemoteAddr: tt.source}, 0
			for got < 100 && throttle.Admit(t.Context(), r) == nil {
				got++
			}
			if got != tt.want {
				t.Errorf("%d calls from %s succeed, want %d", got, tt.source, tt.want)
			}
		}
	})
}

// Calls go by the bucket that EC2 has for them, which fills up with time.
func TestThrottle(t *testing.T) {
	for _, tt := range []struct {
		name, form string
		burst      int // calls that succeed at once
		second     int // and a second later
	}{
		{"describe", "Action=DescribeVpcs", 100, 20},
		{"describe some", "Action=DescribeInstances&Filter.1.Name=vpc-id&Filter.1.Value.1=x", 100, 20},
		{"describe by pages", "Action=DescribeInstances&MaxResults=5", 100, 20},
		{"describe all", "Action=DescribeInstances", 50, 10},
		{"change", "Action=AllocateAddress", 50, 5},
		{"tag", "Action=CreateTags&ResourceId.1=i-1", 100, 10},
		{"make a key", "Action=CreateKeyPair&KeyName=k", 50, 5},
		{"run one", "Action=RunInstances&MinCount=1&MaxCount=1", 5, 2},
		{"run some", "Action=RunInstances&MinCount=1&MaxCount=250", 4, 0},
		{"run more than there may be", "Action=RunInstances&MinCount=1&MaxCount=5000", 1, 0},
		{"terminate", "Action=TerminateInstances" + strings.Repeat("&InstanceId.%d=i-1", 20), 50, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				form := tt.form
				for n := 1; strings.Contains(form, "%d"); n++ {
					form = strings.Replace(form, "%d", fmt.Sprint(n), 1)
				}
				h := handler(&Throttle{Factor: func(context.Context, string) (int64, error) { return 1, nil }})
				if got := succeed(t, h, "a", form); got != tt.burst {
					t.Errorf("%d calls succeed at once, want %d", got, tt.burst)
				}
				time.Sleep(time.Second)
				if got := succeed(t, h, "a", form); got != tt.second {
					t.Errorf("%d calls succeed a second later, want %d", got, tt.second)
				}
				if got := succeed(t, h, "a", "Action=DescribeSubnets"); got != 100 {
					t.Errorf("%d calls of another action succeed, want 100", got)
				}
				if got := succeed(t, h, "b", form); got != tt.burst {
					t.Errorf("%d calls of another account succeed, want %d", got, tt.burst)
				}
			})
		})
	}
}

// An account has a multiple of EC2's rates, what that is now within seconds, or no limit.
func TestFactor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		factor, fail := int64(3), errors.New("no store")
		h := handler(&Throttle{Factor: func(_ context.Context, account string) (int64, error) {
			if account == "broken" {
				return 0, fail
			}
			return factor, nil
		}})
		if got := succeed(t, h, "a", "Action=DescribeVpcs"); got != 300 {
			t.Errorf("%d calls succeed, want 300", got)
		}
		factor = cloud.NoLimit
		time.Sleep(factorTime)
		if got := succeed(t, h, "a", "Action=DescribeVpcs"); got != tries {
			t.Errorf("%d calls succeed without a limit, want all %d", got, tries)
		}
		factor = 0
		time.Sleep(factorTime)
		if got := succeed(t, h, "a", "Action=DescribeVpcs"); got != 0 {
			t.Errorf("%d calls succeed of an account that may not call", got)
		}
		if got := succeed(t, h, "broken", "Action=DescribeVpcs"); got != 0 {
			t.Errorf("%d calls succeed when it is not known how many may", got)
		}
	})
}

const tries = 400

// succeed returns how many of some equal calls are served before one is refused.
func succeed(t *testing.T, h *service.Handler, account, form string) int {
	t.Helper()
	for n := range tries {
		r := httptest.NewRequest("POST", "/", strings.NewReader(form))
		r.Header.Set("Caller", account)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		switch w.Code {
		case http.StatusOK:
		case http.StatusServiceUnavailable:
			if !strings.Contains(w.Body.String(), "<Code>RequestLimitExceeded</Code>") {
				t.Errorf("refused with %s", w.Body)
			}
			return n
		default:
			return n
		}
	}
	return tries
}

// handler serves all actions that the tests call, with an empty answer.
func handler(throttle *Throttle) *service.Handler {
	actions := service.Table[int]{}
	for _, name := range []string{"AllocateAddress", "CreateKeyPair", "CreateTags", "DescribeInstances",
		"DescribeSubnets", "DescribeVpcs", "RunInstances", "TerminateInstances"} {
		actions[name] = service.Handle(func(int, context.Context, *nothing) (*nothing, error) { return nil, nil })
	}
	h := &service.Handler{
		Verify: func(r *http.Request, _ []byte) (sigv4.Identity, error) {
			return sigv4.Identity{AccountID: r.Header.Get("Caller")}, nil
		},
		Admit: throttle.Admit,
	}
	return h.Add(service.Service{Model: &protocol.Model{API: catalog.Find("ec2")}, Actions: service.Bind(0, actions)})
}

type nothing struct{}

func (nothing) AppendXML(b []byte) []byte               { return b }
func (nothing) DecodeQuery(*query.Decoder, *query.Node) {}
