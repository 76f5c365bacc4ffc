package instance

import (
	"context"
	"encoding/base64"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// A node that is away, and not yet lost, holds up who asks for a console for a
// moment only; what it posted last is the answer, if there is any.
func TestConsoleOfANodeThatIsAway(t *testing.T) {
	dir := t.TempDir()
	for _, tt := range []struct {
		name string
		kept string
		most time.Duration
	}{
		{"kept", "booted\n", consoleTimeKept},
		{"nothing kept", "", consoleTime},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				db, err := storetest.Open(t, filepath.Join(dir, tt.name))
				if err != nil {
					t.Fatal(err)
				}
				defer db.Close()
				i := cloud.Instance{ID: "i-0123456789abcdef0", State: cloud.Running, Node: "n1"}
				err = db.Write(ctx, func(tx store.Tx) error {
					if err := ec2.Instances.Put(ctx, tx, i); err != nil || tt.kept == "" {
						return err
					}
					return ec2.PutConsole(ctx, tx, i, cloud.Console{At: tx.Now(), Packed: cloud.PackConsole([]byte(tt.kept))})
				})
				if err != nil {
					t.Fatal(err)
				}
				s := &Server{Env: &action.Env{DB: db, Guests: away{}}}
				began := time.Now()
				out, err := s.getConsoleOutput(ctx, &wire.GetConsoleOutputInput{InstanceId: &i.ID})
				if took := time.Since(began); took > tt.most {
					t.Errorf("it took %s, want at most %s", took, tt.most)
				}
				switch {
				case tt.kept == "":
					if cloud.FaultCode(err) != "Unavailable" {
						t.Errorf("answer = %+v, %v; want Unavailable", out, err)
					}
				case err != nil || out.Output == nil:
					t.Errorf("answer = %+v, %v", out, err)
				default:
					if got, _ := base64.StdEncoding.DecodeString(*out.Output); string(got) != tt.kept {
						t.Errorf("output = %q, want %q", got, tt.kept)
					}
				}
			})
		})
	}
}

// away are guests whose hosts do not answer.
type away struct{ action.Guests }

func (away) Console(ctx context.Context, _ cloud.Instance) ([]byte, time.Time, error) {
	<-ctx.Done()
	return nil, time.Time{}, ctx.Err()
}

// A slow host has time for a screenshot, and the caller learns when that was not enough.
func TestScreenshotDeadline(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		db, err := storetest.Open(t, filepath.Join(dir, "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		i := cloud.Instance{ID: "i-0123456789abcdef0", State: cloud.Running, Node: "n1"}
		err = db.Write(t.Context(), func(tx store.Tx) error { return ec2.Instances.Put(t.Context(), tx, i) })
		if err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			host slowDisplay
			want string // in the error
		}{
			{slowDisplay{takes: 35 * time.Second}, ""},
			{slowDisplay{takes: time.Hour}, "took longer than 45 seconds"},
			{slowDisplay{err: errors.New("/a/path/of/the/host")}, "could not be taken. Try again later."},
		} {
			s := &Server{Env: &action.Env{DB: db, Guests: tt.host}}
			out, err := s.getConsoleScreenshot(t.Context(), &wire.GetConsoleScreenshotInput{InstanceId: &i.ID})
			switch {
			case tt.want == "" && (err != nil || *out.ImageData != base64.StdEncoding.EncodeToString([]byte("JPEG"))):
				t.Errorf("%+v: answer = %+v, %v; want the picture", tt.host, out, err)
			case tt.want != "" && (cloud.FaultCode(err) != "Unavailable" || !strings.Contains(err.Error(), tt.want)):
				t.Errorf("%+v: error = %v; want Unavailable with %q", tt.host, err, tt.want)
			}
		}
	})
}

type slowDisplay struct {
	action.Guests
	takes time.Duration
	err   error
}

func (g slowDisplay) Screenshot(ctx context.Context, _ cloud.Instance, _ bool) ([]byte, error) {
	select {
	case <-time.After(g.takes):
		return []byte("JPEG"), g.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
