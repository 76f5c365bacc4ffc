package command

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/sim/devserver"
)

// simControlCommands are the clients of a running simulator's control API.
func simControlCommands() []*cli.Command {
	const target = "NODE|ZONE|INSTANCE"
	all := []*cli.Command{
		{Name: "env", Usage: "print shell variables for clients: eval \"$(eucad sim env)\"", Action: printSimVariables},
		{Name: "console", Usage: "print a one-time link that logs in to the web console", Action: printSimLoginLink},
		destroying(planSimReset,
			&cli.Command{Name: "reset", Usage: "delete all resources and accounts, and end all failures"}),
		{Name: "fail", ArgsUsage: target, Usage: "cut the power of a node, a zone or an instance's node", Action: changeSim},
		{Name: "recover", ArgsUsage: target, Usage: "restore the power after eucad sim fail", Action: changeSim},
		{Name: "interrupt", ArgsUsage: "INSTANCE", Usage: "give a Spot instance its two-minute notice", Action: changeSim},
		{Name: "unhealthy", ArgsUsage: "INSTANCE", Usage: "make an instance fail load balancers' checks", Action: changeSim},
		{Name: "impair", ArgsUsage: "INSTANCE", Usage: "make an instance fail its status check", Action: changeSim},
		{Name: "healthy", ArgsUsage: "INSTANCE", Usage: "undo eucad sim unhealthy and impair", Action: changeSim},
		{Name: "load", ArgsUsage: "INSTANCE|GROUP PERCENT", Action: setSimLoad,
			Usage: "set an instance's CPU load, or the total that a group's instances share"},
	}
	for _, c := range all {
		c.HideHelpCommand, c.Action = true, checked(c.Action)
		c.Flags = append(c.Flags, prepareFlags([]cli.Flag{
			&cli.StringFlag{Name: "endpoint", Value: "http://" + config.Default().Listen, Usage: "`URL` of the simulator",
				Sources: cli.EnvVars("AWS_ENDPOINT_URL")},
			&cli.DurationFlag{Name: "wait", Value: 5 * time.Second, Usage: "wait this `DURATION` for the simulator to start"},
		})...)
	}
	return all
}

// planSimReset asks only if the simulator keeps its state. A temporary one loses all of it when it exits anyway.
func planSimReset(ctx context.Context, c *cli.Command) (destruction, error) {
	d := destruction{run: func(ctx context.Context, c *cli.Command) error {
		return callSim(ctx, c, "POST", "reset", new(any))
	}}
	var info devserver.Info
	err := callSim(ctx, c, "GET", "info", &info)
	if !info.Temporary {
		d.summary, d.items = "This permanently deletes all resources and accounts of the simulator in", []string{info.Dir}
	}
	return d, err
}

func changeSim(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	if strings.Trim(name, "./") == "" { // it would not reach the command's route
		return fmt.Errorf("%q is not a name; usage: %s %s", name, c.FullName(), c.ArgsUsage)
	}
	return callSim(ctx, c, "POST", c.Name+"/"+url.PathEscape(name), new(any))
}

func setSimLoad(ctx context.Context, c *cli.Command) error {
	if c.NArg() != 2 {
		return fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
	}
	return callSim(ctx, c, "POST", "load/"+url.PathEscape(c.Args().Get(0)+"/"+c.Args().Get(1)), new(any))
}

func printSimVariables(ctx context.Context, c *cli.Command) error {
	var info devserver.Info
	if err := callSim(ctx, c, "GET", "info", &info); err != nil {
		return err
	}
	info.Endpoint = c.String("endpoint") // it works from here, also through a container's published port
	_, err := fmt.Fprint(c.Writer, exports(simStaleVariables(), simVariables(info)))
	return err
}

func printSimLoginLink(ctx context.Context, c *cli.Command) error {
	var link admin.LoginLink
	if err := callSim(ctx, c, "POST", "login-link", &link); err != nil {
		return err
	}
	_, err := fmt.Fprintln(c.Writer, link.URL)
	return err
}

func callSim(ctx context.Context, c *cli.Command, method, path string, out any) error {
	endpoint := strings.TrimSuffix(c.String("endpoint"), "/")
	r, err := http.NewRequestWithContext(ctx, method, endpoint+devserver.ControlPath+path, nil)
	if err != nil || !isHTTPURL(endpoint) {
		return fmt.Errorf("--endpoint must be a URL such as http://127.0.0.1:8773, not %q", endpoint)
	}
	r.SetBasicAuth(devserver.Key, devserver.Key)
	var res *http.Response
	if err := retryWhile(ctx, c.Duration("wait"), func() (err error) {
		res, err = (&http.Client{Timeout: 2 * time.Minute}).Do(r)
		return err
	}, syscall.ECONNREFUSED); err != nil {
		return fmt.Errorf("%w; start the simulator with eucad sim, or set --endpoint", err)
	}
	defer res.Body.Close()
	body, failure := json.NewDecoder(io.LimitReader(res.Body, 1<<20)), new(admin.Error)
	if res.StatusCode == http.StatusOK && body.Decode(out) == nil {
		return nil
	}
	if body.Decode(failure) != nil || failure.Code == "" {
		return fmt.Errorf("the server at %s is not eucad sim (it answered %s); set --endpoint", endpoint, res.Status)
	}
	return failure
}
