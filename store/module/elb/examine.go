package elb

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/certpem"
)

// A Verdict says whether clients get answers. A load balancer's State says only whether its nodes run.
type Verdict string

// The verdicts.
const (
	Serving  Verdict = "serving"
	Starting Verdict = "starting"
	Degraded Verdict = "degraded" // some requests fail, or some targets do
	Down     Verdict = "not serving"
	Idle     Verdict = "unused" // of a target group that no load balancer forwards to
)

// A Report is the examination of a load balancer or a target group.
type Report struct {
	Verdict  Verdict   // "" if the resource does not exist
	Problems []Problem // the worst first

	Addrs     []netip.Addr           // that DNS gives now
	Listeners map[uint16]Verdict     // by port
	Groups    map[string]GroupHealth // by the ARN of a target group or a Classic Load Balancer
}

// GroupHealth counts targets, without those that are draining.
type GroupHealth struct {
	Verdict        Verdict
	Healthy, Total int
}

// A Problem is one reason why a Verdict is not Serving.
type Problem struct {
	Kind   ProblemKind `json:"kind"`
	Effect Verdict     `json:"effect"`
	Text   string      `json:"text"` // a sentence that names no resource of EC2

	Port   uint16  `json:"port,omitempty"`  // of a listener
	Group  string  `json:"group,omitempty"` // the ARN of a target group or a Classic Load Balancer
	Blocks []Block `json:"blocks,omitempty"`
}

// A ProblemKind says what has to be changed.
type ProblemKind string

// The kinds of problems.
const (
	NodeProblem        ProblemKind = "nodes"
	NoListener         ProblemKind = "no-listener"
	ClosedPort         ProblemKind = "security-group"
	DeniedPort         ProblemKind = "network-acl"
	NoRoute            ProblemKind = "route"
	ExpiredCertificate ProblemKind = "certificate"
	NoWeight           ProblemKind = "no-weight"
	NoTargets          ProblemKind = "no-targets"
	FailingTargets     ProblemKind = "targets"
	BlockedTargets     ProblemKind = "blocked-targets"
)

// An exam follows the path of a request through the rows: from a client to a listener, and on to the targets.
type exam struct {
	Report
	rx store.Rx
	lb LoadBalancer

	vpc     cloud.Vpc
	gateway string // the VPC's internet gateway, or ""
	groups  []cloud.Group
	edges   []edge
}

// Examine says whether a load balancer or a target group can serve, and why not. It sends no packets.
func Examine(ctx context.Context, rx store.Rx, arn string) (Report, error) {
	x := exam{rx: rx, Report: Report{Listeners: map[uint16]Verdict{}, Groups: map[string]GroupHealth{}}}
	g, isGroup, err := TargetGroups.Find(ctx, rx, arn)
	if err != nil {
		return Report{}, err
	}
	var ok bool
	switch x.lb, ok, err = LoadBalancers.Find(ctx, rx, cmp.Or(g.Balancer, arn)); {
	case !ok && isGroup:
		return Report{Verdict: Idle}, err
	case !ok:
		return Report{}, err
	}
	if err := x.readNetwork(ctx); err != nil {
		return Report{}, err
	}
	if isGroup {
		x.Verdict, err = x.targetGroup(ctx, arn)
	} else {
		err = x.balancer(ctx)
	}
	slices.SortStableFunc(x.Problems, func(a, b Problem) int { return b.Effect.severity() - a.Effect.severity() })
	return x.Report, err
}

func (v Verdict) severity() int {
	return slices.Index([]Verdict{Serving, Degraded, Starting, Down}, v)
}

// worst returns the verdict of steps that a request must all pass.
func worst(steps ...Verdict) Verdict {
	return slices.MaxFunc(steps, func(a, b Verdict) int { return a.severity() - b.severity() })
}

// together returns the verdict of alternatives, each of which gets a part of the requests.
func together(parts ...Verdict) Verdict {
	has := func(v Verdict) bool { return slices.Contains(parts, v) }
	switch {
	case has(Degraded), has(Serving) && (has(Down) || has(Starting)):
		return Degraded
	case has(Starting):
		return Starting
	case has(Down):
		return Down
	}
	return Serving
}

// report records a problem once, and returns its effect.
func (x *exam) report(p Problem) Verdict {
	if !slices.ContainsFunc(x.Problems, func(old Problem) bool { return old.Text == p.Text }) {
		x.Problems = append(x.Problems, p)
	}
	return p.Effect
}

// An entrance is a listener of any kind of load balancer.
type entrance struct {
	protocol    balancer.Protocol
	port        uint16
	certificate string
	forwards    []*balancer.Forward // of an Application or Network Load Balancer

	instancePort uint16 // of a Classic Load Balancer
}

func (x *exam) entrances(ctx context.Context) (all []entrance, _ error) {
	if x.lb.Classic != nil {
		for _, l := range x.lb.Classic.Listeners {
			all = append(all, entrance{l.Protocol, l.Port, l.Certificate, nil, l.InstancePort})
		}
		return all, nil
	}
	listeners, err := ListenersOf(ctx, x.rx, x.lb.ARN)
	if err != nil {
		return nil, err
	}
	routes, err := x.lb.routes(ctx, x.rx)
	for _, l := range listeners {
		e := entrance{protocol: l.Protocol, port: l.Port, certificate: l.Certificate}
		for _, r := range routes {
			if r.listener.ARN == l.ARN {
				e.forwards = append(e.forwards, r.Forward)
			}
		}
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b entrance) int { return cmp.Compare(a.port, b.port) })
	return all, err
}

func (x *exam) balancer(ctx context.Context) error {
	name, _, err := NamesOf(ctx, x.rx, x.lb.ARN)
	if err != nil {
		return err
	}
	entrances, err := x.entrances(ctx)
	if err != nil {
		return err
	}
	x.Addrs = name.Addrs
	nodes := x.nodes()
	var all, forwarding []Verdict
	for _, e := range entrances {
		targets, err := x.targets(ctx, e)
		if err != nil {
			return err
		}
		certificate, err := x.certificate(ctx, e)
		if err != nil {
			return err
		}
		v := worst(nodes, x.reach(e), certificate, targets)
		if x.Listeners[e.port], all = v, append(all, v); e.forwards != nil {
			forwarding = append(forwarding, v)
		}
	}
	if all == nil {
		all = append(all, x.report(Problem{Kind: NoListener, Effect: Down, Text: "It has no listener."}))
	}
	// A listener that only redirects does not make up for those that forward.
	x.Verdict = worst(together(all...), together(forwarding...))
	return nil
}

func (x *exam) nodes() Verdict {
	effect, ok := map[State]Verdict{Provisioning: Starting, Impaired: Degraded, Failed: Down}[x.lb.State]
	if !ok {
		return Serving
	}
	return x.report(Problem{Kind: NodeProblem, Effect: effect, Text: cmp.Or(x.lb.Reason, "Its nodes are starting.")})
}

func (x *exam) certificate(ctx context.Context, e entrance) (Verdict, error) {
	if e.certificate == "" {
		return Serving, nil
	}
	c, err := findCertificate(ctx, x.rx, x.lb.AccountID, e.certificate)
	if err != nil && cloud.FaultCode(err) == "" {
		return "", err
	}
	fault := "is missing or damaged"
	if leaf, err := certpem.Parse(c.Body); err == nil && !x.rx.Now().After(leaf.NotAfter) {
		return Serving, nil
	} else if err == nil {
		fault = "has expired"
	}
	return x.report(Problem{Kind: ExpiredCertificate, Effect: Down, Port: e.port,
		Text: fmt.Sprintf("The certificate of port %d %s.", e.port, fault)}), nil
}
