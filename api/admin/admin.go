// Package admin is the administrators' API: accounts, images, nodes and instances, and what was used and done.
// It is served on a unix socket that only the cloud's own user may open, and
// has no other protection. The command line of eucad is its client.
package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"eucad/api/service"
	"eucad/net/outbound"
	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
	"eucad/store/module/console"
	"eucad/store/module/deletion"
	"eucad/store/module/series"
	"eucad/store/object"
	"eucad/store/traffic"
)

// A Server serves the administrators' API.
type Server struct {
	// CheckDeletion refuses an account whose deletion could not finish.
	CheckDeletion func(ctx context.Context, account string) error

	DB      *store.DB
	Site    cloud.Site
	Zones   func() []string
	Import  Importer
	Orphans HostOrphans // nil: this host has no guests
	Hosts   Hosts       // nil: the cloud takes no other hosts

	// Clusters are the Zones that are not aliases. ChangeZones commits a change of either.
	Clusters    func() []string
	ChangeZones func(context.Context, func(store.Tx) error) error

	FrontEnds   FrontEnds
	Authorities Authorities
	Services    []service.Service // for their background work

	Types   *cloud.Types
	Prices  *usage.PriceFile
	SLA     string // file of sla.Targets; "" for the defaults
	Trail   *audit.Trail
	Metrics http.Handler

	// Console asks the node of an instance what that has written.
	Console func(context.Context, cloud.Instance) ([]byte, time.Time, error)

	// Load asks a node what it and its guests currently use.
	Load func(ctx context.Context, node string) (cloud.NodeLoad, error)

	Policy place.Policy // chooses the destination of a live migration

	CloudOrphans CloudOrphans // of all hosts
	Migrate      Migrator     // moves a node-local volume to its volume server

	// Backup serves /backup/: what eucad backup needs of a running front end.
	Backup http.Handler

	// RestoreItem restores one resource or account.
	RestoreItem func(context.Context, ItemRestore) (Outcome, error)

	// CountBuckets returns how many buckets an account has.
	CountBuckets func(account string) int

	// ObjectUse returns what an account has in its buckets.
	ObjectUse func(ctx context.Context, account string) (object.Use, error)

	ObjectLocks ObjectLocks // nil: the cloud has no buckets

	Databases Databases

	Pools VolumePools

	// AcceptPool binds a zone to the volume pool that it has now.
	AcceptPool func(ctx context.Context, zone string) (Outcome, error)
	Deletions  *deletion.Watcher

	SelfTest SelfTester

	// DiagnoseAgent returns why Systems Manager cannot reach an instance.
	DiagnoseAgent func(ctx context.Context, account, instance string) ([]string, error)

	// Repair drops damaged data.
	Repair func(context.Context, Repair) Repaired

	// CheckContent compares the store's records with the stored content; deep also reads all of it.
	CheckContent func(ctx context.Context, deep bool) ([]Finding, error)

	// CheckSiteRange refuses a range that has another meaning on hosts.
	CheckSiteRange func(netip.Prefix) error

	// Suspended is called when an account was suspended, or is no longer.
	Suspended func(context.Context) error

	PowerSave bool   // nodes without instances may sleep
	CABundle  string // see Credentials
	Simulated bool   // its hosts are, so service guests need no packs

	// Drained is called when instances are to leave a node; nil: it is seen in a while.
	Drained func()

	// PreviewDrain returns what a drain would do with a node's instances.
	PreviewDrain func(ctx context.Context, node string, how cloud.Drain) ([]cloud.DrainStep, error)

	// NoteKeyUse writes down when access keys were last used; nil: nobody knows.
	NoteKeyUse func(ctx context.Context) error

	// LoginLink returns a one-time link that starts a session of the web console.
	LoginLink  func(console.Session) (string, error)
	ConsoleURL string // "" if the console is turned off

	// Doctor checks the front end's own host. A simulated cloud has none, and reports only its troubles.
	Doctor func(context.Context) []Finding

	// SinglePoints lists the cloud's single points of failure.
	SinglePoints func(context.Context) ([]Finding, error)

	LastBackup func(context.Context) (LastBackup, error)

	LogLags    func() map[string]time.Duration // of the continuous log, by place
	Capacities Capacities

	// TestNotifications sends a message to each destination of --notify.
	TestNotifications func(context.Context) ([]Finding, error)

	slaCache slaCache
	checkups checkups
	drains   drains
	feed     feed

	Traffic []*traffic.DB // messages and telemetry
	Series  *series.Store // for the CPU load in exported traces
}

// Credentials are what an AWS client needs to use an account.
type Credentials struct {
	Account         string `json:"account"` // 12 digits
	Name            string `json:"name"`
	AccessKeyID     string `json:"access_key_id"`
	SecretAccessKey string `json:"secret_access_key"`
	Region          string `json:"region"`
	Endpoint        string `json:"endpoint_url"`
	VpcID           string `json:"vpc_id"` // its default VPC

	// CABundle is a file on this host with the CAs that clients are to trust; ""
	// where theirs will do.
	CABundle string `json:"ca_bundle,omitempty"`
}

// Handler returns the API.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /content", answer(func(r *http.Request) ([]Finding, error) {
		return s.CheckContent(r.Context(), r.URL.Query().Get("deep") == "true")
	}))
	s.handleCloudOrphans(mux, s.CloudOrphans)
	s.handlePools(mux)
	s.handleLocalVolumes(mux, s.Migrate)
	s.handleFrontEnds(mux)
	s.handleAuthorities(mux)
	s.handleSSO(mux)
	s.handleSiteNetworks(mux)
	mux.Handle("/backup/", s.Backup)
	mux.Handle("POST /restores", answer(s.restoreItem))
	handleDatabase(mux, s.Databases)
	handleDeletions(mux, s.Deletions)
	s.handleRecycleBin(mux)
	s.handleAutomation(mux)
	s.handleMaintenance(mux)
	mux.Handle("GET /accounts", answer(s.listAccounts))
	mux.Handle("GET /account-page", answer(s.accountPage))
	mux.Handle("GET /account-names", answer(s.listAccountNames))
	mux.Handle("POST /accounts", answer(s.createAccounts))
	mux.Handle("POST /accounts/{name}", answer(s.createAccount))
	mux.Handle("DELETE /accounts/{name}", answer(s.deleteAccount))
	mux.Handle("GET /accounts/{name}", answer(s.getAccount))
	mux.Handle("GET /accounts/{name}/credentials", answer(s.credentials))
	mux.Handle("GET /accounts/{name}/limits", answer(s.limits))
	mux.Handle("POST /accounts/{name}/limits", answer(s.setLimits))
	mux.Handle("GET /accounts/{name}/dns", answer(s.accountDNS))
	mux.Handle("PUT /accounts/{name}/domains/{domain}", answer(s.assignDomain))
	mux.Handle("DELETE /accounts/{name}/domains/{domain}", answer(s.removeDomain))
	mux.Handle("GET /domains", answer(s.listDomains))
	mux.Handle("GET /accounts/{name}/identities", answer(s.listIdentities))
	mux.Handle("GET /accounts/{name}/policy", answer(s.getAccountPolicy))
	mux.Handle("PUT /accounts/{name}/policy", answer(s.setAccountPolicy))
	mux.Handle("DELETE /accounts/{name}/policy", answer(s.removeAccountPolicy))
	mux.Handle("GET /accounts/{name}/keys", answer(s.listKeys))
	mux.Handle("POST /accounts/{name}/keys", answer(s.createKey))
	mux.Handle("POST /keys/{id}/disable", answer(s.disableKey))
	mux.Handle("POST /keys/{id}/enable", answer(s.enableKey))
	mux.Handle("DELETE /keys/{id}", answer(s.deleteKey))
	mux.HandleFunc("POST /images", s.importImage)
	mux.Handle("POST /images/{id}/update-keys", answer(s.updateImageKeys))
	s.handlePublishedImages(mux)
	s.handlePacks(mux)
	HandleOrphans(mux, s.Orphans)
	mux.Handle("POST /login-links", answer(s.createLoginLink))
	mux.Handle("POST /hosts/{name}/report", answer(s.reportHost))
	mux.Handle("GET /members", answer(s.listMembers))
	mux.Handle("DELETE /nodes/{name}", answer(s.removeNode))
	mux.Handle("DELETE /nodes/{name}/service-guests", answer(s.vacate))
	mux.Handle("GET /nodes/{name}/losses", answer(s.listLosses))
	mux.Handle("POST /nodes/{name}/drain", answer(s.drain))
	mux.Handle("GET /nodes/{name}/drain", answer(s.draining))
	mux.Handle("GET /nodes/{name}/drain/progress", answer(s.drainProgress))
	mux.Handle("GET /nodes/{name}/drain/preview", answer(s.previewDrain))
	mux.Handle("GET /migration-groups", answer(s.listMigrationGroups))
	mux.Handle("POST /migration-groups/baseline", answer(s.updateBaseline))
	mux.Handle("GET /nodes/{name}/instances", answer(s.listInstancesOnNode))
	mux.Handle("GET /nodes/{name}/guests", answer(s.listGuests))
	mux.Handle("GET /zones", answer(s.listZones))
	mux.Handle("PUT /zones/{name}", answer(s.addZone))
	mux.Handle("DELETE /zones/{name}", answer(s.removeZone))
	mux.Handle("POST /zones/{name}/pool/accept", answer(s.acceptPool))
	mux.HandleFunc("POST /selftest", s.selfTest)
	mux.Handle("GET /tasks", answer(s.listTasks))
	mux.Handle("GET /troubles", TroublesHandler(s.DB.Troubles()))
	mux.Handle("GET /tokens", answer(s.listTokens))
	mux.Handle("POST /tokens", answer(s.createToken))
	mux.Handle("POST /tokens/reusable", answer(s.createReusableTokens))
	mux.Handle("DELETE /tokens/{id}", answer(s.revokeToken))
	mux.Handle("GET /instances/{id}/explain", answer(s.explain))
	mux.Handle("GET /owners/explain", answer(s.explainOwner))
	mux.Handle("GET /balancers/explain", answer(s.explainBalancer))
	mux.Handle("GET /nodes", answer(s.listNodes))
	mux.Handle("GET /borrowing", answer(s.borrowing))
	mux.Handle("POST /nodes/{name}/cordon", answer(s.cordon))
	mux.Handle("POST /nodes/{name}/uncordon", answer(s.uncordon))
	mux.Handle("POST /accounts/{name}/suspend", answer(s.suspend))
	mux.Handle("POST /accounts/{name}/close", answer(s.closeAccount))
	mux.Handle("GET /accounts/{name}/inventory", answer(s.inventory))
	mux.Handle("POST /accounts/{name}/revoke-sessions", answer(s.revokeSessions))
	mux.Handle("POST /accounts/{name}/resume", answer(s.resume))
	mux.Handle("POST /accounts/{name}/kms-keys/{id}/reset-policy", answer(s.resetKeyPolicy))
	mux.Handle("GET /accounts/{name}/locks", answer(s.listLocks))
	mux.Handle("POST /accounts/{name}/locks/lift", answer(s.liftLock))
	mux.Handle("GET /instances", answer(s.listInstances))
	mux.Handle("GET /instance-owners", answer(s.instanceOwners))
	mux.Handle("GET /volumes", answer(s.listVolumes))
	mux.Handle("GET /names", answer(s.lookUpNames))
	mux.Handle("GET /instance-page", answer(s.instancePage))
	mux.Handle("GET /instance-rows", answer(s.instanceRows))
	mux.Handle("GET /instance-choices", answer(s.instanceChoices))
	mux.Handle("GET /instances/{id}", answer(s.getInstance))
	mux.Handle("POST /instances/{id}/migrate", answer(s.migrateInstance))
	mux.Handle("POST /instances/{id}/stop", answer(s.stopInstance))
	mux.Handle("POST /instances/{id}/terminate", answer(s.terminateInstance))
	mux.Handle("GET /instances/{id}/console", answer(s.console))
	mux.Handle("POST "+RecoverDatabasePath+"{id}", answer(s.recoverDatabase))
	mux.Handle("GET /overview", answer(func(r *http.Request) (Overview, error) { return s.overview(r.Context()) }))
	mux.Handle("GET /load", answer(s.listLoads))
	mux.Handle("GET /rebalance", answer(s.previewRebalance))
	mux.Handle("GET /room", answer(s.listRoom))
	mux.Handle("GET /events", answer(s.listEvents))
	mux.Handle("GET /usage", answer(s.usage))
	mux.Handle("GET /sla", answer(s.serviceLevels))
	mux.HandleFunc("GET /history", s.history)
	mux.Handle("GET /rewind", answer(s.showRewind))
	mux.Handle("POST /rewind/confirm", answer(s.confirmRewind))
	mux.Handle("GET /audit", answer(s.searchTrail))
	mux.Handle("GET /cloud", answer(s.cloud))
	mux.Handle("GET /cloud/doctor", answer(s.doctorAll))
	mux.Handle("GET /cloud/checkup", answer(s.checkup))
	mux.Handle("POST /cloud/checkup", answer(s.checkup))
	mux.Handle("GET /address-pools", answer(s.listAddressPools))
	mux.Handle("GET /status", answer(s.cloudStatus))
	mux.Handle("POST /notifications/test", answer(func(r *http.Request) ([]Finding, error) {
		return s.TestNotifications(audited(r, "TestNotifications"))
	}))
	mux.Handle("GET /last-backup", answer(func(r *http.Request) (LastBackup, error) { return s.LastBackup(r.Context()) }))
	mux.Handle("GET /storage/{name}/repair", answer(s.repair))
	mux.Handle("POST /storage/{name}/repair", answer(s.repair))
	mux.Handle("GET /metrics", s.Metrics)
	return s.trailed(mux)
}

// answer serves what f returns as JSON. A Fault is the caller's; any other
// error is ours, but the caller is an administrator and sees it too.
func answer[T any](f func(r *http.Request) (T, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, err := f(r)
		w.Header().Set("Content-Type", "application/json")
		if err != nil {
			failed(r, err)
			w.WriteHeader(status(err))
			json.NewEncoder(w).Encode(errorOf(err))
			return
		}
		json.NewEncoder(w).Encode(v)
	})
}

// An Error is how the API tells what went wrong.
type Error struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// ErrUnavailable matches an Error that says that the cloud cannot serve a call now, such as during a takeover.
var ErrUnavailable = errors.New("the cloud is unavailable")

// Is implements the interface of errors.Is.
func (e *Error) Is(target error) bool { return target == ErrUnavailable && e.Code == cloud.Unavailable }

func errorOf(err error) *Error {
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return &Error{f.Code, f.Msg}
	}
	slog.Error("admin API request failed", "err", err)
	return &Error{"InternalError", err.Error()}
}

func status(err error) int {
	if cloud.FaultCode(err) != "" {
		return http.StatusBadRequest
	}
	return http.StatusInternalServerError
}

// drain reads what is left of a body, so that the client sees the answer.
func drain(r io.Reader) { io.CopyN(io.Discard, r, 1<<20) }

// TroublesHandler serves GET /troubles, which every host does: what eucad there
// has found to be wrong, and left out.
func TroublesHandler(l *trouble.List) http.Handler {
	return answer(func(*http.Request) ([]trouble.Trouble, error) {
		return append(l.All(), outbound.Troubles()...), nil
	})
}
