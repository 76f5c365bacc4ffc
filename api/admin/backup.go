package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"

	"eucad/store/cloud"
)

// Backups is what eucad backup, a separate process, needs of a running front end.
type Backups interface {
	// SnapshotVolumes snapshots all volumes and waits, reporting progress in bytes. It holds the snapshots
	// until ReleaseSnapshots, or for some minutes.
	SnapshotVolumes(ctx context.Context, progress func(done, total int64)) (SnapshotReport, error)
	ReleaseSnapshots(ctx context.Context) error

	// RecordFullBackup makes a complete backup the LastBackup, unless it lacks the cloud's volumes.
	RecordFullBackup(ctx context.Context, b FullBackup) error

	// RecordVerdict applies a verdict to the LastBackup, if that has the same path.
	RecordVerdict(ctx context.Context, v BackupVerdict) error

	// ReadBlob reads from the external S3 backend, for which only the front end has credentials.
	ReadBlob(ctx context.Context, id, start, n int64) (io.ReadCloser, error)
}

// A SnapshotReport says why some volumes have no new snapshot.
type SnapshotReport struct {
	Completed []string `json:"completed,omitempty"` // the other volumes
	Failures  []string `json:"failures,omitempty"`
	Notes     []string `json:"notes,omitempty"` // these do not fail the backup
}

// A snapshotUpdate is one line of the answer to POST /backup/snapshots.
type snapshotUpdate struct {
	Done     int64  `json:"done"`
	Total    int64  `json:"total"`
	Finished bool   `json:"finished,omitempty"`
	Error    *Error `json:"error,omitempty"`
	SnapshotReport
}

const (
	maxBlobRead = 16 << 20
	noSuchBlob  = "NoSuchBlob"
)

// BackupHandler serves the routes below /backup/.
func BackupHandler(b Backups) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /backup/snapshots", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		out := json.NewEncoder(w)
		report, err := b.SnapshotVolumes(audited(r, "SnapshotVolumes"), func(done, total int64) {
			out.Encode(snapshotUpdate{Done: done, Total: total})
			http.NewResponseController(w).Flush()
		})
		last := snapshotUpdate{Finished: true, SnapshotReport: report}
		if err != nil {
			failed(r, err)
			last.Error = errorOf(err)
		}
		out.Encode(last)
	})
	mux.Handle("DELETE /backup/hold", answer(func(r *http.Request) (struct{}, error) {
		return struct{}{}, b.ReleaseSnapshots(r.Context())
	}))
	mux.Handle("PUT /backup/last", answer(func(r *http.Request) (full FullBackup, err error) {
		if json.NewDecoder(io.LimitReader(r.Body, 64<<10)).Decode(&full) != nil || full.Made.IsZero() {
			return full, cloud.Faultf("InvalidParameterValue", "The description of the backup is invalid.")
		}
		return full, b.RecordFullBackup(r.Context(), full)
	}))
	mux.Handle("PUT /backup/verdict", answer(func(r *http.Request) (v BackupVerdict, err error) {
		if json.NewDecoder(io.LimitReader(r.Body, 64<<10)).Decode(&v) != nil || v.Path == "" {
			return v, cloud.Faultf("InvalidParameterValue", "The verdict on the backup is invalid.")
		}
		return v, b.RecordVerdict(r.Context(), v)
	}))
	mux.HandleFunc("GET /backup/blobs/{id}/{start}/{size}", func(w http.ResponseWriter, r *http.Request) {
		data, err := readBlob(b, r)
		if err != nil {
			e, ok := errors.AsType[*Error](err)
			if !ok {
				e = errorOf(err)
			}
			w.WriteHeader(status(err))
			json.NewEncoder(w).Encode(e)
			return
		}
		w.Write(data)
	})
	return mux
}

// readBlob reads the whole range first, so that an unreachable backend does not look like a short blob.
func readBlob(b Backups, r *http.Request) ([]byte, error) {
	id, err1 := strconv.ParseInt(r.PathValue("id"), 10, 64)
	start, err2 := strconv.ParseInt(r.PathValue("start"), 10, 64)
	size, err3 := strconv.ParseInt(r.PathValue("size"), 10, 64)
	if errors.Join(err1, err2, err3) != nil || min(id, start, size) < 0 || size > maxBlobRead {
		return nil, cloud.Faultf("InvalidParameterValue", "The range of the blob is invalid.")
	}
	data := make([]byte, size)
	in, err := b.ReadBlob(r.Context(), id, start, size)
	if err == nil {
		defer in.Close()
		_, err = io.ReadFull(in, data)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return nil, &Error{noSuchBlob, fmt.Sprintf("The blob %d is missing or truncated.", id)}
	case err != nil:
		return nil, errors.New(err.Error()) // the operator gets the cause, not only the text for API users
	}
	return data, nil
}

// SnapshotVolumes calls Backups.SnapshotVolumes in the running front end.
func (c *Client) SnapshotVolumes(ctx context.Context, progress func(done, total int64)) (SnapshotReport, error) {
	body, err := c.Do(ctx, http.MethodPost, "/backup/snapshots", nil, 0)
	if err != nil {
		return SnapshotReport{}, err
	}
	defer body.Close()
	for lines := json.NewDecoder(body); ; {
		var u snapshotUpdate
		switch err := lines.Decode(&u); {
		case err != nil:
			return SnapshotReport{}, fmt.Errorf("the front end stopped answering: %w", err)
		case u.Error != nil:
			return SnapshotReport{}, u.Error
		case u.Finished:
			return u.SnapshotReport, nil
		}
		progress(u.Done, u.Total)
	}
}

// ReleaseSnapshots calls Backups.ReleaseSnapshots in the running front end.
func (c *Client) ReleaseSnapshots(ctx context.Context) error {
	return c.Call(ctx, http.MethodDelete, "/backup/hold", new(struct{}))
}

// RecordFullBackup calls Backups.RecordFullBackup in the running front end.
func (c *Client) RecordFullBackup(ctx context.Context, b FullBackup) error {
	return c.putJSON(ctx, "/backup/last", b)
}

// RecordVerdict calls Backups.RecordVerdict in the running front end.
func (c *Client) RecordVerdict(ctx context.Context, v BackupVerdict) error {
	return c.putJSON(ctx, "/backup/verdict", v)
}

func (c *Client) putJSON(ctx context.Context, path string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	body, err := c.Do(ctx, http.MethodPut, path, bytes.NewReader(text), 0)
	if err != nil {
		return err
	}
	return body.Close()
}

// ReadBlob calls Backups.ReadBlob in the running front end. Its error is fs.ErrNotExist
// only if the blob is missing or truncated.
func (c *Client) ReadBlob(ctx context.Context, id, start, n int64) (io.ReadCloser, error) {
	body, err := c.Do(ctx, http.MethodGet, fmt.Sprintf("/backup/blobs/%d/%d/%d", id, start, n), nil, 0)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == noSuchBlob {
		return nil, fs.ErrNotExist
	}
	data := make([]byte, n)
	if err == nil {
		defer body.Close()
		_, err = io.ReadFull(body, data)
	}
	if err != nil {
		return nil, fmt.Errorf("read through the front end: %v", err)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}
