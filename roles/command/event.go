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
	f := feed{client: admin.NewClient(dir(c)), query: given(c, "account"), last: admin.Seen{}}
	news, err := f.read(ctx)
	if err != nil {
		return err
	}
	for news = news[len(news)-min(max(c.Int("last"), 0), len(news)):]; ; {
		for _, e := range news {
			if c.Bool("json") {
				writeJSON(c.Writer, e, "")
				continue
			}
			fmt.Fprintf(c.Writer, "%s  %-12s  %-14s  %-26s  %s\n", e.At.Format(time.DateTime), orDash(e.Account), e.Kind,
				harmless(e.ID, ""), harmless(e.Is, ""))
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

// A feed is the store's, as far as it was read.
type feed struct {
	client *admin.Client
	query  url.Values
	last   admin.Seen
}

// read returns what is new.
func (f *feed) read(ctx context.Context) (news []admin.Change, err error) {
	for more := true; more; {
		var page admin.Changes
		if err := f.client.Call(ctx, "GET", "/events?"+f.query.Encode(), &page); err != nil {
			return news, err
		}
		news = append(news, f.last.News(page.Changes)...)
		more = page.More
		f.query.Set("after", strconv.FormatUint(page.Rev, 10))
	}
	return news, nil
}
