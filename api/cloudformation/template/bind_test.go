package template

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

const conditions = "Conditions: {T: !Equals [a, a], F: !Equals [a, b]}\n"

var bindErrorTests = []struct {
	name, body, want string
	static           bool // Check finds it too
}{
	{"unresolved", "Resources:\n R: {Type: T, Properties: {A: !Ref Y, B: !Sub '${X}'}}",
		"Unresolved resource dependencies [X, Y] in the Resources block of the template (line 2)", true},
	{"unresolved in the other branch", conditions + "Resources: {R: {Type: T, Metadata: {A: !If [T, a, !Ref X]}}}",
		"dependencies [X]", true},
	{"unresolved in an output", oneResource + "Outputs: {O: {Value: !Ref X}}", "[X] in the Outputs block", true},
	{"undefined attribute",
		oneResource + "Outputs: {O: {Value: !GetAtt X.Y}}", "references undefined resource X", true},
	{"DependsOn a parameter", "Resources: {R: {Type: T, DependsOn: AWS::Region}}", "dependencies [AWS::Region]", true},
	{"DependsOn a function", "Resources: {R: {Type: T, DependsOn: [!Ref R]}}", "DependsOn must be a string", true},
	{"omitted resource", conditions + "Resources: {A: {Type: T, Condition: F}, R: {Type: T, DependsOn: A}}",
		"dependencies [A]", false},
	{"cycle",
		"Resources: {Z: {Type: T, DependsOn: A}, A: {Type: T, DependsOn: B}, B: {Type: T, Metadata: {X: !Ref A}}}",
		"Circular dependency between resources: [A, B]", true},
	{"conditional cycle", conditions + "Resources: {R: {Type: T, Properties: {A: !If [T, !Ref R, a]}}}",
		"Circular dependency between resources: [R]", false},
	{"cycle of conditions", oneResource + "Conditions: {A: !Not [!Condition B], B: !Or [true, !Condition A]}",
		"Circular dependency between conditions: [A, B]", true},
	{"resource in a condition", oneResource + "Conditions: {A: !Equals [!Ref R, a]}",
		"Cannot reference resources in the Conditions block", true},
	{"import in a condition", oneResource + "Conditions: {A: !Equals [!ImportValue x, a]}", "must not depend", true},
	{"short Equals", oneResource + "Conditions: {A: !Equals [a]}", "requires a list of 2 string parameters.", true},
	{"text as a condition", oneResource + "Conditions: {A: !Ref AWS::Region}", "only be boolean operations", false},
	{"missing condition", "Resources: {R: {Type: T, Condition: C}}", "Unresolved dependencies [C]", true},
	{"resource name", "Resources: {a-b: {Type: T}}", "Resource name a-b is non alphanumeric.", true},
	{"shared name", oneResource + "Parameters: {R: {Type: String}}", "both a parameter and a resource", true},
	{"misplaced property", "Resources: {R: {Type: T, Tags: []}}", "Invalid template resource property 'Tags'", true},
	{"properties as a list", "Resources: {R: {Type: T, Properties: []}}", "Properties member must be an object", true},
	{"policy", "Resources: {R: {Type: T, DeletionPolicy: Keep}}", "Unrecognized DeletionPolicy Keep", true},
	{"replacement policy",
		"Resources: {R: {Type: T, UpdateReplacePolicy: RetainExceptOnCreate}}", "Unrecognized", true},
	{"flat mapping", oneResource + "Mappings: {M: {A: b}}", "Every Mappings member A must be a map", true},
	{"deep mapping", oneResource + "Mappings: {M: {A: {B: {C: d}}}}", "must be a String or a List.", true},
	{"output without a value", oneResource + "Outputs: {O: }", "must contain a Value object", true},
	{"list as an output", oneResource + "Outputs: {O: {Value: !Split [a, b]}}", "must evaluate to a String", false},
	{"export without a name", oneResource + "Outputs: {O: {Value: a, Export: b}}", "Name field of Export", true},
	{"export named after a resource", oneResource + "Outputs: {O: {Value: a, Export: {Name: !Ref R}}}",
		"the Name field of Export must not depend on any resources", true},
	{"rule without assertions", oneResource + "Rules: {A: {}}", "list of Assertions", true},
	{"Length without its transform", oneResource + "Outputs: {O: {Value: !Length []}}", "requires 'Transform:", true},
	{"ForEach without its transform", "Resources: {Fn::ForEach::A: []}", "requires 'Transform:", true},
	{"many resources", "Resources:\n" + repeated(501, " R%d: {Type: T}\n"), "resources, 501, is greater", true},
	{"many outputs", oneResource + "Outputs:\n" + repeated(201, " O%d: {Value: a}\n"), "outputs, 201,", true},
	{"many dynamic references",
		"Resources:\n" + repeated(61, " R%[1]d: {Type: T, Properties: {A: '{{resolve:ssm:%[1]d}}'}}\n"),
		"at most 60 dynamic references", true},
	{"large in total", "Mappings: {M: {A: {B: " + strings.Repeat("x", 100_000) + "}}}\nResources:\n" +
		repeated(200, " R%d: {Type: T, Properties: {A: !FindInMap [M, A, B]}}\n"), "too large", false},
}

func TestBindErrors(t *testing.T) {
	t.Parallel()
	for _, tt := range bindErrorTests {
		t.Run(tt.name, func(t *testing.T) {
			d, err := Parse([]byte(tt.body))
			if err != nil {
				t.Fatal(err)
			}
			_, err = d.Bind(scopeOf(d))
			wantFault(t, err, tt.want)
			if !tt.static {
				tt.want = ""
			}
			wantFault(t, d.Check(), tt.want)
		})
	}
}

func TestMissingParameters(t *testing.T) {
	t.Parallel()
	d, err := Parse([]byte(oneResource + "Parameters: {B: {Type: String}, A: {Type: String}}"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = d.Bind(Scope{})
	wantFault(t, err, "Parameters: [B, A] must have values")
}

const stack = conditions + `Parameters: {P: {Type: String, Default: Arn}}
Resources:
  Last:
    Type: T
    DependsOn: [First, First]
    DeletionPolicy: !If [T, Retain, Delete]
    UpdateReplacePolicy: Snapshot
    Properties:
      A: !If [F, !GetAtt Gone.Id, !Sub "${Middle.Id} ${AWS::Region} ${Middle.Id}"]
      B: !GetAtt [Middle, !Ref P]
  Middle: {Type: T, Metadata: {A: !Ref First}, Properties: {A: !If [F, !Ref Last, a]}}
  Gone: {Type: T, Condition: F, Properties: {A: !GetAtt Last.Id, B: !FindInMap [No, Such, Key]}}
  First: {Type: T, Condition: T}
Outputs:
  Z: {Value: !GetAtt Last.Arn, Description: z, Export: {Name: !Sub "${AWS::StackName}-z"}}
  Y: {Value: !Ref Gone, Condition: F}
  X: {Value: 1}
`

func TestBind(t *testing.T) {
	t.Parallel()
	bound := mustBind(t, stack)
	var got []string
	for _, r := range bound.Resources {
		got = append(got, fmt.Sprint(r.Name, " ", r.Line, r.Needs, r.DeletionPolicy, r.UpdateReplacePolicy))
	}
	for _, o := range bound.Outputs {
		export, err := bound.Eval(o.Export, fakeEnv{})
		got = append(got, fmt.Sprintf("%s %s %v %v", o.Name, o.Description, export.Value, err))
	}
	got = append(got, fmt.Sprint(len(bound.Omitted), bound.Resource("Gone") == nil), fmt.Sprint(bound.Attributes()),
		fmt.Sprint(bound.References(bound.Resource("Last").Properties)))
	want := `First 14 []
Middle 12 [First]
Last 4 [First Middle]RetainSnapshot
X  <nil> <nil>
Z z stack-z <nil>
1 true
[{Middle Id 10} {Middle Id 10} {Middle Arn 11} {Last Arn 16}]
[{Middle Id false} {P  true} {Middle Arn false}]`
	if got := strings.Join(got, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func withRule(rule string) string {
	return oneResource + conditions + `Parameters:
  S: {Type: String, Default: a}
  L: {Type: CommaDelimitedList, Default: "a,a"}
  Open: {Type: AWS::EC2::Subnet::Id}
  Subnet: {Type: AWS::EC2::Subnet::Id, Default: s1}
  Subnets: {Type: List<AWS::EC2::Subnet::Id>, Default: "s1,s2"}
Rules:
  Rule: ` + rule
}

func TestRules(t *testing.T) {
	t.Parallel()
	const broken = "Parameters failed to satisfy rule Rule: why (line 10)"
	for assert, want := range map[string]string{
		"!Contains [[a, b], !Ref S]":                 "",
		"!Not [!Contains [[a, b], !Ref S]]":          broken,
		"!EachMemberEquals [!Ref L, a]":              "",
		"!EachMemberEquals [[a, b], a]":              broken,
		"!EachMemberIn [!Ref L, [b, a]]":             "",
		"!EachMemberIn [[a, c], [b, a]]":             broken,
		"!Contains [!RefAll AWS::EC2::VPC::Id, two]": "",

		"!Equals [!ValueOf [Subnet, VpcId], VpcId-of-s1]":                 "",
		"!EachMemberEquals [!ValueOf [Subnets, VpcId], VpcId-of-s1]":      broken,
		"!Contains [!ValueOfAll [AWS::EC2::Subnet::Id, VpcId], oneVpcId]": "",

		"!Equals [!ValueOf [Open, VpcId], a]": "",
		"!Equals [!ValueOf [S, VpcId], a]":    "Fn::ValueOf requires",
		"!Equals [!Ref R, a]":                 "Cannot reference resources in the Rules block",
	} {
		t.Run(assert, func(t *testing.T) {
			_, err := bind(withRule("{Assertions: [{AssertDescription: why, Assert: " + assert + "}]}"))
			wantFault(t, err, want)
		})
	}
	mustBind(t, withRule("{RuleCondition: !Equals [!Ref S, b], Assertions: [Assert: false]}"))

	d, err := Parse([]byte(withRule("{Assertions: [Assert: !Equals [!ValueOf [Subnet, Fails], a]]}")))
	if err != nil {
		t.Fatal(err)
	}
	s := scopeOf(d)
	if _, err := d.Bind(s); !errors.Is(err, errCallback) {
		t.Errorf("error = %v, want the callback's", err)
	}
	s.SkipRules = true
	_, err = d.Bind(s)
	wantFault(t, err, "")
}

func largeTemplate() string {
	return conditions + "Resources:\n  Vpc: {Type: AWS::EC2::VPC}\n" + repeated(maxResources-1, `  Subnet%[1]d:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: !If [T, !GetAtt Vpc.CidrBlock, 10.0.0.0/24]
      Tags:
        - Key: Name
          Value: !Sub ${AWS::StackName}-%[1]d
`)
}

func BenchmarkTemplate(b *testing.B) {
	bound := mustBind(b, largeTemplate())
	run := func(name string, f func() error) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := f(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	inYAML, inJSON := []byte(largeTemplate()), bound.Processed()
	run("parse YAML", func() (err error) { _, err = Parse(inYAML); return })
	run("parse JSON", func() (err error) { _, err = Parse(inJSON); return })
	d, err := Parse(inJSON)
	if err != nil {
		b.Fatal(err)
	}
	run("bind", func() (err error) { _, err = d.Bind(scopeOf(d)); return })
	run("eval", func() (err error) { _, err = bound.Eval(bound.Resources[1].Properties, fakeEnv{}); return })
}
