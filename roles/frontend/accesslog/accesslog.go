// Package accesslog stores the access logs of load balancers in S3, under AWS's names.
//
// Hosts spool the files and repeat each until it is stored, so the front end keeps none. A file's key follows from the
// file alone, which makes a repetition harmless. A host names only the node; the destination comes from the store.
package accesslog

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"eucad/api/protocol"
	"eucad/api/s3"
	"eucad/net/balancer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

const (
	maxPrefix            = 768 // leaves space for the rest of a key
	invalidConfiguration = "InvalidConfigurationRequest"
)

// A Writer writes the access logs of a cloud.
type Writer struct {
	db *store.DB
	s3 *s3.Server
	failures
}

// New returns a Writer that reports failed deliveries to eucad doctor.
func New(db *store.DB, objects *s3.Server) *Writer {
	w := &Writer{db: db, s3: objects, failures: failures{now: db.Now, byARN: map[string]failure{}}}
	db.Troubles().Watch(w.troubles)
	return w
}

// Check is an elb.LogCheck.
func (w *Writer) Check(ctx context.Context, t elb.LogTarget) error {
	text := fmt.Sprintf("Enable AccessLog for ELB: %s at %s", nameOf(t), w.db.Now().UTC().Format(time.RFC3339))
	err := w.put(ctx, t, "ELBAccessLogTestFile", []byte(text), true)
	if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code != invalidConfiguration && !store.Unusable(err) {
		return cloud.Faultf(invalidConfiguration, "Access Denied for bucket: %s. Please check S3bucket permission. %s",
			cloud.Clip(t.Bucket), f.Msg)
	}
	return err
}

// Take stores a file that a host has sent. It discards one that no repetition could deliver.
func (w *Writer) Take(ctx context.Context, host string, file plan.AccessLog) error {
	var source elb.LogSource
	var known bool
	err := w.db.Read(ctx, func(rx store.Rx) (err error) {
		source, known, err = elb.FindLogSource(ctx, rx, file.NodeID, host)
		return err
	})
	if err != nil {
		return err
	}
	if !known {
		slog.Info("access log discarded: logs are disabled, or the load balancer is not on that host", "node", host,
			"interface", cloud.Clip(file.NodeID))
		return nil
	}
	name, body, err := w.format(&source, &file)
	if err != nil {
		slog.Error("damaged access log discarded", "node", host, "interface", source.Node, "err", err)
		return nil
	}
	err = w.put(ctx, source.LogTarget, name, body, false)
	if ctx.Err() == nil {
		w.note(source.LogTarget, err)
	}
	return err
}

// format returns the name of a file below its account's folder, and its content.
func (w *Writer) format(s *elb.LogSource, file *plan.AccessLog) (name string, body []byte, err error) {
	if len(file.ID) > 32 || !protocol.Matches(`[0-9A-Za-z]+`, file.ID) {
		return "", nil, fmt.Errorf("invalid file ID %.40q", file.ID)
	}
	end := file.End.UTC()
	parts := []string{s.Account, "elasticloadbalancing", w.s3.Region, strings.ReplaceAll(nameOf(s.LogTarget), "/", "."),
		end.Format("20060102T1504Z")}
	if s.Kind != balancer.Network {
		parts = append(parts, s.Addr.String())
	}
	name = "elasticloadbalancing/" + w.s3.Region + end.Format("/2006/01/02/") + strings.Join(append(parts, file.ID), "_")
	if s.Kind != balancer.Classic {
		return name + ".log.gz", file.Gzip, nil
	}
	lines, err := gzip.NewReader(bytes.NewReader(file.Gzip))
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(lines, plan.MaxAccessLog+1))
	}
	if len(body) > plan.MaxAccessLog {
		err = fmt.Errorf("the file has more than %d bytes", plan.MaxAccessLog)
	}
	return name + ".log", body, err
}

// put writes a file into the account's folder. All load balancers write as one principal, so bucket policies tell
// accounts apart by that folder, and a prefix must not imitate it.
func (w *Writer) put(ctx context.Context, t elb.LogTarget, name string, body []byte, replace bool) error {
	if strings.Contains(t.Prefix, "AWSLogs") || strings.Trim(t.Prefix, "/") != t.Prefix || len(t.Prefix) > maxPrefix {
		return cloud.Faultf(invalidConfiguration, "The prefix of access logs must not contain AWSLogs, begin or end with "+
			"a slash, or exceed %d bytes.", maxPrefix)
	}
	return w.s3.DeliverBalancerLog(ctx, s3.BalancerLog{Account: t.Account, ARN: t.ARN, Network: t.Kind == balancer.Network,
		Bucket: t.Bucket, Key: strings.TrimPrefix(t.Prefix+"/AWSLogs/"+t.Account+"/"+name, "/"),
		Body: bytes.NewReader(body), Replace: replace})
}

func nameOf(t elb.LogTarget) string {
	_, name, _ := strings.Cut(t.ARN, "/")
	return name
}
