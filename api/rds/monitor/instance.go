package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"eucad/api/rds/server/observe"
	"eucad/hyper/control"
	"eucad/store/base/clock"
	"eucad/store/module/rds"
)

// A tenant may be root in its guest, so these limit each answer.
const (
	answerTime = 10 * time.Second
	maxList    = 8 << 10                // bytes
	maxPortion = 2 * observe.MaxPortion // with base64
)

// An Instance is a DB instance with the connection to the guest that serves it.
type Instance struct {
	database *rds.Database
	member   *rds.Member
	primary  bool

	guest http.RoundTripper
	clock clock.Clock
}

// Reach returns nil unless a guest of the member can be asked now.
func (m *Monitor) Reach(d *rds.Database, member *rds.Member) *Instance {
	s := d.Serving(member.ID)
	if s == nil {
		return nil
	}
	guest := m.Guest(d.ID, s.ID)
	if guest == nil {
		return nil
	}
	return &Instance{d, member, s.ID == d.Primary, guest, m.DB.Clock()}
}

// Files lists its text logs.
func (i *Instance) Files(ctx context.Context) ([]observe.File, error) {
	files, err := ask[[]observe.File](ctx, i, observe.FilesPath, nil, maxList)
	return known(files), err
}

// known returns the files that an engine may have, each once.
func known(files []observe.File) (all []observe.File) {
	seen := map[string]bool{}
	for _, f := range files {
		if observe.LogTypes[f.Name] != "" && !seen[f.Name] && f.Start >= 0 && f.Start <= f.End {
			seen[f.Name], all = true, append(all, f)
		}
	}
	return all
}

// Read returns a part of a text log.
func (i *Instance) Read(ctx context.Context, r observe.Read) (observe.Portion, error) {
	p, err := ask[observe.Portion](ctx, i, observe.ReadPath, r, maxPortion)
	p.Data = p.Data[:min(len(p.Data), observe.MaxPortion)]
	return p, err
}

func ask[Out any](ctx context.Context, i *Instance, path string, in any, limit int64) (out Out, _ error) {
	ctx, cancel := i.clock.WithTimeout(ctx, answerTime)
	defer cancel()
	var body io.Reader
	if in != nil {
		text, _ := json.Marshal(in) // strings and integers cannot fail
		body = bytes.NewReader(text)
	}
	answer, err := control.Post(ctx, i.guest, path, body)
	if err != nil {
		return out, err
	}
	defer answer.Close()
	if err := json.NewDecoder(io.LimitReader(answer, limit)).Decode(&out); err != nil {
		return out, fmt.Errorf("%s: %w", path, err)
	}
	return out, nil
}
