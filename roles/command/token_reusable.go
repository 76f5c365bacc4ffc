package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/file"
	"eucad/store/base/hostlist"
	"eucad/store/cloud"
)

func createReusableTokens(ctx context.Context, c *cli.Command) error {
	out := c.String("out")
	names, err := hostlist.Expand(c.String("name"))
	switch {
	case c.String("role") != "node":
		return errors.New("--reusable is only for --role node: heads and front ends must keep their state on a disk")
	case c.String("name") == "":
		return errors.New("--reusable needs --name with a node's host name, or a host list such as 'n[01-16]'")
	case err != nil:
		return fmt.Errorf("--name: %w", err)
	case len(names) > 1 && out == "" && !c.Bool("json"):
		return fmt.Errorf("--name lists %d nodes: add --out DIRECTORY to write a file for each, or --json", len(names))
	}
	q := url.Values{"zone": {c.String("zone")}, "name": {c.String("name")}}
	if c.IsSet("ttl") {
		q.Set("life", c.Duration("ttl").String())
	}
	api := admin.NewClient(dir(c))
	var tokens []admin.NodeToken
	if err := api.Call(ctx, "POST", "/tokens/reusable?"+q.Encode(), &tokens); err != nil {
		return err
	}
	if out != "" {
		if err := writeTokens(out, tokens); err != nil {
			return errors.Join(fmt.Errorf("--out: %w", err), discardTokens(context.WithoutCancel(ctx), api, tokens))
		}
	}
	switch {
	case c.Bool("json"):
		return printJSON(c, tokens)
	case out == "":
		fmt.Fprintln(c.Writer, tokens[0].Token)
	default:
		for _, t := range tokens {
			fmt.Fprintln(c.Writer, t.File)
		}
	}
	return nil
}

// writeTokens moves each token into a file of its own. It overwrites none, because that token would remain valid.
func writeTokens(dir string, tokens []admin.NodeToken) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for n, t := range tokens {
		path, text := filepath.Join(dir, t.Node+".token"), t.Token+"\n"
		if has, err := file.Make(path, []byte(text)); err != nil {
			return err
		} else if string(has) != text {
			return fmt.Errorf("%s already exists; choose another directory", path)
		}
		tokens[n].Token, tokens[n].File = "", path
	}
	return nil
}

// discardTokens leaves no valid token and no file of a command that has failed.
func discardTokens(ctx context.Context, api *admin.Client, tokens []admin.NodeToken) error {
	var errs []error
	for _, t := range tokens {
		if t.File != "" {
			errs = append(errs, os.Remove(t.File))
		}
		if err := api.Call(ctx, "DELETE", "/tokens/"+t.ID, new(admin.Token)); err != nil {
			errs = append(errs, fmt.Errorf("run eucad token revoke %s, which failed: %w", t.ID, err))
		}
	}
	return errors.Join(errs...)
}

// reusableState describes a reusable token in eucad token list.
func reusableState(t cloud.JoinToken) string {
	const minute = "2006-01-02 15:04"
	state := "reusable by " + t.Node
	switch {
	case !t.Revoked.IsZero():
		state = "revoked, was " + state
	case t.Expires.IsZero():
	case time.Now().After(t.Expires):
		state = "expired, was " + state
	default:
		state += " until " + t.Expires.Format(minute)
	}
	if !t.Used.IsZero() {
		state += ", last used " + t.Used.Format(minute)
	}
	return state
}
