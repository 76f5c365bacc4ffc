package lambda

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"strings"
	"time"

	"eucad/api/lambda/pool"
	"eucad/api/lambda/worker"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const (
	serviceException = "ServiceException"
	blocked          = "Blocked" // the account is suspended
)

var errSimulated = cloud.Faultf(serviceException, "This simulator does not run functions. To run their handlers as "+
	"local processes, start it with: eucad sim --run-functions")

// A call is one execution of a function.
type call struct {
	*snapshot
	requestID     string
	trace         string // the caller's header
	clientContext string
	payload       []byte
}

// An outcome is that of a call that has run.
type outcome struct {
	worker.Result
	tail  []byte // the end of its log
	trace string // the header that it had
}

// run makes a call, and waits for it. A Fault means that the function did not run, unless its guest has failed.
func (s *server) run(ctx context.Context, c call) (*outcome, error) {
	if s.Pool == nil {
		return nil, errSimulated
	}
	trace, err := s.nextTrace(c.snapshot, c.trace)
	if err != nil {
		return nil, err
	}
	leave, err := s.admit(c.snapshot, int64(len(c.payload)))
	if err != nil {
		return nil, err
	}
	defer leave()
	budget.Idle(ctx)
	budget.ReleaseBody(ctx) // admit has counted it, so that long calls do not keep other accounts' uploads out
	lease, err := s.Pool.Acquire(ctx, s.poolFunction(&c.Version))
	if err != nil {
		return nil, s.explainStart(c.snapshot, err)
	}
	defer lease.Release()
	log := s.beginLog(c, lease.LogStream())
	result, err := lease.Invoke(worker.Call{RequestID: c.requestID, InvokedARN: c.invokedARN, TraceID: trace,
		ClientContext: c.clientContext, Timeout: time.Duration(c.TimeoutSeconds) * time.Second, Payload: c.payload},
		log.add)
	if err != nil {
		log.add("RequestId: " + c.requestID + " Error: the guest that ran this call has ended\n")
		return nil, &cloud.Fault{Code: serviceException, Detail: err.Error(),
			Msg: "The guest that ran the function has failed, or the operator has ended it. " +
				"The call may have had effects."}
	}
	billed := log.end(&result)
	s.count(c.snapshot, &result, billed)
	return &outcome{result, log.tail, trace}, nil
}

// GuestSpec returns that of a version's first guest.
func GuestSpec(v *lambda.Version) serviceguest.Spec { return describeGuests(v).Spec() }

func (s *server) poolFunction(v *lambda.Version) *pool.Function {
	f := describeGuests(v)
	f.Credentials = func(ctx context.Context) (worker.Credentials, error) { return s.credentials(ctx, v) }
	f.Load = func(ctx context.Context, g *serviceguest.Guest, w pool.Worker) error { return s.loadInto(ctx, g, w, v) }
	return f
}

func describeGuests(v *lambda.Version) *pool.Function {
	f := &pool.Function{Account: v.AccountID, ARN: v.ARN, Version: v.Qualifier(), Revision: v.Revision,
		Pack: lambda.PackOf(v.Runtime), MemoryMiB: int(v.MemoryMiB), TmpMiB: int(v.StorageMiB)}
	if v.VPC != nil {
		f.Network = serviceguest.Network{Subnets: v.VPC.Subnets, Groups: v.VPC.Groups, Manager: v.FunctionARN(),
			Description: "AWS Lambda VPC ENI-" + v.Name}
	}
	return f
}

// loadInto sends a guest its function.
func (s *server) loadInto(ctx context.Context, g *serviceguest.Guest, w pool.Worker, v *lambda.Version) error {
	own, err := v.Variables(s.DB)
	if err != nil {
		return err
	}
	env := map[string]string{}
	if !g.AWSNames { // or its SDK would send the role's credentials to Amazon
		env["AWS_ENDPOINT_URL"] = s.Site.Endpoint
	}
	if v.JSONLogs != nil {
		env["AWS_LAMBDA_LOG_FORMAT"], env["AWS_LAMBDA_LOG_LEVEL"] = "JSON", v.JSONLogs.Application
	}
	maps.Copy(env, own)
	var archives []io.Reader
	for _, code := range v.Archives() {
		r, _, err := s.code.Open(ctx, code.File)
		if err != nil {
			return err
		}
		defer r.Close()
		archives = append(archives, r)
	}
	layers := len(archives) - 1
	return w.Load(ctx, worker.Function{Name: v.Name, Version: v.Qualifier(), Runtime: v.Runtime, Handler: v.Handler,
		Region: s.Site.Region, LogGroup: v.LogGroup, MemoryMiB: int(v.MemoryMiB), TmpMiB: int(v.StorageMiB), Env: env,
		Inline: strings.HasPrefix(v.Handler, "index.")}, // the name that CloudFormation gives to inline code
		archives[layers], archives[:layers]...)
}

func sourceOf(v *lambda.Version) service.Source {
	return service.Source{Service: principal, Account: v.AccountID, ARN: v.FunctionARN()}
}

func (s *server) credentials(ctx context.Context, v *lambda.Version) (worker.Credentials, error) {
	now := s.DB.Now().UTC().Truncate(time.Second)
	c, err := s.IssueRole(ctx, s.Deps, sourceOf(v), v.Role, v.Origin, cloud.Session{Name: v.Name, Issued: now,
		Expires: now.Add(pool.CredentialTime), Keys: map[string][]string{"lambda:SourceFunctionArn": {v.FunctionARN()}}})
	switch revoked := errors.Is(err, service.ErrRevoked); {
	case revoked && v.Number > 0:
		err = cloud.Faultf(cloud.AccessDeniedJSON, "The operator has revoked the credentials that passed the role of "+
			"version %d. Set the function's role again, and publish a new version.", v.Number)
	case !revoked && cloud.IsDenial(cloud.FaultCode(err)):
		err = cloud.Faultf(cloud.AccessDeniedJSON, "The role defined for the function cannot be assumed by Lambda.")
	}
	return worker.Credentials{AccessKeyID: c.KeyID, SecretAccessKey: c.Secret, SessionToken: c.Token}, err
}

// startCodes are Lambda's codes for the Faults with which a guest does not start.
var startCodes = map[string]string{
	serviceguest.NoPack:                 "InvalidRuntimeException",
	"InvalidSubnetID.NotFound":          "InvalidSubnetIDException",
	cloud.NoGroup:                       "InvalidSecurityGroupIDException",
	"InsufficientFreeAddressesInSubnet": "SubnetIPAddressLimitReachedException",
	"NetworkInterfaceLimitExceeded":     "ENILimitReachedException",
	cloud.AccessDenied:                  cloud.AccessDeniedJSON,
	cloud.AccessDeniedJSON:              cloud.AccessDeniedJSON,
	blocked:                             cloud.AccessDeniedJSON,
}

// explainStart returns what the caller may know of why a function got no process.
func (s *server) explainStart(called *snapshot, err error) error {
	f, isFault := errors.AsType[*cloud.Fault](err)
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return s.throttle(called, &cloud.Fault{Detail: err.Error(),
			Msg: "No guest was ready for the function in time. Try again."})
	case !isFault:
		return &cloud.Fault{Code: serviceException, Detail: err.Error(),
			Msg: "A guest for the function could not be started. The cloud's operator finds the cause in the log."}
	case f.Code == serviceguest.NoCapacity:
		return s.throttle(called, &cloud.Fault{Detail: f.Detail,
			Msg: "No host has the capacity (CPUs, memory or disk space) for a guest of the function. Try again later."})
	case f.Code == serviceguest.OverQuota:
		return s.throttle(called, f)
	}
	return &cloud.Fault{Code: cmp.Or(startCodes[f.Code], serviceException), Msg: f.Msg, Detail: f.Detail}
}

// retire ends the guests of a version that was deleted, or of all versions of a function.
func (s *server) retire(arn string) {
	if s.Pool != nil {
		s.Pool.Retire(func(f *pool.Function) bool { return f.ARN == arn || strings.HasPrefix(f.ARN, arn+":") })
	}
}

// follow ends the guests of a version's former revision, and starts one for its first call.
func (s *server) follow(v *lambda.Version) {
	if s.Pool != nil {
		s.Pool.Retire(func(f *pool.Function) bool { return f.ARN == v.ARN && f.Revision != v.Revision })
		s.Pool.Prepare(s.poolFunction(v))
	}
}
