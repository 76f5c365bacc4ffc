package instance

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var consoleActions = action.Table[*Server]{
	"GetConsoleOutput":     action.Call((*Server).getConsoleOutput),
	"GetConsoleScreenshot": action.Call((*Server).getConsoleScreenshot),
	"GetPasswordData":      action.Read((*Server).getPasswordData),
}

// How long a node has to answer. One that is away, and not yet given up as lost,
// must not keep the caller waiting for what is here; without that, a slow host is
// worth more than an error.
const (
	consoleTime     = 5 * time.Second
	consoleTimeKept = 2 * time.Second // when there is what the node posted last

	// screenshotTime allows for a busy host with AppArmor, and stays below the 60 s after which
	// AWS's clients give up.
	screenshotTime = 45 * time.Second
)

// getConsoleOutput returns the end of what an instance wrote to its serial
// port. It asks the node, so it has no transaction. Of an instance that is over,
// or whose node does not answer, it returns what the node posted last.
func (s *Server) getConsoleOutput(
	ctx context.Context, in *wire.GetConsoleOutputInput,
) (*wire.GetConsoleOutputOutput, error) {
	var i cloud.Instance
	var posted cloud.Console
	var kept bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if i, err = getInstance(ctx, rx, in.InstanceId); err == nil {
			posted, kept, err = ec2.Console(ctx, rx, i.ID)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	out := &wire.GetConsoleOutputOutput{InstanceId: &i.ID, Timestamp: new(s.DB.Now())}
	if query.DryRun(ctx) {
		return out, nil
	}
	var text []byte
	var at time.Time
	asked := i.Node != "" && i.State != cloud.Terminated && !(i.Impaired && kept)
	if asked {
		most := consoleTime
		if kept {
			most = consoleTimeKept
		}
		text, at, err = s.askConsole(ctx, i, most)
	}
	over := i.State != cloud.Pending && i.State != cloud.Running // what it wrote before is the last word
	if kept && len(text) == 0 && (!asked || over || err != nil) {
		at = posted.At
		text, err = posted.Output()
	}
	if err != nil {
		slog.WarnContext(ctx, "console is unreachable", "instance", i.ID, "node", i.Node, "err", err)
		return nil, cloud.Faultf("Unavailable",
			"The console of instance '%s' is unavailable because its host is not responding. Try again later.", i.ID)
	}
	if len(text) > 0 {
		text = text[max(0, len(text)-cloud.MaxConsole):]
		out.Output, out.Timestamp = new(base64.StdEncoding.EncodeToString(text)), &at
	}
	return out, nil
}

// askConsole asks the node of i, which has so long to answer.
func (s *Server) askConsole(ctx context.Context, i cloud.Instance, most time.Duration) ([]byte, time.Time, error) {
	ctx, stop := context.WithTimeout(ctx, most)
	defer stop()
	return s.Guests.Console(ctx, i)
}

// getConsoleScreenshot returns what the display of an instance shows.
func (s *Server) getConsoleScreenshot(
	ctx context.Context, in *wire.GetConsoleScreenshotInput,
) (*wire.GetConsoleScreenshotOutput, error) {
	var i cloud.Instance
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		i, err = getInstance(ctx, rx, in.InstanceId)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case i.State != cloud.Running:
		return nil, cloud.Faultf("IncorrectInstanceState",
			"The instance '%s' is %s; a screenshot requires a running instance.", i.ID,
			i.State)
	case i.Hypervisor == cloud.Xen && (i.Paravirtual || i.KernelHash != ""):
		return nil, cloud.Faultf("UnsupportedOperation",
			"The instance '%s' is a Xen guest without an emulated display; use GetConsoleOutput.", i.ID)
	case query.DryRun(ctx):
		return &wire.GetConsoleScreenshotOutput{}, nil
	}
	ctx, stop := context.WithTimeout(ctx, screenshotTime)
	defer stop()
	jpg, err := s.Guests.Screenshot(ctx, i, query.Val(in.WakeUp))
	if err != nil {
		slog.WarnContext(ctx, "screenshot failed", "instance", i.ID, "node", i.Node, "err", err)
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, cloud.Faultf("Unavailable",
				"The screenshot of instance '%s' took longer than %.0f seconds. Try again later.", i.ID,
				screenshotTime.Seconds())
		}
		return nil, cloud.Faultf("Unavailable", "The screenshot of instance '%s' could not be taken. Try again later.", i.ID)
	}
	return &wire.GetConsoleScreenshotOutput{InstanceId: &i.ID, ImageData: new(base64.StdEncoding.EncodeToString(jpg))}, nil
}

// getPasswordData returns the encrypted password that a Windows guest has printed, or "".
func (s *Server) getPasswordData(
	ctx context.Context, rx store.Rx, in *wire.GetPasswordDataInput,
) (*wire.GetPasswordDataOutput, error) {
	i, err := getInstance(ctx, rx, in.InstanceId)
	if err != nil {
		return nil, err
	}
	p := cmp.Or(i.Password, &cloud.Password{At: s.DB.Now()})
	return &wire.GetPasswordDataOutput{InstanceId: &i.ID, Timestamp: &p.At, PasswordData: &p.Data}, nil
}
