package gate

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"eucad/api/iam/directory"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/api/sts/token"
	"eucad/net/guard"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// useEvery is how often it is written down when keys were last used: a write for
// each call would cost more than most calls.
const useEvery = 5 * time.Minute

// signatures checks signatures. It remembers who used which key, and has the log tell
// of refusals, so that nobody guesses unseen.
type signatures struct {
	verifier *sigv4.Verifier
	db       *store.DB
	refusals

	mu   sync.Mutex
	uses map[string]use // by access key or role, since they were last written down
}

func newSignatures(db *store.DB, d *directory.Directory) *signatures {
	tokens := token.NewVerifier(db, d)
	keys := &keyring{db: db, known: map[string]knownKey{}}
	return &signatures{verifier: &sigv4.Verifier{Key: keys.find, Session: tokens.Find}, db: db,
		uses: map[string]use{}}
}

// NoteLogin records that an access key was used to log in to the web console.
func (c *Gate) NoteLogin(id, from string) {
	c.signatures.note(sigv4.Identity{AccessKeyID: id}, from, "signin")
}

// WriteKeyUses stores now when keys were last used.
func (c *Gate) WriteKeyUses(ctx context.Context) error { return c.signatures.write(ctx) }

// A use is the last one of an access key or a role.
type use struct {
	at      time.Time
	from    string
	service string
	ofRole  bool
}

// Verify tells who has signed a request; see service.Handler.
func (g *signatures) Verify(r *http.Request, body []byte) (sigv4.Identity, error) {
	who, err := g.verifier.Verify(r, body)
	if err != nil {
		g.tell(r, body, err)
		return who, err
	}
	guard.Trust(r.Context())
	return who, nil
}

// Open tells who has signed a request of S3's; see s3.Server.
func (g *signatures) Open(r *http.Request, bucket string) (sigv4.Identity, *sigv4.Body, error) {
	who, body, err := g.verifier.Open(r, bucket)
	if err != nil {
		g.tell(r, nil, err)
	} else if who.AccountID != "" {
		g.note(who, caller(r), "s3")
		guard.Trust(r.Context())
	}
	return who, body, err
}

// OpenForm tells who has signed a browser's form; see s3.Server.
func (g *signatures) OpenForm(ctx context.Context, form map[string]string) (sigv4.Identity, error) {
	who, err := g.verifier.OpenForm(ctx, form)
	if err == nil && who.AccountID != "" {
		g.note(who, query.FromContext(ctx).RemoteAddr, "s3")
		guard.Trust(ctx)
	}
	return who, err
}

// note remembers a use. Temporary keys are not stored and there is no limit to their number, so that of a role
// session counts as its role's, and others are not noted.
func (g *signatures) note(who sigv4.Identity, from, service string) {
	id, u := who.AccessKeyID, use{at: g.db.Now(), from: from, service: service}
	if p := who.Principal; p != nil && p.Session != nil {
		if p.Type != cloud.AssumedRole {
			return
		}
		id, u.ofRole = p.ID, true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.uses[id] = u
}

// tell has the log tell of a refusal, if err is one. Who signs nothing at all does
// not guess keys.
func (g *signatures) tell(r *http.Request, body []byte, err error) {
	if e, ok := errors.AsType[*sigv4.Error](err); ok && e.Reason != sigv4.Missing {
		g.say(caller(r), claimedKey(r, body), e.Detail, time.Now())
	}
}

// caller returns the address that a request comes from.
func caller(r *http.Request) string {
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		return host
	}
	return r.RemoteAddr
}

// run writes down now and then when keys were last used, until ctx ends.
func (g *signatures) run(ctx context.Context) error {
	for clock.Sleep(ctx, clock.System, useEvery) {
		g.sum(time.Now())
		if err := g.write(ctx); err != nil && ctx.Err() == nil {
			slog.Warn("cannot record when access keys were last used", "err", err)
		}
	}
	return g.write(context.WithoutCancel(ctx))
}

// write writes down when keys were last used.
func (g *signatures) write(ctx context.Context) error {
	g.mu.Lock()
	uses := g.uses
	g.uses = map[string]use{}
	g.mu.Unlock()
	if len(uses) == 0 {
		return nil
	}
	return g.db.Write(ctx, func(tx store.Tx) error {
		for id, u := range uses {
			if err := u.store(ctx, tx, id); err != nil {
				return err
			}
		}
		return nil
	})
}

// store records u in its access key or role, unless that has been deleted.
func (u use) store(ctx context.Context, tx store.Tx, id string) error {
	if u.ofRole {
		role, ok, err := iam.Entities.Find(ctx, tx, id)
		if !ok {
			return err
		}
		role.Used = u.at
		return iam.Entities.Put(ctx, tx, role)
	}
	k, ok, err := store.AccessKeys.Find(ctx, tx, id)
	if !ok {
		return err
	}
	k.Used, k.UsedFrom, k.UsedFor = u.at, u.from, u.service
	return store.AccessKeys.Put(ctx, tx, k)
}

// keyForm finds the access key in a header, a query or a form.
var keyForm = lazy.Regexp(`(?:Credential|AWSAccessKeyId)=([A-Za-z0-9_]{1,128})`)

// claimedKey returns the access key that a request names, "" for none.
func claimedKey(r *http.Request, body []byte) string {
	for _, text := range []string{r.Header.Get("Authorization"), r.URL.RawQuery, string(body)} {
		if found := keyForm().FindStringSubmatch(text); found != nil {
			return found[1]
		}
	}
	return ""
}

const refusalsMax = 10 // lines a minute; the others are counted

// refusals bound what the log tells of requests that were refused: of each address
// and key the first one in a minute, and of the others how many there were.
type refusals struct {
	sayMu  sync.Mutex
	minute time.Time // when it began
	told   map[[2]string]bool
	untold int
}

// say tells of a refusal.
func (l *refusals) say(from, key, why string, now time.Time) {
	l.sum(now)
	if l.isNews(from, key) {
		slog.Warn("request rejected: invalid signature", "from", from, "key", key, "err", cloud.Clip(why))
	}
}

func (l *refusals) isNews(from, key string) bool {
	l.sayMu.Lock()
	defer l.sayMu.Unlock()
	who := [2]string{from, key}
	if l.told[who] || len(l.told) >= refusalsMax {
		l.untold++
		return false
	}
	l.told[who] = true
	return true
}

// sum ends a minute that is over, and tells what was not told in it.
func (l *refusals) sum(now time.Time) {
	l.sayMu.Lock()
	defer l.sayMu.Unlock()
	if now.Sub(l.minute) < time.Minute {
		return
	}
	if l.untold > 0 {
		slog.Warn("more requests were rejected for invalid signatures", "count", l.untold, "since", l.minute)
	}
	l.minute, l.told, l.untold = now, map[[2]string]bool{}, 0
}
