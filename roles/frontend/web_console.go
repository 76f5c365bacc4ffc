package frontend

import (
	"net/http"

	"eucad/api/console"
	websession "eucad/api/console/session"
	"eucad/api/query"
)

// buildWebConsole makes the web console. It needs the rest of the front end.
func (f *FrontEnd) buildWebConsole(api *query.Handler) {
	f.Sessions = &websession.Manager{DB: f.db, Directory: f.calls.authorizer.directory, Region: f.cfg.Region}
	f.webConsole = console.New(console.Options{
		Site:     f.cfg.Site,
		API:      api,
		Streams:  f.streamOptions(),
		Sessions: f.Sessions,
		Revision: f.db.Rev,

		Instances: f.instanceSources(),
	})
}

// WebConsole returns the handler of the web console.
func (f *FrontEnd) WebConsole() http.Handler { return f.webConsole }
