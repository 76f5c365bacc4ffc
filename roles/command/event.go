package command

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/clock"
)

func eventsCommand() *cli.Command {
	return &cli.Command{
		Name:  "events",
		Usage: "show recent state changes of resources",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new events"},
			accountFlag, lastFlag, jsonFlag()},
		Action: showEvents,
	}
}

func showEvents(ctx context.Context, c *cli.Command) error {
	f := feed{client: admin.NewClient(dir(c)), query: given(c, "account", "last")}
	news, err := f.read(ctx)
	if err != nil {
		return err
	}
	for {
		for _, e := range news {
			if c.Bool("json") {
				writeJSON(c.Writer, e, "")
				continue
			}
			fmt.Fprintln(c.Writer, eventLine(e))
		}
		if !c.Bool("follow") || !clock.Sleep(ctx, clock.System, followEvery) {
			return nil
		}
		was := err
		if news, err = f.read(ctx); err != nil && was == nil && ctx.Err() == nil {
			fmt.Fprintln(c.ErrWriter, "waiting for eucad:", err)
		}
	}
}

// eventLine has fixed columns, because --follow cannot know the later lines.
func eventLine(e admin.Change) string {
	name, is := e.Name, e.Is
	if e.NameTag != "" {
		name += " (" + shortName(e.NameTag) + ")"
	}
	if is == admin.Changed { // the store does not tell the first write of such a resource from a later one
		is = "created or updated"
	}
	return harmless(fmt.Sprintf("%s  %-12s  %-22s  %-36s  %s", e.At.Format(time.DateTime), orDash(e.Account), e.Type,
		name, is), "")
}

// A feed is the store's, as far as it was read.
type feed struct {
	client *admin.Client
	query  url.Values
}

// read returns what is new.
func (f *feed) read(ctx context.Context) ([]admin.Change, error) {
	var news admin.Changes
	if err := f.client.Call(ctx, "GET", "/events?"+f.query.Encode(), &news); err != nil {
		return nil, err
	}
	f.query.Del("last")
	f.query.Set("after", strconv.FormatUint(news.Rev, 10))
	return news.Changes, nil
}
