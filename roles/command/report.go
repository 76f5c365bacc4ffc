package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/roles/support"
	"eucad/store/base/hostlist"
)

// A ReportFunc collects what a report can have of this host without a running eucad.
type ReportFunc func(context.Context, config.Config, ...support.Source) []support.Part

// reportsAtOnce bounds the front end's memory, through which each host's answer passes.
const reportsAtOnce = 32

func reportCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "report",
		Usage: "write a support bundle with the logs, settings and profiles of all hosts, without secrets",
		Description: "Run it on a front end. Elsewhere, or while eucad is down, it covers only this host.\n" +
			"It names each host or part that it could not get, and still writes the rest.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "out", Usage: "`FILE` to create (default: eucad-report-TIME.tar.gz)"},
			&cli.BoolFlag{Name: "local", Usage: "cover only this host"},
			&cli.StringFlag{Name: "hosts", Usage: "cover only this host and those in `LIST`, such as head,n[01-16]"},
			&cli.DurationFlag{Name: "timeout", Value: 5 * time.Minute,
				Usage: "`DURATION` after which the remaining hosts are left out"},
			jsonFlag(),
		},
		Action: func(ctx context.Context, c *cli.Command) error { return writeReport(ctx, c, p) },
	}
}

// A reporter fills one bundle. Its methods fail only if that cannot be written.
type reporter struct {
	dir, self string
	chosen    []string // nil: all hosts
	api       *admin.Client
	conf      deploy.Conf
	scrub     *support.Scrubber
	bundle    *support.Bundle
}

func newReporter(c *cli.Command) (r *reporter, err error) {
	r = &reporter{dir: dir(c), api: admin.NewClient(dir(c))}
	switch {
	case c.Duration("timeout") <= 0:
		return nil, errors.New("--timeout must be a positive duration such as 5m")
	case c.IsSet("hosts") && c.Bool("local"):
		return nil, errors.New("--local cannot be combined with --hosts")
	case c.IsSet("hosts"):
		if r.chosen, err = hostlist.Expand(c.String("hosts")); err != nil {
			return nil, fmt.Errorf("--hosts: %w", err)
		}
	}
	if _, err := os.ReadDir(r.dir); errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("permission denied on %s; run the command as root", r.dir)
	}
	name, _ := os.ReadFile(filepath.Join(r.dir, "name")) // eucad may never have started
	hostname, _ := os.Hostname()
	r.self = cmp.Or(strings.TrimSpace(string(name)), hostname)
	r.conf, _ = deploy.ReadConf() // there may be none
	r.scrub = support.NewScrubber(r.conf.Variables())
	return r, nil
}

func writeReport(ctx context.Context, c *cli.Command, p Program) error {
	r, err := newReporter(c)
	if err != nil {
		return err
	}
	path := cmp.Or(c.String("out"), "eucad-report-"+time.Now().Format("20060102-150405")+".tar.gz")
	missing, err := r.write(ctx, c, p, path)
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted; no report was written")
	case err != nil:
		return fmt.Errorf("cannot write %s: %w; choose another file or disk with --out", path, err)
	case c.Bool("json"):
		return printJSON(c, map[string]any{"file": path, "missing": missing})
	}
	for _, gap := range missing {
		warn(c, "missing %s: %s", gap.What, gap.Why)
	}
	fmt.Fprintln(c.Writer, path)
	return nil
}

func (r *reporter) write(
	ctx context.Context, c *cli.Command, p Program, path string,
) (missing []support.Gap, err error) {
	if r.bundle, err = support.Create(path, r.scrub); err != nil {
		return nil, err
	}
	defer r.bundle.Close()
	warn(c, "collecting; each host profiles its CPU for a few seconds")
	limited, cancel := context.WithTimeoutCause(ctx, c.Duration("timeout"), errors.New("--timeout was reached"))
	defer cancel()
	g, work := errgroup.WithContext(limited)
	g.SetLimit(reportsAtOnce)
	g.Go(func() error { return r.addSelf(work, p.Report) })
	if !c.Bool("local") {
		others, isFrontEnd := r.otherHosts(work)
		if isFrontEnd {
			g.Go(func() error { return r.addCloud(work) })
		}
		for _, name := range others {
			g.Go(func() error { return r.addHost(work, name) })
		}
	}
	if err := cmp.Or(g.Wait(), ctx.Err()); err != nil {
		return nil, err
	}
	return r.bundle.Finish(version())
}

func (r *reporter) addSelf(ctx context.Context, collect ReportFunc) error {
	parts, err := support.Fetch(ctx, r.dir)
	if err != nil {
		r.bundle.Miss("hosts/"+r.self+"/{*.pprof,process.log,settings.txt}", cmp.Or(context.Cause(ctx), err).Error())
		cfg := withListeners(config.Default(), r.conf)
		cfg.Dir, cfg.Libvirt = r.dir, r.conf.Get(deploy.Variable("libvirt"))
		cfg.Roles = slices.DeleteFunc(strings.Split(r.conf.Get(deploy.Variable("role")), ","), isUnknownRole)
		parts = collect(ctx, cfg)
	}
	return r.bundle.Add("hosts/"+r.self, parts)
}

// otherHosts returns the chosen hosts that the leader can ask, and records the others as missing.
func (r *reporter) otherHosts(ctx context.Context) (names []string, isFrontEnd bool) {
	ctx, cancel := context.WithTimeout(ctx, support.HostTime)
	defer cancel()
	var cloud admin.Cloud
	fronts, err := r.api.FrontEnds(ctx)
	if isFrontEnd = err == nil; isFrontEnd {
		err = r.api.Call(ctx, "GET", "/cloud", &cloud)
	}
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Code == admin.SingleHost {
		fronts = nil
	} else if err != nil {
		r.bundle.Miss("all other hosts", err.Error())
		return nil, isFrontEnd
	}
	obstacles := map[string]string{}
	for _, name := range r.chosen {
		obstacles[name] = "the cloud has no such host; see eucad node list and eucad members"
	}
	for _, f := range fronts {
		if obstacles[f.Name] = ""; !f.Leader {
			obstacles[f.Name] = "a standby that is only a front end accepts no calls; run eucad report --local there"
		}
	}
	for _, h := range cloud.Hosts {
		obstacles[h.Name] = ""
	}
	for name, obstacle := range obstacles {
		switch {
		case name == r.self, r.chosen != nil && !slices.Contains(r.chosen, name):
		case obstacle != "":
			r.bundle.Miss("hosts/"+name, obstacle)
		default:
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, true
}

func (r *reporter) addHost(ctx context.Context, name string) error {
	var parts []support.Part
	if err := r.api.Call(ctx, "POST", "/hosts/"+url.PathEscape(name)+"/report", &parts); err != nil {
		r.bundle.Miss("hosts/"+name, cmp.Or(context.Cause(ctx), err).Error())
		return nil
	}
	return r.bundle.Add("hosts/"+name, parts)
}

func (r *reporter) addCloud(ctx context.Context) error {
	return r.bundle.Add("cloud", support.Collect(ctx, r.scrub,
		listSource[admin.Node](r.api, "nodes.json", "/nodes", nil),
		listSource[admin.FrontEnd](r.api, "front-ends.json", "/front-ends", nil),
		// Only a host itself knows the passwords to remove from its findings.
		listSource(r.api, "doctor.json", "/cloud/doctor", func(f admin.Finding) bool { return f.Host != "" })))
}

// listSource returns a list of the admin API, without the items that omit matches if that is not nil.
func listSource[T any](api *admin.Client, name, path string, omit func(T) bool) support.Source {
	return support.Source{Name: name, Write: func(ctx context.Context, w io.Writer) error {
		var list []T
		if err := api.Call(ctx, "GET", path, &list); err != nil {
			return err
		}
		if omit != nil {
			list = slices.DeleteFunc(list, omit)
		}
		out := json.NewEncoder(w)
		out.SetIndent("", " ")
		return out.Encode(list)
	}}
}

// givenOptions returns the options that are set, by the names of their variables.
func givenOptions(c *cli.Command) map[string]string {
	given := map[string]string{}
	for _, f := range c.Flags {
		if name := f.Names()[0]; c.IsSet(name) {
			given[deploy.Variable(name)] = flagText(c, name)
		}
	}
	return given
}
