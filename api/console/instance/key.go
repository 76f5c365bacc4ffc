package instance

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

const duplicateKey = "InvalidKeyPair.Duplicate"

const (
	newKey     = "…" // in place of a key pair's name, which is ASCII
	newKeyName = "NewKeyName"

	// keyCookie remembers the key pair of a browser's last launch. EC2 does not record who has a private key, and
	// operators share one identity, so this is the only sign that a key is the user's own.
	keyCookie    = "eucad-key-pair"
	keyCookieAge = 365 * 24 * 60 * 60
)

// keyFields offers the key pairs and a new one. The default is that of the user's last launch, or else a new one.
func keyFields(r *page.Request) ([]ui.Field, error) {
	f, err := lookup.KeyField(r)
	f.Heading = "Login"
	if f.Type == ui.Select && r.May("ec2:CreateKeyPair") {
		f.Value, f.Options = newKey, slices.Insert(f.Options, 0, ui.Option{Value: newKey, Label: "Create a new key pair"})
	}
	if last, err := r.Cookie(keyCookie); err == nil {
		name, _ := page.Cached(r, "key pair marked "+last.Value, cache.Tables("key_pair"), func() (string, error) {
			return markedKey(r, last.Value)
		})
		f.Value = cmp.Or(name, f.Value)
	}
	if lookup.Entered(r, f) != newKey {
		return []ui.Field{f}, err
	}
	return []ui.Field{f, {Name: newKeyName, Label: "Name of the new key pair", Required: true,
		Value: time.Now().UTC().Format("key-20060102-150405"),
		Help:  "You download its private key on the next page."}}, err
}

// markedKey returns the name of the key pair that has a keyMark, or "".
func markedKey(r *page.Request, mark string) (string, error) {
	keys, err := lookup.AllKeyPairs(r)
	for _, k := range keys {
		if keyMark(r, &k) == mark {
			return *k.KeyName, nil
		}
	}
	return "", err
}

// keyMark differs for another user of the same browser, and for a later key pair with the same name.
func keyMark(r *page.Request, k *wire.KeyPairInfo) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, *k.KeyPairId, r.Session.Viewer.User)))
}

// rememberKey returns the cookie that makes a key pair the default, or nil.
func rememberKey(r *page.Request, name string) *http.Cookie {
	if name == "" {
		return nil
	}
	out, err := r.Call[wire.DescribeKeyPairsOutput](&wire.DescribeKeyPairsInput{KeyNames: []string{name}})
	if err != nil || len(out.KeyPairs) == 0 {
		return nil
	}
	return &http.Cookie{Name: keyCookie, Value: keyMark(r, &out.KeyPairs[0]), Path: "/instances/launch",
		MaxAge: keyCookieAge, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode}
}

// createKey returns the private key of a new key pair.
func createKey(r *page.Request, name, keyType string) (string, error) {
	out, err := r.Call[wire.CreateKeyPairOutput](&wire.CreateKeyPairInput{KeyName: &name, KeyType: &keyType})
	if err != nil {
		return "", page.InField(newKeyName, err)
	}
	r.OnFailure(ui.Named(*out.KeyPairId, name), func() error {
		return r.Exec(&wire.DeleteKeyPairInput{KeyPairId: out.KeyPairId})
	})
	return *out.KeyMaterial, nil
}

// keyPage hands over a private key before the user follows a launch's outcome.
func keyPage(name, private string, next page.Outcome) *ui.Page {
	return &ui.Page{Title: "Download your private key", Parent: parent,
		Actions: []ui.Action{{Label: "Continue", URL: next.URL}},
		Body: []ui.Component{*next.Message,
			ui.Notice{Tone: ui.Warning, Text: "Download the private key now. It is not stored and cannot be shown again."},
			ui.Code{Label: "Private key", Text: private, Filename: name + ".pem"}}}
}

// repeated handles the failure to create a launch's key pair. If the user has reloaded the page with the private key,
// the launch has already happened, and the outcome leads to it.
func (s spec) repeated(r *page.Request, failure error) (page.Outcome, error) {
	if cloud.FaultCode(failure) != duplicateKey || r.ClientToken() == "" {
		return page.Outcome{}, failure
	}
	launched, err := lookup.Instances(r,
		wire.DescribeInstancesInput{Filters: lookup.Filters("client-token", r.ClientToken())})
	if err != nil || len(launched) == 0 {
		return page.Outcome{}, failure
	}
	next := parent.URL
	if len(launched) == 1 {
		next = linkTo(&launched[0]).URL
	}
	return page.Outcome{URL: next, Message: &ui.Notice{Tone: ui.Warning, Title: "This launch has already happened",
		Text: "The private key of " + s.key + " cannot be shown again. If you have not saved it, terminate what you " +
			"launched, and launch again with a new key pair."}}, nil
}
