package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/clock"
	"eucad/store/base/hostlist"
	"eucad/store/cloud"
)

// interruptedCleanupTime is how long an interrupted self-test watches the front end clean up.
const interruptedCleanupTime = 15 * time.Second

func selfTestCommand() *cli.Command {
	return &cli.Command{
		Name: "selftest", ArgsUsage: "[NODE…]", Usage: "prove each node with a real guest (run on the front end)",
		Description: "It checks boot, metadata, DNS, volumes, full-size packets, a public address, a service guest and\n" +
			"live migration. It needs no image and no internet, and is safe beside tenants. The exit status is 1\n" +
			"if a check fails, or if a named node, or every node, could not be tested.",
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "timeout", Value: 5 * time.Minute,
				Usage: "`DURATION` that a boot or a migration may take, at least 1m; other checks get a tenth of it"},
			&cli.StringFlag{Name: "kernel",
				Usage: "`DIRECTORY` with an unpacked kernel package for the guests (default: the front end's own kernel)"},
			jsonFlag(),
		},
		Action: selfTest,
	}
}

// nodeArguments expands the arguments, which are host lists such as n[01-16].
func nodeArguments(c *cli.Command) (all []string, _ error) {
	for _, list := range c.Args().Slice() {
		names, err := hostlist.Expand(list)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	return all, nil
}

func selfTest(ctx context.Context, c *cli.Command) error {
	nodes, err := nodeArguments(c)
	if err != nil {
		return err
	}
	q := url.Values{"timeout": {c.Duration("timeout").String()}, "node": nodes}
	if c.IsSet("kernel") {
		path, err := filepath.Abs(c.String("kernel"))
		if err != nil {
			return err
		}
		q.Set("kernel", path)
	}
	report, err := followSelfTest(ctx, admin.NewClient(dir(c)), q,
		func(step string) { fmt.Fprintln(c.ErrWriter, step) })
	if err != nil {
		return err
	}
	if c.Bool("json") {
		err = printJSON(c, report)
	} else {
		err = printSelfTest(c.Writer, report)
	}
	if err == nil && !report.Passed {
		err = errors.New("the self-test did not pass")
	}
	return err
}

// followSelfTest starts the test, and reports its progress.
func followSelfTest(
	ctx context.Context, client *admin.Client, q url.Values, progress func(string),
) (*admin.SelfTestReport, error) {
	body, err := client.Do(ctx, "POST", "/selftest?"+q.Encode(), nil, 0)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var account, step string
	var printed time.Time
	for lines := json.NewDecoder(body); ; {
		var p admin.SelfTestProgress
		switch err := lines.Decode(&p); {
		case ctx.Err() != nil:
			progress("cleaning up")
			return nil, awaitSelfTestCleanup(ctx, client, account)
		case err != nil:
			return nil, fmt.Errorf("the front end has stopped or handed over (%w); the next leader removes the test's "+
				"guests, so just run the test again", err)
		case p.Error != nil:
			return nil, p.Error
		case p.Report != nil:
			return p.Report, nil
		case p.Step != step:
			progress(p.Step)
			step, printed = p.Step, time.Now()
		case p.Total > 0 && time.Since(printed) > progressEvery/2:
			progress(fmt.Sprintf("%s: %d of %d nodes", p.Step, p.Done, p.Total))
			printed = time.Now()
		}
		if p.Account != "" {
			account = p.Account
		}
	}
}

// awaitSelfTestCleanup returns the error with which an interrupted test ends.
func awaitSelfTestCleanup(ctx context.Context, client *admin.Client, account string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), interruptedCleanupTime)
	defer cancel()
	for account != "" && clock.Sleep(ctx, clock.System, 250*time.Millisecond) {
		err := client.Call(ctx, "GET", "/accounts/"+account, &admin.Account{})
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Code == cloud.NoSuchEntity {
			return errors.New("interrupted; all that the test created is removed")
		}
	}
	return errors.New("interrupted; the front end continues to remove the test's account, as eucad account list shows")
}

var checkCells = map[string]string{
	admin.CheckPassed: "ok", admin.CheckWarning: "warning", admin.CheckFailed: "FAILED", admin.CheckSkipped: "skipped",
}

func printSelfTest(w io.Writer, report *admin.SelfTestReport) error {
	t, header := newTable(w), []any{"NODE"}
	for _, check := range admin.SelfTestChecks {
		header = append(header, strings.ToUpper(check))
	}
	t.row(header...)
	for _, n := range report.Nodes {
		row := []any{n.Node}
		for _, c := range n.Checks {
			cell := checkCells[c.Status]
			if c.Status == admin.CheckPassed {
				cell += fmt.Sprintf(" %.1fs", c.Seconds)
			}
			row = append(row, cell)
		}
		t.row(row...)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, r := range selfTestRemarks(report) {
		fmt.Fprintf(w, "\n%s\n", harmless(r.String(), ""))
		if r.fix != "" {
			fmt.Fprintln(w, "  fix:", harmless(r.fix, ""))
		}
	}
	if report.Pending != "" {
		fmt.Fprintf(w, "\n%s\n", harmless(report.Pending, ""))
	}
	_, err := fmt.Fprintf(w, "\n%s\n", report.Summary)
	return err
}

// A remark explains a check that did not pass.
type remark struct {
	subject, cause, fix string
	nodes               []string
}

func (r remark) String() string {
	return fmt.Sprintf("%s on %s: %s", r.subject, strings.Join(r.nodes, ", "), r.cause)
}

// selfTestRemarks makes one remark of those that several nodes share.
func selfTestRemarks(report *admin.SelfTestReport) (remarks []remark) {
	add := func(node, subject, cause, fix string) {
		at := slices.IndexFunc(remarks, func(r remark) bool { return r.subject == subject && r.cause == cause })
		if at < 0 {
			at, remarks = len(remarks), append(remarks, remark{subject: subject, cause: cause, fix: fix})
		}
		remarks[at].nodes = append(remarks[at].nodes, node)
	}
	for _, n := range report.Nodes {
		for _, c := range n.Checks {
			if c.Status == admin.CheckPassed {
				continue
			}
			if add(n.Node, c.Check+" "+c.Status, c.Detail, c.Fix); c.Check == admin.CheckBoot {
				break // which explains the other checks too
			}
		}
	}
	for _, n := range report.Nodes {
		for _, f := range n.Findings {
			add(n.Node, "eucad doctor", strings.ReplaceAll(f.What, "\n", "; "), f.Fix)
		}
	}
	return remarks
}
