// Package flowlog writes flow logs: what hosts tell of the traffic of interfaces becomes
// lines as the VPC guide describes them, in files as AWS puts them into buckets of S3, or in CloudWatch Logs.
package flowlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"eucad/api/service"
	"eucad/net/fabric"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/file"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	// FinishEvery is how often what was written is made files of (VPC guide: "Flow log files").
	FinishEvery = 5 * time.Minute

	fileMost    = 64 << 20 // bytes of lines in one file; what comes beyond is left out
	rememberFor = 5 * time.Minute
)

// A Put stores a file in a bucket of an account's.
type Put func(ctx context.Context, account, bucket, key string, in io.Reader) error

// A Writer writes the flow logs of a cloud.
type Writer struct {
	db   *store.DB
	site cloud.Site
	deps service.Deps
	dir  string
	put  Put

	mu   sync.Mutex
	seen map[string]place // by interface id
}

// A place is an interface, and where it was.
type place struct {
	cloud.Interface
	host string
	at   time.Time
}

// New returns a Writer that puts files into buckets. It works in dir: open/ has those that
// grow, and full/ those that are being packed.
func New(d service.Deps, dir string, put Put) *Writer {
	return &Writer{db: d.DB, site: d.Site, deps: d, dir: dir, put: put, seen: map[string]place{}}
}

// Take writes down what a host tells of its own ports. It is all the same whether that is
// written when it returns an error: the host tells it again.
func (w *Writer) Take(ctx context.Context, host string, in plan.Flows) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines := map[string][]byte{} // by flow log
	of := map[string]*target{}
	write := func(port string, records ...cloud.FlowRecord) error {
		t := of[port]
		if t == nil {
			var err error
			if t, err = w.target(ctx, host, port); err != nil {
				return err
			}
			of[port] = t
		}
		for _, r := range records {
			r.Account, r.Region, r.Zone = t.AccountID, w.site.Region, w.site.ZoneID(t.Zone)
			r.Vpc, r.Subnet, r.Instance, r.Interface = t.VpcID, t.SubnetID, t.InstanceID, t.ID
			r.Start, r.End = time.UnixMilli(in.FromMS), time.UnixMilli(in.ToMS)
			for i := range t.logs {
				if l := &t.logs[i]; l.Takes(&r) {
					lines[l.ID] = appendRecord(lines[l.ID], l, &r)
				}
			}
		}
		return nil
	}
	status := "NODATA"
	if in.Part {
		status = "SKIPDATA"
	}
	for _, port := range in.Silent {
		if err := write(port, cloud.FlowRecord{Status: status}); err != nil {
			return err
		}
	}
	for _, f := range in.Flows {
		if err := write(f.Port, records(f)...); err != nil {
			return err
		}
	}
	w.forget()
	for id, text := range lines {
		if err := w.add(id, text); err != nil {
			return err
		}
	}
	return nil
}

// records returns what a flow log says of a flow.
func records(f fabric.Flow) []cloud.FlowRecord {
	var out []cloud.FlowRecord
	for _, part := range []struct {
		action string
		fabric.Tally
	}{{cloud.FlowsAccepted, f.Passed}, {cloud.FlowsRejected, f.Dropped}} {
		if part.Packets > 0 {
			out = append(out, cloud.FlowRecord{Status: "OK", Action: part.action, Out: f.Out, Src: f.Src, Dst: f.Dst,
				Protocol: f.Protocol, TCPFlags: f.TCPFlags, Packets: part.Packets, Bytes: part.Bytes})
		}
	}
	return out
}

// A target is an interface with the logs that it is in.
type target struct {
	cloud.Interface
	logs []cloud.FlowLog
}

// target looks up a port of the host. One that is gone since is remembered for a while, for
// hosts tell of a port's last minute when it is over. Of a port that is another's, no log.
func (w *Writer) target(ctx context.Context, host, port string) (*target, error) {
	var out target
	err := w.db.Read(ctx, func(rx store.Rx) error {
		now := rx.Now()
		n, ok, err := ec2.Interfaces.Find(ctx, rx, port)
		if err != nil {
			return err
		}
		at := w.seen[port]
		if ok {
			i, _, err := ec2.Instances.Find(ctx, rx, n.InstanceID)
			if err != nil {
				return err
			}
			if on := cmp.Or(i.Node, n.Balancer.Host); on != "" {
				at = place{n, on, now}
				w.seen[port] = at
			}
		}
		if at.host != host {
			return nil
		}
		out.Interface = at.Interface
		if out.OfServiceGuest() { // its tenant does not know the instance
			out.InstanceID = ""
		}
		all, err := ec2.FlowLogsOfVpc(ctx, rx, at.VpcID)
		out.logs = slices.DeleteFunc(all, func(l cloud.FlowLog) bool { return !l.Covers(&at.Interface) })
		return err
	})
	return &out, err
}

// forget drops interfaces that nothing was told of for long.
func (w *Writer) forget() {
	for id, p := range w.seen {
		if w.db.Clock().Now().Sub(p.at) > rememberFor {
			delete(w.seen, id)
		}
	}
}

// add writes lines to the file of a log that grows.
func (w *Writer) add(id string, text []byte) (err error) {
	dir := filepath.Join(w.dir, "open")
	if err := file.MakeDir(dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, id), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if st, err := f.Stat(); err != nil || st.Size()+int64(len(text)) > fileMost {
		return err
	}
	_, err = f.Write(text)
	return err
}

// Finish makes files of what was written since the last time. It is for one goroutine at a time.
func (w *Writer) Finish(ctx context.Context) error {
	full := filepath.Join(w.dir, "full")
	if err := w.collect(full); err != nil {
		return err
	}
	all, err := os.ReadDir(full)
	for _, e := range all {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		var l cloud.FlowLog
		var now time.Time
		rerr := w.db.Read(ctx, func(rx store.Rx) (err error) {
			now = rx.Now()
			l, _, err = ec2.FlowLogs.Find(ctx, rx, e.Name())
			return err
		})
		if rerr != nil {
			err = errors.Join(err, rerr)
			continue
		}
		if ferr := w.deliver(ctx, &l, filepath.Join(full, e.Name()), now); ferr != nil {
			err = errors.Join(err, fmt.Errorf("flow log %s: %w", e.Name(), ferr))
		}
	}
	return err
}

// deliver sends a file to the destination of its flow log, unless that was deleted, and then removes it.
func (w *Writer) deliver(ctx context.Context, l *cloud.FlowLog, path string, now time.Time) error {
	if l.Group != "" {
		return w.deliverEvents(ctx, l, path)
	}
	if l.ID != "" {
		if err := w.finish(ctx, l, path, now); err != nil {
			return err
		}
	}
	return os.Remove(path)
}

// collect moves the files that grow to where they are packed, but those of which there is one that
// could not be. Hosts wait for no more than that.
func (w *Writer) collect(full string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	open := filepath.Join(w.dir, "open")
	err := errors.Join(file.MakeDir(open, 0o700), file.MakeDir(full, 0o700))
	if err != nil {
		return err
	}
	all, err := os.ReadDir(open)
	for _, e := range all {
		to := filepath.Join(full, e.Name())
		if _, there := os.Stat(to); errors.Is(there, fs.ErrNotExist) {
			err = errors.Join(err, os.Rename(filepath.Join(open, e.Name()), to))
		}
	}
	return err
}

// finish packs the lines of a log in a file of its bucket.
func (w *Writer) finish(ctx context.Context, l *cloud.FlowLog, from string, now time.Time) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	packed, out := io.Pipe()
	write := writeText
	if l.Parquet {
		write = writeParquet
	}
	go func() { out.CloseWithError(write(out, l.Fields, in)) }()
	defer packed.Close() // which ends the other side, too
	bucket, _ := l.Bucket()
	return w.put(ctx, l.AccountID, bucket, l.File(w.site.Region, now, cloud.NewID("x")[2:10]), packed)
}
