package lambda

import (
	"context"
	"strings"
	"time"

	"eucad/store"
)

// A URL makes Latest or an alias reachable by HTTP.
type URL struct {
	ARN, AccountID    string // the ARN is qualified, also by Latest; see Target
	ID                string // random, and fit for a host name
	AuthType          string // "NONE" or "AWS_IAM"
	CORS              *CORS  `json:",omitempty"`
	Created, Modified time.Time
}

// CORS says which other sites a browser may call a URL from.
type CORS struct {
	AllowCredentials                                        *bool
	AllowHeaders, AllowMethods, AllowOrigins, ExposeHeaders []string
	MaxAge                                                  *int64
}

// URLs is their table, by ARN. Its column label has the ID, and a unique index.
var URLs = store.NewTable(
	store.Noun{Kind: "lambda_url", NotForHosts: notForHosts, NotLimited: "a function or alias has at most one"},
	func(u *URL) (id, account string) { return u.ARN, u.AccountID },
	store.Column[URL]{Name: "label", Value: func(u *URL) any { return u.ID }},
)

var urlWithID = URLs.Where("label = ?")

// FindURL returns the URL with an ID, and whether it exists.
func FindURL(ctx context.Context, r store.Reader, id string) (URL, bool, error) {
	return URLs.First(ctx, r, urlWithID, id)
}

// Target returns the ARN that the URL calls, and whose policy applies.
func (u *URL) Target() string { return strings.TrimSuffix(u.ARN, ":"+Latest) }

// IsEmpty reports whether c sets nothing.
func (c *CORS) IsEmpty() bool {
	return c.AllowCredentials == nil && c.MaxAge == nil &&
		len(c.AllowHeaders)+len(c.AllowMethods)+len(c.AllowOrigins)+len(c.ExposeHeaders) == 0
}
