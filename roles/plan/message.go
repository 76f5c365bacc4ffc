package plan

import (
	"net/netip"

	"eucad/net/fabric"
	"eucad/store/base/cpumodel"
	"eucad/store/cloud"
)

// A Message is one line of the stream by which a front end tells a host its
// plan. Epoch tells one life of the store from another (it grows when a store
// is restored), and Rev of the Batch one moment of it from another: a host
// refuses what is older than what it has.
type Message struct {
	Epoch uint64
	Batch
}

// A Welcome is what a host learns when it joins, and again whenever it renews
// its certificate: what must be the same on all hosts.
type Welcome struct {
	PublicRange netip.Prefix `json:",omitzero"` // of public addresses; the zero Prefix for none
	Mesh        netip.Addr   `json:",omitzero"` // this host's own in MeshPrefix

	// FrontEnds are those of a cloud with a database. Only the leader answers at its address.
	FrontEnds []FrontEnd `json:",omitempty"`
}

// A FrontEnd is a host that may lead the cloud.
type FrontEnd struct {
	Name    string
	Address string // of its peer API, host:port
}

// MeshPrefix are the addresses that hosts have in the mesh: of RFC 6598's
// shared space, beside the one that package fabric takes for links to routers.
var MeshPrefix = netip.MustParsePrefix("100.126.0.0/16")

// A Hello is what a host tells the front end of itself, when it starts and
// whenever it changes.
type Hello struct {
	Version string
	Net     cloud.Net
	Node    *NodeHello    `json:",omitempty"` // it runs guests
	Cluster *ClusterHello `json:",omitempty"` // it is a zone's head
	Volumes VolumesHello
}

// A NodeHello is what a node has to give.
type NodeHello struct {
	Arch, Kind string
	Host       cloud.Capacity // for guests, before over-commit

	MemoryLimited bool `json:",omitempty"` // the operator has limited its memory, which is then not overcommitted

	Devices []cloud.NodeDevice `json:",omitempty"` // older nodes offer none, so they never get Machine.PCI

	MachineTypes []string `json:",omitempty"` // see hyper.Host

	Features cloud.Features `json:",omitempty"`

	// See hyper.Host. Older nodes omit these.
	CPU      cpumodel.CPU `json:",omitzero"`
	CPUModel string       `json:",omitempty"`
	Units    cloud.Units  `json:",omitzero"`

	Lending cloud.Lending `json:",omitzero"` // of a workstation; older nodes omit it

	Balancers bool `json:",omitempty"` // always set, because a front end of version 0.11.0 needs it
}

// A ClusterHello is how a head's zone meets the world.
type ClusterHello struct {
	Regime      Regime
	PublicRange netip.Prefix `json:",omitzero"`
	Shares      bool         `json:",omitempty"` // always set, because a front end of version 0.11.0 needs it
}

// Paths of the front end's peer API. Statuses go to ReportPath, a Hello to
// HelloPath; PlanPath streams Messages, and WelcomePath what hosts learn when
// they join, whenever it changes; LeasePath keeps a host's lease.
const (
	PlanPath   = "/plan"
	ReportPath = "/report"
	HelloPath  = "/hello"
	LeasePath  = "/lease"
	LeasesPath = "/leases" // LeasePath for several nodes of a head: see peer.Coalescer

	WelcomePath = "/welcome"
	ImagePath   = "/image/"  // and a content hash
	ForwardPath = "/forward" // a standby opens a connection for the calls that it passes to the leader

	IdentityPath = "/identity" // takes an instance ID and returns its signed identity document

	RefusedPath = "/plan/refused" // takes a Refused
	FlowsPath   = "/flows"        // takes Flows
	TrafficPath = "/traffic"      // takes Traffic
	RolesPath   = "/roles"        // takes HeldRoles and returns Roles
	S3Path      = "/s3"           // takes connections of guests to S3, which speak S3Protocol

	ConsolePath = "/console/" // of a node, and an instance id
	ScreenPath  = "/screen/"  // the same; "?wake=true" presses a key before
	SSHKeyPath  = "/ssh-key/" // the same; takes a cloud.ManagedKey
	AttachPath  = "/attach/"  // the same, a slash and a port; upgrades the connection

	LoadPath    = "/load"    // of a node: returns a cloud.NodeLoad
	MinutesPath = "/minutes" // of a node: takes a measure.Request and returns a measure.Report
	DoctorPath  = "/doctor"  // of any host: what eucad doctor says there

	MovePath = "/move/" // and an instance id: a node takes the state of a guest that comes from another one
)

// A Screenshot is what the display of a guest shows.
type Screenshot struct{ JPEG []byte }

// A Console is what a guest last wrote to its serial port.
type Console struct {
	Output []byte
	AtMS   int64 // Unix time; 0 for never
}

// Flows are what ports of a host sent and were sent between two moments.
type Flows struct {
	FromMS, ToMS int64 // Unix time
	Part         bool  // some of it is not known
	Flows        []fabric.Flow
	Silent       []string // ports that are counted, and had none
}

// Traffic is what guests of a host sent and received since it last told. The host sends it until it
// is taken, and no other meanwhile; it counts once.
type Traffic struct {
	Number int64                        // larger than that of the one before
	Life   string                       // another one when the host has forgotten that number
	Bytes  map[string]map[string]uint64 // by instance or load balancer node, and by one of fabric.TrafficKinds
}

// HeldRoles has an entry for each instance of a node that has a profile: the version that the node holds, if any.
type HeldRoles map[string]cloud.RoleVersion

// Roles replace the held ones that are not current, by instance.
type Roles map[string]*cloud.InstanceRole

// A Refused tells that a host does not take its plan.
type Refused struct{ Why string }

// S3Protocol is what connections to S3Path are switched to.
const S3Protocol = "s3"
