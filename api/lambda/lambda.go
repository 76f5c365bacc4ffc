// Package lambda serves AWS Lambda: functions from ZIP files, with their versions, layers, permissions and triggers.
// Its tests are in api/integration/lambda.
//
// https://docs.aws.amazon.com/lambda/latest/api/
package lambda

import (
	"context"
	"net/http"
	"time"

	"eucad/api/delivery"
	"eucad/api/lambda/pool"
	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/lambda"
	"eucad/store/module/series"
	"eucad/store/object"
	"eucad/store/traffic"
)

// Options are what Lambda works with.
type Options struct {
	service.Deps
	Objects *object.Store // holds the code

	Guests *serviceguest.Keeper
	Pool   *pool.Pool // nil in a simulator that runs no functions
	HTTP   *HTTP      // it can be used once New has returned

	Messages   *traffic.DB
	Deliveries *delivery.Queue
	Series     *series.Store
	Count      func(e usage.Event, n int64) // adds to the usage ledger without a transaction

	// IssueRole is sts.ServiceRole.
	IssueRole func(ctx context.Context, d service.Deps, s service.Source, roleARN string, origin *cloud.Origin,
		session cloud.Session) (cloud.Credentials, error)
}

type server struct {
	Options
	code object.Folder

	executions executions
	lanes      eventLanes
	logs       *logBuffer
}

var actions = service.Table[*server]{
	"AddLayerVersionPermission":         service.Write((*server).addLayerPermission),
	"AddPermission":                     service.Write((*server).addPermission),
	"CreateAlias":                       service.Write((*server).createAlias),
	"CreateEventSourceMapping":          service.Prepare((*server).prepareNewMapping, (*server).createMapping),
	"CreateFunction":                    service.Prepare((*server).prepareFunction, (*server).createFunction),
	"CreateFunctionUrlConfig":           service.Write((*server).createURL),
	"DeleteAlias":                       service.Write((*server).deleteAlias),
	"DeleteEventSourceMapping":          service.Write((*server).deleteMapping),
	"DeleteFunction":                    service.Write((*server).deleteFunction),
	"DeleteFunctionConcurrency":         service.Write((*server).deleteConcurrency),
	"DeleteFunctionEventInvokeConfig":   service.Write((*server).deleteEventConfig),
	"DeleteFunctionUrlConfig":           service.Write((*server).deleteURL),
	"DeleteLayerVersion":                service.Write((*server).deleteLayer),
	"GetAccountSettings":                service.Read((*server).getAccountSettings),
	"GetAlias":                          service.Read((*server).getAlias),
	"GetEventSourceMapping":             service.Read((*server).getMapping),
	"GetFunction":                       service.Read((*server).getFunction),
	"GetFunctionCodeSigningConfig":      service.Read((*server).getCodeSigningConfig),
	"GetFunctionConcurrency":            service.Read((*server).getConcurrency),
	"GetFunctionConfiguration":          service.Read((*server).getConfiguration),
	"GetFunctionEventInvokeConfig":      service.Read((*server).getEventConfig),
	"GetFunctionRecursionConfig":        service.Read((*server).getRecursion),
	"GetFunctionUrlConfig":              service.Read((*server).getURL),
	"GetLayerVersion":                   service.Read((*server).getLayer),
	"GetLayerVersionByArn":              service.Read((*server).getLayerByARN),
	"GetLayerVersionPolicy":             service.Read((*server).getLayerPolicy),
	"GetPolicy":                         service.Read((*server).getPolicy),
	"GetRuntimeManagementConfig":        service.Read((*server).getRuntimeManagement),
	"Invoke":                            service.Handle((*server).invoke),
	"ListAliases":                       service.Read((*server).listAliases),
	"ListEventSourceMappings":           service.Read((*server).listMappings),
	"ListFunctionEventInvokeConfigs":    service.Read((*server).listEventConfigs),
	"ListFunctionUrlConfigs":            service.Read((*server).listURLs),
	"ListFunctions":                     service.Read((*server).listFunctions),
	"ListLayerVersions":                 service.Read((*server).listLayerVersions),
	"ListLayers":                        service.Read((*server).listLayers),
	"ListProvisionedConcurrencyConfigs": service.Read((*server).listProvisionedConcurrency),
	"ListTags":                          service.Read((*server).listTags),
	"ListVersionsByFunction":            service.Read((*server).listVersions),
	"PublishLayerVersion":               service.Prepare((*server).prepareLayer, (*server).publishLayer),
	"PublishVersion":                    service.Write((*server).publishVersion),
	"PutFunctionConcurrency":            service.Write((*server).putConcurrency),
	"PutFunctionEventInvokeConfig":      service.Write((*server).putEventConfig),
	"PutFunctionRecursionConfig":        service.Write((*server).putRecursion),
	"RemoveLayerVersionPermission":      service.Write((*server).removeLayerPermission),
	"RemovePermission":                  service.Write((*server).removePermission),
	"TagResource":                       service.Write((*server).tagResource),
	"UntagResource":                     service.Write((*server).untagResource),
	"UpdateAlias":                       service.Write((*server).updateAlias),
	"UpdateEventSourceMapping":          service.Prepare((*server).prepareMapping, (*server).updateMapping),
	"UpdateFunctionCode":                service.Prepare((*server).prepareCode, (*server).updateCode),
	"UpdateFunctionConfiguration":       service.Prepare((*server).prepareConfiguration, (*server).updateConfiguration),
	"UpdateFunctionEventInvokeConfig":   service.Write((*server).updateEventConfig),
	"UpdateFunctionUrlConfig":           service.Write((*server).updateURL),
}

// New returns Lambda.
func New(o Options) service.Service {
	s := &server{Options: o, code: o.Objects.Folder(lambda.Folder), logs: newLogBuffer(o.Deps)}
	s.executions.byFunction, s.executions.unreserved = map[string]int64{}, map[string]int64{}
	s.executions.bytes, s.lanes.busy = map[string]int64{}, map[string]int64{}
	s.executions.freed = map[string]chan struct{}{}
	o.HTTP.s = s
	o.Deliveries.Register(eventKind, s.runEvent)
	o.Deliveries.Register(busKind, s.sendToBus)
	o.Deliveries.Observe(principal, s.observeResult)
	upload := service.Options{MaxBody: maxUploadRequest}
	return service.Service{Model: wire.Model, Title: "Lambda", Actions: service.Bind(s, actions),
		Taggables: taggables(o.Deps), Work: listWork, Blockers: []service.Blocker{serviceguest.Blocker},
		Permissions: permissions(), ResourcePolicies: true,
		Codes: service.Codes{Unsupported: invalidParameter, PageToken: invalidParameter, Throttled: tooManyRequests,
			TooLarge: entityTooLarge},
		Options: map[string]service.Options{"*": {PageSize: 50}, "Invoke": {DataPlane: true, MaxBody: maxPayload},
			"CreateFunction": upload, "PublishLayerVersion": upload, "UpdateFunctionCode": upload},
		Files:       map[string]http.HandlerFunc{downloadPath: s.serveDownload},
		Controllers: []service.Controller{s.codeExpiry()},
		Loops: []service.Loop{{Name: "stray function code", Every: 24 * time.Hour, On: []store.Kind{store.KindAccount},
			Do: func(ctx context.Context) error { return s.DB.Sweep(ctx, s.collectStrayCode) }}, s.logs.loop(),
			s.pollLoop()},
	}
}

// principal is the name by which roles trust Lambda.
const principal = "lambda.amazonaws.com"

const (
	conflict         = "ResourceConflictException"
	entityTooLarge   = "RequestEntityTooLargeException"
	invalidParameter = "InvalidParameterValueException"
	notFound         = "ResourceNotFoundException"
	tooManyRequests  = "TooManyRequestsException"
)

func invalid(format string, args ...any) error {
	return cloud.Faultf(invalidParameter, format, args...)
}

func missing(format string, args ...any) error { return cloud.Faultf(notFound, format, args...) }

var errNoResource = missing("The resource you requested does not exist.")

func isMissing(err error) bool { return cloud.FaultCode(err) == notFound }

// ifMissing replaces the error for a missing resource, which AWS words differently in each action.
func ifMissing(err, instead error) error {
	if isMissing(err) {
		return instead
	}
	return err
}

// checkRevision compares a request's RevisionId. getter names the actions that return the current one.
func checkRevision(given *string, current, getter string) error {
	if given == nil || *given == current {
		return nil
	}
	return cloud.Faultf("PreconditionFailedException", "The Revision Id provided does not match the latest Revision "+
		"Id. Call the %s API to retrieve the latest Revision Id", getter)
}

const functionGetters = "GetFunction/GetAlias"

// update sets *to to a member of a request, unless that is absent.
func update[T any](to, member *T) {
	if member != nil {
		*to = *member
	}
}

func timestamp(t time.Time) *string { return new(t.UTC().Format("2006-01-02T15:04:05.000-0700")) }

func (s *server) arn(account, resource string) string {
	return "arn:aws:lambda:" + s.Site.Region + ":" + account + ":" + resource
}
