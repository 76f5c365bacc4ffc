package devserver

import (
	"context"
	"crypto/sha256"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"time"

	"eucad/api/sigv4"
	"eucad/roles/command/cdk"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// bootstrapCDK creates the CDK's bootstrap stack, unless a kept state has it.
func (g *generation) bootstrapCDK(ctx context.Context, region string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	answer, err := g.callBootstrapStack(ctx, region, url.Values{"Action": {"CreateStack"}, "TemplateBody": {cdk.Template},
		"Capabilities.member.1": {"CAPABILITY_NAMED_IAM"}})
	if err != nil && !strings.Contains(answer, "<Code>AlreadyExistsException<") {
		return err
	}
	for clock.Sleep(ctx, clock.System, 10*time.Millisecond) {
		if answer, err = g.callBootstrapStack(ctx, region, url.Values{"Action": {"DescribeStacks"}}); err != nil {
			return err
		}
		switch status := element(answer, "StackStatus"); status {
		case "CREATE_COMPLETE", "UPDATE_COMPLETE", "UPDATE_ROLLBACK_COMPLETE":
			return nil
		default:
			if !strings.HasSuffix(status, "_IN_PROGRESS") {
				return fmt.Errorf("the stack %s is %s; start without --cdk, and read its events", cdk.StackName, status)
			}
		}
	}
	return ctx.Err()
}

// callBootstrapStack calls an action on that stack as the root user, and returns the response.
func (g *generation) callBootstrapStack(ctx context.Context, region string, form url.Values) (string, error) {
	form.Set("Version", "2010-05-15")
	form.Set("StackName", cdk.StackName)
	body := form.Encode()
	r, w := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:0"
	sigv4.Sign(r, cloud.Credentials{KeyID: Key, Secret: Key}, region, "cloudformation",
		fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	if g.api.ServeHTTP(w, r); w.Code != http.StatusOK {
		return w.Body.String(), fmt.Errorf("%s: %s", form.Get("Action"), element(w.Body.String(), "Message"))
	}
	return w.Body.String(), nil
}

// element returns the text of the first XML element of that name.
func element(document, name string) string {
	_, rest, _ := strings.Cut(document, "<"+name+">")
	text, _, _ := strings.Cut(rest, "<")
	return html.UnescapeString(text)
}
