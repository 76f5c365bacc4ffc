// Package ebs serves the direct APIs of Amazon EBS, by which snapshots are read and written
// block by block, without a volume: what backup tools use.
//
// https://docs.aws.amazon.com/ebs/latest/APIReference/
package ebs

import (
	"context"
	"encoding/base64"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"eucad/api/diskkey"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
)

// Contents have what snapshots consist of.
type Contents interface {
	block.Snapshots

	// Changed returns a bit for each block that two snapshots may not have in common.
	Changed(ctx context.Context, first, second string) ([]byte, error)

	// Sums returns the SHA-256 of the blocks that a snapshot has, in their order.
	Sums(ctx context.Context, id string) ([][]byte, error)
}

type server struct {
	db       *store.DB
	contents Contents
	keys     service.Keys
	region   string
}

// New returns the EBS direct APIs.
func New(d service.Deps, contents Contents) service.Service {
	return service.Service{Title: "EBS direct APIs", SDKID: "ebs", API: Service(d.DB, contents, d.Keys, d.Site.Region),
		Permissions: (&server{db: d.DB, region: d.Site.Region}).permissions()}
}

// Service returns the direct APIs of the snapshots in db.
func Service(db *store.DB, contents Contents, keys service.Keys, region string) *query.RESTService {
	s := &server{db, contents, keys, region}
	api := &query.RESTService{Name: "ebs", Find: s.find}
	for _, r := range routes {
		api.Operations = append(api.Operations, r.name)
	}
	return api
}

// routes are the operations, by method and the path after the snapshot's id.
var routes = map[string]struct {
	name string
	do   func(*operation, context.Context, []byte) (*query.RESTAnswer, error)
}{
	"POST ":             {"StartSnapshot", (*operation).start},
	"PUT blocks/N":      {"PutSnapshotBlock", (*operation).put},
	"POST completion":   {"CompleteSnapshot", (*operation).complete},
	"GET blocks":        {"ListSnapshotBlocks", (*operation).list},
	"GET blocks/N":      {"GetSnapshotBlock", (*operation).get},
	"GET changedblocks": {"ListChangedBlocks", (*operation).changed},
}

// An operation is one request for one.
type operation struct {
	*server
	params   url.Values
	header   http.Header
	snapshot string
	block    string
}

type do = func(context.Context, []byte) (*query.RESTAnswer, error)

// find tells by method and path what a request is for.
func (s *server) find(r *http.Request) (string, do) {
	o, key := s.parse(r)
	route, ok := routes[key]
	if !ok {
		return "", nil
	}
	return route.name, func(ctx context.Context, body []byte) (*query.RESTAnswer, error) { return route.do(o, ctx, body) }
}

// parse returns a request's operation and its key in routes.
func (s *server) parse(r *http.Request) (*operation, string) {
	o := &operation{server: s, params: r.URL.Query(), header: r.Header}
	path := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	if path[0] != "snapshots" || len(path) > 4 {
		return o, ""
	}
	path = append(path[1:], "", "", "")
	what := path[1]
	if o.snapshot, o.block = path[0], path[2]; o.snapshot == "completion" {
		o.snapshot, what = what, o.snapshot
	}
	if o.block != "" {
		what += "/N"
	}
	return o, r.Method + " " + what
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

// told returns err as these APIs have it.
func told(err error) error {
	switch code := cloud.FaultCode(err); {
	case code == diskkey.Denied:
		return cloud.Faultf("AccessDeniedException", "%s", err)
	case strings.HasSuffix(code, ".NotFound"):
		return cloud.Faultf("ResourceNotFoundException", "%s", err)
	case code == store.TokenMismatch:
		return cloud.Faultf("ConflictException", "%s", err)
	case strings.HasSuffix(code, "LimitExceeded"):
		return cloud.Faultf("ServiceQuotaExceededException", "%s", err)
	case code != "":
		return invalid("%s", err)
	}
	return err
}

var snapshotID = regexp.MustCompile(`^snap-[0-9a-f]{1,59}$`)

// open returns a snapshot that the caller may read.
func (o *operation) open(ctx context.Context, id string) (s cloud.Snapshot, err error) {
	if !snapshotID.MatchString(id) {
		return s, invalid("'%s' is not a snapshot id.", cloud.Clip(id))
	}
	account := query.FromContext(ctx).Account
	err = o.db.Read(ctx, func(rx store.Rx) (err error) {
		s, err = store.Snapshots.Get(ctx, rx, account, id)
		return err
	})
	if err == nil && s.State != cloud.SnapshotCompleted {
		err = invalid("The snapshot '%s' is %s, not completed.", id, s.State)
	}
	return s, told(err)
}

// dataKey returns the key of a snapshot's blocks if the caller may use it, or nil if they are not encrypted.
func (o *operation) dataKey(ctx context.Context, s *cloud.Snapshot) (key []byte, err error) {
	if !s.Encrypted() {
		return nil, nil
	}
	err = o.db.Read(ctx, func(rx store.Rx) (err error) {
		if err := diskkey.AllowRead(ctx, rx, o.keys, s); err != nil {
			return err
		}
		key, err = rx.OpenDiskKey(ctx, s.DiskKey())
		return err
	})
	return key, told(err)
}

// index returns which block a request is about.
func (o *operation) index(s *cloud.Snapshot) (int64, error) {
	n, err := strconv.ParseInt(o.block, 10, 64)
	if err != nil || n < 0 || n >= s.SizeGiB<<30/block.BlockSize {
		return 0, invalid("The snapshot '%s' has no block %s.", s.ID, cloud.Clip(o.block))
	}
	return n, nil
}

// tokenOf names a block of a snapshot, as the lists do and GetSnapshotBlock wants it.
func tokenOf(snapshot string, n int64) string {
	return base64.StdEncoding.EncodeToString([]byte(snapshot + "/" + strconv.FormatInt(n, 10)))
}

const (
	listLeast, listMost = 100, 10000
	tokensLast          = 7 * 24 * time.Hour // so EC2 says; here they do as long as the snapshot
)

// page returns the blocks that a list has, from where the request says, and where the
// next one begins: "" at the end.
func (o *operation) page(has []byte) (at []int64, next string, err error) {
	most, from := int64(listMost), int64(0)
	for _, p := range []struct {
		name     string
		to       *int64
		min, max int64
	}{{"maxResults", &most, listLeast, listMost}, {"startingBlockIndex", &from, 0, math.MaxInt32},
		{"pageToken", &from, 0, int64(len(has)) * 8}} {
		v := o.params.Get(p.name)
		if v == "" {
			continue
		}
		if *p.to, err = strconv.ParseInt(v, 10, 64); err != nil || *p.to < p.min || *p.to > p.max {
			return nil, "", invalid("%s must be from %d to %d, not %s.", p.name, p.min, p.max, cloud.Clip(v))
		}
	}
	for n := from; n < int64(len(has))*8; n++ {
		if has[n/8]&(1<<(n%8)) == 0 {
			continue
		}
		if int64(len(at)) == most {
			return at, strconv.FormatInt(n, 10), nil
		}
		at = append(at, n)
	}
	return at, "", nil
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
