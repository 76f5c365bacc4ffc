package check

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// documented returns AWS's error codes, each with the section of
// testdata/ec2-errors.txt that it is in.
func documented(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("testdata/ec2-errors.txt")
	if err != nil {
		t.Fatal(err)
	}
	codes := map[string]string{}
	section := ""
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "["):
			section = strings.Trim(line, "[]")
		case codes[line] != "":
			t.Errorf("%s is listed twice", line)
		default:
			codes[line] = section
		}
	}
	if len(codes) < 300 {
		t.Fatalf("%d codes are too few", len(codes))
	}
	return codes
}

// sayIAM are the further places of IAM's codes: what the operator is told, and the checks of certificates.
var sayIAM = []string{"api/admin/", "roles/frontend/", "store/account.go", "store/cloud/certpem/"}

// modelled returns the codes of the services' models, by the folders that may use them.
func modelled(t *testing.T) map[string]map[string]int {
	t.Helper()
	all := map[string]map[string]int{}
	for name, folder := range serviceFolders(t) {
		m := loadModel(t, name)
		for code, queryCode := range m.QueryCodes {
			m.Errors[queryCode] = m.Errors[code]
		}
		if codes := m.Errors; codes != nil {
			all[folder+"/"], all["store/module/"+name+"/"] = codes, codes
		}
	}
	all["store/module/elb"] = all["api/elbv2/"] // besides those of the Classic API
	all["api/messaging/"] = all["api/sns/"]     // SQS has the same codes for batches
	all["store/module/series/"] = all["api/cloudwatch/"]
	all["roles/frontend/accesslog/"] = all["api/elb/"]
	for _, folder := range sayIAM {
		all[folder] = all["api/iam/"]
	}
	return all
}

// sayS3 are where S3's may. IAM and STS share some of them.
var sayS3 = []string{
	"api/console/search/query.go",                               // AccessDenied is also IAM's code
	"api/sqs/access.go",                                         // and SQS's
	"api/elbv2/function.go",                                     // and Elastic Load Balancing's
	"roles/frontend/gate/stack_guest.go", "api/cloudformation/", // and CloudFormation's
	"api/s3/", "store/object/", "store/cloud/quota.go", "roles/frontend/endpoint/endpoint_interface.go",
	"roles/frontend/gate/authorize.go", "api/iam/", "api/sts/", "api/protocol/model.go"}

// computed are the calls whose code is no literal, with who holds it to the list.
var computed = map[string]string{
	"api/ec2/spot/request.go":  "the launch, whose fault it passes on",
	"api/ec2/spot/fulfil.go":   "the launch, whose fault it classifies",
	"store/cloud/id.go":        "TestCodesOfIDs",
	"store/cloud/quota.go":     "TestCodesOfQuotas",
	"store/traffic/share.go":   "TestLoadOfFullQueue",
	"api/s3/budget.go":         "TestObjectsLeaveSpaceForOthers",
	"api/authz/denial.go":      "TestDenialMatrix",
	"api/authz/declaration.go": "TestUndeclaredActionsAreDenied",
	"api/protocol/model.go":    "the services, whose faults it looks up",
	"api/protocol/json.go":     "the services, whose faults it encodes",
	"api/protocol/xml.go":      "the services, whose faults it encodes",
	"api/s3/error.go":          "its TestCodes",
	"api/s3/setting.go":        "its TestCodes",

	"store/cloud/charge/rules.go": "TestRecordLimitInEachService",

	"api/console/lifecycle/role.go": "IAM and DLM, whose faults it passes on",

	"api/cloudformation/resource/step.go": "the services, whose faults it replays",

	"api/messaging/encryption.go": "TestQueueEncryption and TestFIFOTopicSurvivesOutages",
	"api/messaging/messaging.go":  "TestQueuePolicy",

	"api/cloudformation/types/ec2/ec2.go": "EC2, whose faults it passes on",

	"api/rds/resource.go": "api/integration/rds",

	"api/lambda/event_result.go": "EventBridge, whose faults it passes on",
	"api/lambda/poll_receive.go": "SQS, whose faults it passes on",
	"api/lambda/run.go":          "TestInvoke and TestBursts",
	"api/protocol/rest.go":       "the services, whose faults it encodes",
}

// others are where codes are not EC2's.
var others = []string{
	"roles/peer/",                                            // of calls between hosts
	"api/service/",                                           // which has them from the services
	"api/protocol/foreign.go", "api/protocol/unavailable.go", // of each protocol, whatever the service
}

func startsWith(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// Programs compare codes, so every one that eucad answers must be one that AWS
// documents for its service.
func TestErrorCodes(t *testing.T) {
	t.Parallel()
	codes, models := documented(t), modelled(t)
	files := map[string]*ast.File{}
	set := token.NewFileSet()
	sources(t, func(root fs.FS, name string) {
		if strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".gen.go") || startsWith(name, others) {
			return
		}
		src, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		if files[name], err = parser.ParseFile(set, name, src, 0); err != nil {
			t.Fatal(err)
		}
	})
	c := codeFinder{takes: map[string]map[string]int{}, constants: map[string]string{}}
	for name, f := range files {
		c.declarations(name, f)
	}
	found := 0
	for name, f := range files {
		c.uses(name, f, func(at token.Pos, code string, known bool) {
			found++
			for folder, codes := range models {
				if strings.HasPrefix(name, folder) && codes[code] != 0 {
					return
				}
			}
			section := codes[code]
			switch {
			case !known && computed[name] == "":
				t.Errorf("%s: the code of a fault is neither a literal nor a constant", set.Position(at))
			case known && section == "":
				t.Errorf("%s: the code %q is neither in the service's model nor in testdata/ec2-errors.txt",
					set.Position(at), code)
			case known && section == "s3" && !startsWith(name, sayS3):
				t.Errorf("%s: %s is a code of S3", set.Position(at), code)
			}
		})
	}
	if found < 200 {
		t.Errorf("%d codes were found: the test does not see all", found)
	}
}

// Codes that our own code compares are constants, so that whoever changes one
// where it is made finds who goes by it.
func TestComparedCodesAreConstants(t *testing.T) {
	t.Parallel()
	c := load(t)
	code := func(e ast.Expr) bool {
		switch e := ast.Unparen(e).(type) {
		case *ast.SelectorExpr:
			return e.Sel.Name == "Code"
		case *ast.CallExpr:
			f, ok := e.Fun.(*ast.SelectorExpr)
			return ok && f.Sel.Name == "FaultCode"
		}
		return false
	}
	check := func(compared bool, values ...ast.Expr) {
		for _, v := range values {
			if text, ok := literal(v); compared && ok && text != "" {
				t.Errorf("%s: the code %q is compared as a literal", c.place(v.Pos()), text)
			}
		}
	}
	for _, u := range c.packages {
		for _, f := range u.files {
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.BinaryExpr:
					check((n.Op == token.EQL || n.Op == token.NEQ) && (code(n.X) || code(n.Y)), n.X, n.Y)
				case *ast.SwitchStmt:
					for _, s := range n.Body.List {
						check(code(n.Tag), s.(*ast.CaseClause).List...)
					}
				}
				return true
			})
		}
	}
}

// A codeFinder finds the codes of faults: arguments of functions that have a
// parameter called code, and the member Code of a cloud.Fault.
type codeFinder struct {
	takes     map[string]map[string]int // index of the parameter, by package and name of a function
	constants map[string]string         // values of string constants, by "folder.name"
}

func (c *codeFinder) declarations(name string, f *ast.File) {
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			at := 0
			for _, field := range d.Type.Params.List {
				for _, p := range field.Names {
					if p.Name == "code" && isString(field.Type) && !strings.HasPrefix(d.Name.Name, "Is") {
						if c.takes[d.Name.Name] == nil {
							c.takes[d.Name.Name] = map[string]int{}
						}
						c.takes[d.Name.Name][path.Dir(name)] = at
					}
					at++
				}
			}
		case *ast.GenDecl:
			for _, s := range d.Specs {
				v, ok := s.(*ast.ValueSpec)
				if !ok || d.Tok != token.CONST {
					continue
				}
				for i, n := range v.Names {
					if i < len(v.Values) {
						if text, ok := literal(v.Values[i]); ok {
							c.constants[path.Dir(name)+"."+n.Name] = text
						}
					}
				}
			}
		}
	}
}

func (c *codeFinder) uses(name string, f *ast.File, see func(at token.Pos, code string, known bool)) {
	var within *ast.FuncDecl
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			within = n
		case *ast.CallExpr:
			at, ok := c.parameter(name, f, n)
			if ok && at < len(n.Args) && !passedOn(within, n.Args[at]) {
				code, known := c.value(name, f, n.Args[at])
				see(n.Args[at].Pos(), code, known)
			}
		case *ast.CompositeLit:
			if s, ok := n.Type.(*ast.SelectorExpr); !ok || s.Sel.Name != "Fault" {
				break
			}
			for _, e := range n.Elts {
				if kv, ok := e.(*ast.KeyValueExpr); ok && kv.Key.(*ast.Ident).Name == "Code" {
					code, known := c.value(name, f, kv.Value)
					see(kv.Pos(), code, known)
				}
			}
		}
		return true
	})
}

// parameter returns which argument of a call is a fault's code.
func (c *codeFinder) parameter(name string, f *ast.File, call *ast.CallExpr) (int, bool) {
	switch fn := call.Fun.(type) {
	case *ast.Ident:
		at, ok := c.takes[fn.Name][path.Dir(name)]
		return at, ok
	case *ast.SelectorExpr: // of another package, or a method of this one's types
		if dir := imported(f, fn.X); dir != "" {
			at, ok := c.takes[fn.Sel.Name][dir]
			return at, ok
		}
		at, ok := c.takes[fn.Sel.Name][path.Dir(name)]
		return at, ok
	}
	return 0, false
}

func (c *codeFinder) value(name string, f *ast.File, e ast.Expr) (string, bool) {
	if text, ok := literal(e); ok {
		return text, true
	}
	switch e := e.(type) {
	case *ast.Ident:
		text, ok := c.constants[path.Dir(name)+"."+e.Name]
		return text, ok
	case *ast.SelectorExpr:
		text, ok := c.constants[imported(f, e.X)+"."+e.Sel.Name]
		return text, ok
	}
	return "", false
}

// imported returns the folder of ours that x names as a package in f, or "".
func imported(f *ast.File, x ast.Expr) string {
	id, ok := x.(*ast.Ident)
	if !ok {
		return ""
	}
	for _, spec := range f.Imports {
		imp, _ := strconv.Unquote(spec.Path.Value)
		dir, ours := strings.CutPrefix(imp, module)
		if ours && (spec.Name != nil && spec.Name.Name == id.Name || spec.Name == nil && path.Base(dir) == id.Name) {
			return dir
		}
	}
	return ""
}

// passedOn reports whether an argument is the parameter code of the function
// that the call is in, whose callers are looked at.
func passedOn(within *ast.FuncDecl, arg ast.Expr) bool {
	id, ok := arg.(*ast.Ident)
	if !ok || within == nil || id.Name != "code" {
		return false
	}
	for _, field := range within.Type.Params.List {
		for _, p := range field.Names {
			if p.Name == "code" {
				return true
			}
		}
	}
	return false
}

func isString(e ast.Expr) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == "string"
}

func literal(e ast.Expr) (string, bool) {
	l, ok := e.(*ast.BasicLit)
	if !ok || l.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(l.Value)
	return text, err == nil
}

// triedElsewhere says why a limit is not reached in the script of them.
var triedElsewhere = map[string]string{
	cloud.QuotaBuckets:  "api/s3 tries it",
	cloud.QuotaHosts:    "api/ec2/testdata/dedicated_hosts.txt tries it",
	cloud.QuotaFleets:   "api/ec2/testdata/fleets.txt tries it",
	cloud.QuotaObjects:  "api/s3 tries it",
	cloud.QuotaRequests: "api/throttle tries it",

	cloud.QuotaServiceVCPUs: "api/integration/lambda tries it",

	cloud.QuotaDiskShare:     "scripts/model tries it",
	cloud.QuotaDatabaseShare: "store/traffic tries it",

	cloud.QuotaDevices:     "roles/sim tries it",
	cloud.QuotaSpotDevices: "roles/sim tries it",
}

// What is one too many is refused, as a script shows, with a code that AWS
// documents for it.
func TestCodesOfQuotas(t *testing.T) {
	t.Parallel()
	codes, limits := documented(t), cloud.Limits{}
	var script []byte
	for _, name := range []string{"limits.txt", "limits_networks.txt"} {
		part, err := os.ReadFile("../../api/ec2/testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		script = append(script, part...)
	}
	for _, q := range cloud.Quotas() {
		code := cloud.FaultCode(limits.Allow(q.Kind, q.Default, 1))
		if code != q.Fault || codes[code] == "" {
			t.Errorf("%s: one too many is %q, which is not documented", q.Kind, code)
		}
		tried := strings.Contains(string(script), "raise the limit '"+q.Kind+"'")
		likeGP3 := strings.HasSuffix(q.Kind, "-gib") && q.Kind != "gp3-gib"
		if !likeGP3 && tried == (triedElsewhere[q.Kind] != "") {
			t.Errorf("%s: api/ec2/testdata/limits*.txt are to reach it, unless triedElsewhere says why not", q.Kind)
		}
		if (q.Service == "") != (q.Code == "") {
			t.Errorf("%s: it has a service, %q, or a code, %q, but not both", q.Kind, q.Service, q.Code)
		}
	}
}

// The codes that are made of a kind of id are documented too. Ids of addresses,
// associations and key pairs have no code of their own for one that is not of its
// form.
func TestCodesOfIDs(t *testing.T) {
	t.Parallel()
	codes := documented(t)
	checked := map[string]bool{}
	for _, tt := range []struct{ prefix, malformed, notFound string }{
		{"i", "InvalidInstanceID.Malformed", "InvalidInstanceID.NotFound"},
		{"r", "InvalidReservationID.Malformed", "InvalidReservationID.NotFound"},
		{"ami", "InvalidAMIID.Malformed", "InvalidAMIID.NotFound"},
		{"aki", "InvalidKernelId.Malformed", "InvalidAMIID.NotFound"},
		{"ari", "InvalidRamDiskId.Malformed", "InvalidAMIID.NotFound"},
		{"vol", "InvalidParameterValue", "InvalidVolume.NotFound"},
		{"snap", "InvalidParameterValue", "InvalidSnapshot.NotFound"},
		{"vpc", "InvalidVpcID.Malformed", "InvalidVpcID.NotFound"},
		{"subnet", "InvalidSubnetID.Malformed", "InvalidSubnetID.NotFound"},
		{"eni", "InvalidNetworkInterfaceId.Malformed", "InvalidNetworkInterfaceID.NotFound"},
		{"sg", "InvalidGroupId.Malformed", "InvalidGroup.NotFound"},
		{"sgr", "InvalidSecurityGroupRuleId.Malformed", "InvalidSecurityGroupRuleId.NotFound"},
		{"key", "InvalidKeyPair.NotFound", "InvalidKeyPair.NotFound"},
		{"eipalloc", "InvalidAllocationID.NotFound", "InvalidAllocationID.NotFound"},
		{"eipassoc", "InvalidAssociationID.NotFound", "InvalidAssociationID.NotFound"},
		{"rtbassoc", "InvalidAssociationID.NotFound", "InvalidAssociationID.NotFound"},
		{"aclassoc", "InvalidAssociationID.NotFound", "InvalidAssociationID.NotFound"},
		{"rtb", "InvalidRouteTableId.Malformed", "InvalidRouteTableID.NotFound"},
		{"igw", "InvalidInternetGatewayId.Malformed", "InvalidInternetGatewayID.NotFound"},
		{"eigw", "InvalidEgressOnlyInternetGatewayId.Malformed", "InvalidEgressOnlyInternetGatewayId.NotFound"},
		{"acl", "InvalidNetworkAclId.Malformed", "InvalidNetworkAclID.NotFound"},
		{"dopt", "InvalidDhcpOptionsId.Malformed", "InvalidDhcpOptionID.NotFound"},
		{"nat", "NatGatewayMalformed", "NatGatewayNotFound"},
		{"lgw", "InvalidLocalGatewayID.Malformed", "InvalidLocalGatewayID.NotFound"},
		{"lgw-rtb", "InvalidLocalGatewayRouteTableID.Malformed", "InvalidLocalGatewayRouteTableID.NotFound"},
		{"lgw-vpc-assoc", "InvalidLocalGatewayRouteTableVpcAssociationID.NotFound",
			"InvalidLocalGatewayRouteTableVpcAssociationID.NotFound"},
		{"pcx", "InvalidVpcPeeringConnectionId.Malformed", "InvalidVpcPeeringConnectionID.NotFound"},
		{"vpce", "InvalidVpcEndpointId.Malformed", "InvalidVpcEndpointId.NotFound"},
		{"fl", "InvalidParameterValue", "InvalidFlowLogId.NotFound"},
		{"lt", "InvalidLaunchTemplateId.Malformed", "InvalidLaunchTemplateId.NotFound"},
		{"pl", "InvalidPrefixListId.Malformed", "InvalidPrefixListID.NotFound"},
		{"pg", "InvalidPlacementGroupId.Malformed", "InvalidPlacementGroup.Unknown"},
		{"sir", "InvalidSpotInstanceRequestID.Malformed", "InvalidSpotInstanceRequestID.NotFound"},
		{"cr", "InvalidCapacityReservationId.Malformed", "InvalidCapacityReservationId.NotFound"},
		{"h", "InvalidHostID.Malformed", "InvalidHostID.NotFound"},
		{"sfr", "InvalidSpotFleetRequestId.Malformed", "InvalidSpotFleetRequestId.NotFound"},
		{"fleet", "InvalidFleetId.Malformed", "InvalidFleetId.NotFound"},
		{"import-snap", "InvalidConversionTaskId.Malformed", "InvalidConversionTaskId"},
		{"import-ami", "InvalidConversionTaskId.Malformed", "InvalidConversionTaskId"},
		{"export-ami", "InvalidExportTaskID.Malformed", "InvalidExportTaskID.NotFound"},
		{"replacevol", "InvalidParameterValue", "InvalidParameterValue"},
		{"eni-attach", "InvalidNetworkInterfaceAttachmentId.Malformed", "InvalidAttachmentID.NotFound"},
	} {
		checked[tt.prefix] = true
		bad, none := cloud.FaultCode(cloud.CheckID(tt.prefix, "nonsense")),
			cloud.FaultCode(cloud.NotFound(tt.prefix+"-0123456789abcdef0"))
		if bad != tt.malformed || none != tt.notFound {
			t.Errorf("%s: %s and %s, want %s and %s", tt.prefix, bad, none, tt.malformed, tt.notFound)
		}
		if codes[bad] == "" || codes[none] == "" {
			t.Errorf("%s: %s or %s is not documented", tt.prefix, bad, none)
		}
		if kind := cloud.ResourceType(tt.prefix + "-0123456789abcdef0"); kind == "" {
			t.Errorf("%s: not a kind", tt.prefix)
		}
	}
	for _, n := range store.Nouns(ec2.Module) {
		for _, prefix := range n.Prefixes {
			if !checked[prefix] {
				t.Errorf("%s: say in this table which codes AWS documents for ids that begin with %s-", n.Kind, prefix)
			}
		}
	}
}
