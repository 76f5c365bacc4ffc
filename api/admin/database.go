package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"eucad/store/cloud"
)

// A DatabaseTarget is where eucad database migrate moves the cloud.
type DatabaseTarget struct {
	URL          string `json:"url"`                     // without a password; "" for SQLite
	PasswordFile string `json:"password_file,omitempty"` // an absolute path on the front end
}

// A DatabaseReport describes a finished migration.
type DatabaseReport struct {
	Tables int    `json:"tables"`
	Rows   int64  `json:"rows"`
	Kept   string `json:"kept,omitempty"` // the directory with the old SQLite files
}

// Databases moves a running front end between SQLite and PostgreSQL.
type Databases interface {
	// Migrate reports each step as it begins. After it succeeds, the front end restarts.
	Migrate(ctx context.Context, to DatabaseTarget, step func(string)) (DatabaseReport, error)

	// Engine returns "sqlite" or "postgres", or "" while the front end waits for its restart.
	Engine() string
}

// A migrationUpdate is one line of the answer to POST /database/migrate.
type migrationUpdate struct {
	Step   string          `json:"step,omitempty"`
	Error  *Error          `json:"error,omitempty"`
	Report *DatabaseReport `json:"report,omitempty"`
}

func handleDatabase(mux *http.ServeMux, d Databases) {
	mux.Handle("GET /database/engine", answer(func(*http.Request) (string, error) { return d.Engine(), nil }))
	mux.HandleFunc("POST /database/migrate", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		out := json.NewEncoder(w)
		var to DatabaseTarget
		if err := json.NewDecoder(io.LimitReader(r.Body, 1<<16)).Decode(&to); err != nil {
			out.Encode(migrationUpdate{Error: errorOf(cloud.Faultf("InvalidParameterValue", "The target is not valid JSON."))})
			return
		}
		report, err := d.Migrate(audited(r, "MigrateDatabase"), to, func(step string) {
			out.Encode(migrationUpdate{Step: step})
			http.NewResponseController(w).Flush()
		})
		if err != nil {
			failed(r, err)
			out.Encode(migrationUpdate{Error: errorOf(err)})
			return
		}
		out.Encode(migrationUpdate{Report: &report})
	})
}

// MigrateDatabase calls Databases.Migrate in the running front end.
func (c *Client) MigrateDatabase(ctx context.Context, to DatabaseTarget, step func(string)) (DatabaseReport, error) {
	b, err := json.Marshal(to)
	if err != nil {
		return DatabaseReport{}, err
	}
	body, err := c.Do(ctx, http.MethodPost, "/database/migrate", bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return DatabaseReport{}, err
	}
	defer body.Close()
	for lines := json.NewDecoder(body); ; {
		var u migrationUpdate
		switch err := lines.Decode(&u); {
		case err != nil:
			return DatabaseReport{}, fmt.Errorf("the front end stopped answering (%w); when it runs again, repeat the "+
				"command", err)
		case u.Error != nil:
			return DatabaseReport{}, u.Error
		case u.Report != nil:
			return *u.Report, nil
		}
		step(u.Step)
	}
}

// DatabaseEngine calls Databases.Engine in the running front end.
func (c *Client) DatabaseEngine(ctx context.Context) (engine string, err error) {
	defer c.http.CloseIdleConnections() // the next call must reach the restarted front end
	err = c.Call(ctx, http.MethodGet, "/database/engine", &engine)
	return engine, err
}
