// Package web builds the web console, and gives its pages what the AWS APIs do not offer.
package web

import (
	"net"
	"net/http"
	"strings"

	"golang.org/x/crypto/ssh"

	"eucad/api/admin"
	"eucad/api/connect"
	"eucad/api/console"
	"eucad/api/console/image"
	"eucad/api/console/login"
	websession "eucad/api/console/session"
	"eucad/api/console/stream"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/api/ssm/managed"
	"eucad/roles/config"
	"eucad/roles/frontend/accesslog"
	"eucad/roles/frontend/gate"
	"eucad/roles/frontend/hosts"
	"eucad/roles/frontend/recovery"
	"eucad/roles/frontend/runner"
	"eucad/store"
	"eucad/store/module/series"
	"eucad/store/object"
)

// Options are what a Console uses.
type Options struct {
	DB         *store.DB
	Objects    *object.Store
	Config     config.Config
	CABundle   string
	API        *service.Handler
	Admin      *admin.Server // New gives it the links for logins
	Gate       *gate.Gate
	Series     *series.Store
	AccessLogs *accesslog.Writer
	Restores   *recovery.Tenants
	Guests     *serviceguest.Keeper

	Connect    *connect.Server
	Agents     *managed.Server
	SSHAddress net.Addr // nil without --serial-ssh
	SSHHostKey ssh.PublicKey

	Shared         bool   // the cloud may have other front ends
	Simulated      bool   // the store's clock runs at Config.Sim.Speed
	Alias, AliasOf string // see frontend.Development
}

// A Console is the web console of a cloud.
type Console struct {
	Options
	Handler http.Handler

	sessions *websession.Manager
	imports  *image.Imports
}

// New makes the web console. It needs the rest of the front end.
func New(o Options) *Console {
	w := &Console{Options: o}
	sessions := &websession.Manager{DB: w.DB, Directory: w.Gate.Directory, Region: w.Config.Region,
		Secure: strings.HasPrefix(w.Config.ConsoleURL, "https:"), Cloud: string(w.API.PageKey) + w.Config.Console}
	if w.Shared { // each front end has another address, and the cookie must work on all
		sessions.Cloud = string(w.API.PageKey)
	}
	if w.Simulated {
		sessions.Speed = w.Config.Sim.Speed
	}
	sessions.Directory.Logins = sessions
	logins := &login.Server{DB: w.DB, Sessions: sessions, Trail: w.Gate.Trail, URL: w.Config.ConsoleURL,
		CABundle: w.CABundle, Alias: w.Alias, AliasOf: w.AliasOf,
		KeyUsed: w.Gate.NoteLogin}
	w.Admin.LoginLink, w.Admin.ConsoleURL = logins.Link, logins.URL
	operator := hosts.AwaitingHosts(w.Admin.Handler())
	w.sessions, w.imports = sessions, imageImports(operator)
	streams := stream.Options{Connect: w.Connect, ConsoleURL: w.Config.ConsoleURL, SSHAddress: w.SSHAddress,
		SSHHostKey: w.SSHHostKey, Sessions: w.Agents}
	w.Handler = console.New(console.Options{
		Site:     w.Config.Site,
		API:      w.API,
		Streams:  streams,
		Sessions: sessions,
		Login:    logins,
		Admin:    operator,
		Revision: w.DB.Rev,
		Now:      w.DB.Now,
		Feed:     newFeed(w.DB, w.Objects),
		Manual:   w.Config.Manual,

		Instances: w.instanceSources(),
		Balancers: w.balancerSources(),
		Runtimes:  w.functionRuntimes,
		Imports:   w.imports,
		Restores:  w.Restores,
		Host:      w.hostNetwork(),
	})
	return w
}

// Tasks returns the console's background work.
func (w *Console) Tasks() []runner.Task {
	return []runner.Task{{Name: "console sessions", Run: w.sessions.Run}, {Name: "console imports", Run: w.imports.Run}}
}
