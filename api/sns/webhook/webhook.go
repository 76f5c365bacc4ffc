// Package webhook posts to tenants' URLs from the front end, without lending them its place in the network.
//
// Redirects are not followed, and the tenant never sees a response.
package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"eucad/net/outbound"
)

const timeout = 15 * time.Second // AWS's

// ErrRefused marks a failure that a retry would not change.
var ErrRefused = errors.New("refused")

// A Client posts notifications.
type Client struct{ outbound.Guard }

// Post makes one attempt. As on AWS, only the statuses 429 and 5xx are worth a retry.
func (c Client) Post(ctx context.Context, url string, header http.Header, body string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: the URL is invalid", ErrRefused)
	}
	if r.Header = header; r.URL.User != nil {
		password, _ := r.URL.User.Password()
		r.SetBasicAuth(r.URL.User.Username(), password)
	}
	response, err := c.Transport(nil, timeout).RoundTrip(r)
	if errors.Is(err, outbound.ErrClosed) {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	} else if err != nil {
		return err
	}
	response.Body.Close()
	switch status := response.StatusCode; {
	case status/100 == 2:
		return nil
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
		return fmt.Errorf("the endpoint answered with status %d", status)
	default:
		return fmt.Errorf("%w with status %d", ErrRefused, status)
	}
}
