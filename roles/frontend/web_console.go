package frontend

import (
	"net/http"
	"strings"

	"eucad/api/console"
	"eucad/api/console/login"
	websession "eucad/api/console/session"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/api/ssm/managed"
)

// buildWebConsole makes the web console. It needs the rest of the front end.
func (f *FrontEnd) buildWebConsole(api *service.Handler, gate *gate, agents *managed.Server) {
	sessions := &websession.Manager{DB: f.db, Directory: f.calls.authorizer.directory, Region: f.cfg.Region,
		Secure: strings.HasPrefix(f.cfg.ConsoleURL, "https:"), Cloud: string(api.PageKey) + f.cfg.Console}
	if f.opt.Group != nil { // each front end has another address, and the cookie must work on all
		sessions.Cloud = string(api.PageKey)
	}
	if f.opt.Clock != nil {
		sessions.Speed = f.cfg.Sim.Speed
	}
	sessions.Directory.Logins = sessions
	logins := &login.Server{DB: f.db, Sessions: sessions, Trail: f.calls.trail, URL: f.cfg.ConsoleURL,
		CABundle: f.bundle, Alias: f.opt.Development.Alias, AliasOf: f.opt.Development.AliasOf,
		KeyUsed: func(id, from string) { gate.note(sigv4.Identity{AccessKeyID: id}, from, "signin") }}
	f.admin.LoginLink, f.admin.ConsoleURL = logins.Link, logins.URL
	f.tasks = append(f.tasks, sessions.Run)
	if f.web != nil && f.ownsSockets() {
		f.tasks = append(f.tasks, f.serveWebConsole)
	}
	f.webConsole = console.New(console.Options{
		Site:     f.cfg.Site,
		API:      api,
		Streams:  f.streamOptions(agents),
		Sessions: sessions,
		Login:    logins,
		Admin:    f.Admin(),
		Revision: f.db.Rev,
		Now:      f.db.Now,
		Manual:   f.cfg.Manual,

		Instances: f.instanceSources(),
		Balancers: f.balancerSources(),
		Imports:   f.imageImports(),
		Restores:  f.restores,
		Host:      f.hostNetwork(),
	})
}

// WebConsole returns the handler of the web console.
func (f *FrontEnd) WebConsole() http.Handler { return f.webConsole }

// Admin returns the handler of the admin socket.
func (f *FrontEnd) Admin() http.Handler { return awaitingHosts(f.admin.Handler()) }
