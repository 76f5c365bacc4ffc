package command

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/trouble"
)

const (
	// statusTimeout is longer than the front end takes, which then says itself what it could not learn.
	statusTimeout  = 3500 * time.Millisecond
	troubleTimeout = 500 * time.Millisecond
)

// statusCodes are those of Nagios plugins, which most monitoring systems can run.
var statusCodes = map[admin.Severity]ExitStatus{admin.Warning: 1, admin.Critical: 2, admin.Unknown: 3}

func statusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "show health, capacity, backups and work in progress",
		Description: "It answers within five seconds, and says what it could not learn.\n" +
			"The exit status is 0 (ok), 1 (warning), 2 (critical) or 3 (unknown).",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "all", Usage: "show all findings and pools, also if they do not fit one screen"},
			&cli.BoolFlag{Name: "test-notify", Usage: "instead, send a test to each destination of --notify"},
			jsonFlag(),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			client := admin.NewClient(dir(c))
			if c.Bool("test-notify") {
				var results []admin.Finding
				if err := client.Call(ctx, "POST", "/notifications/test", &results); err != nil {
					return err
				}
				return printFindings(c, results)
			}
			s := readStatus(ctx, client)
			var err error
			if c.Bool("json") {
				err = printJSON(c, s)
			} else {
				err = printStatus(c.Writer, s, c.Bool("all"))
			}
			if err == nil && s.Health != admin.OK {
				return statusCodes[s.Health]
			}
			return err
		},
	}
}

// readStatus asks the front end. If that fails, the status has the reason, and what this host itself has found.
func readStatus(ctx context.Context, client *admin.Client) (s admin.CloudStatus) {
	asking, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	err := client.Call(asking, "GET", "/status", &s)
	if errors.Is(err, admin.ErrUnavailable) { // the leader may have died during the call; the next one waits for another
		err = client.Call(asking, "GET", "/status", &s)
	}
	if err == nil {
		return s
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no answer within %s", statusTimeout)
	}
	s = admin.CloudStatus{At: time.Now().UTC(), Findings: []admin.Finding{},
		Gaps: []admin.Gap{{What: "the cloud's state", Why: err.Error()}}}
	if !errors.Is(err, admin.ErrNoRoute) && !errors.Is(err, fs.ErrPermission) { // those are mistakes of the caller
		s.Findings = append(s.Findings, admin.Finding{Key: "front end", What: "no front end answers",
			Fix: "run eucad doctor, and see eucad's log; guests keep running, but their disks may be stalled"})
		s.Findings = append(s.Findings, ownTroubles(ctx, client)...)
	}
	s.Judge()
	return s
}

// ownTroubles returns the troubles of this host, which a front end reports even while nobody leads.
func ownTroubles(ctx context.Context, client *admin.Client) (found []admin.Finding) {
	ctx, cancel := context.WithTimeout(ctx, troubleTimeout)
	defer cancel()
	var troubles []trouble.Trouble
	_ = client.Call(ctx, "GET", "/troubles", &troubles) // the status already says that nothing answers
	for _, t := range troubles {
		found = append(found, admin.TroubleFinding(t))
	}
	return found
}
