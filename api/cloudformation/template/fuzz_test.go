package template

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"testing"
	"unicode/utf8"

	"eucad/store/cloud"
)

func addSeed(f *testing.F, s string) {
	if len(s) < 2000 { // long inputs slow the fuzzer down
		f.Add(s)
	}
}

func checkError(t *testing.T, err error) {
	t.Helper()
	if _, ok := errors.AsType[*cloud.Fault](err); !ok && err != nil && err != ErrUnknown && err != errCallback {
		t.Fatalf("%v is not a fault", err)
	}
}

// exercise takes a template through every stage, and checks the invariants of each.
func exercise(t *testing.T, body string) {
	d, err := Parse([]byte(body))
	if checkError(t, err); err != nil {
		return
	}
	d.Resources()
	written, static := encode(t, d.root.literal()), d.Check()
	checkError(t, static)
	s := scopeOf(d)
	for _, p := range d.Parameters {
		checkError(t, p.Check(s.Parameters[p.Name]))
	}
	bound, err := d.Bind(s)
	if encode(t, d.root.literal()) != written {
		t.Fatal("Bind changed the document")
	}
	if checkError(t, err); err != nil {
		return
	}
	if static != nil {
		t.Fatalf("Bind accepts what Check refuses: %v", static)
	}
	if !json.Valid(bound.Processed()) {
		t.Fatalf("Processed() = %s", bound.Processed())
	}
	created := map[string]bool{}
	evaluate := func(n *Node) {
		for _, ref := range bound.References(n) {
			if !ref.Parameter && !created[ref.Name] {
				t.Fatalf("%s is used before it is created", ref.Name)
			}
		}
		r, err := bound.Eval(n, fakeEnv{})
		checkError(t, err)
		encode(t, r.Value)
		_, err = Resolve(r.Value, func(d Dynamic) (string, bool, error) { return d.Name, true, nil })
		checkError(t, err)
	}
	for _, r := range bound.Resources {
		evaluate(r.Properties)
		evaluate(r.Metadata)
		created[r.Name] = true
	}
	for _, o := range bound.Outputs {
		evaluate(o.Value)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(stack)
	f.Add(string(mustBind(f, stack).Processed()))
	f.Add(withRule("{Assertions: [Assert: !EachMemberIn [!ValueOf [Subnets, VpcId], !RefAll AWS::EC2::VPC::Id]]}"))
	for _, table := range [][]struct{ name, body, want string }{parseErrorTests, transformTests, transformErrorTests} {
		for _, tt := range table {
			addSeed(f, tt.body)
		}
	}
	for _, tt := range bindErrorTests {
		addSeed(f, tt.body)
	}
	f.Fuzz(exercise)
}

func FuzzEval(f *testing.F) {
	for _, tt := range append(evalTests[:len(evalTests):len(evalTests)], evalErrorTests...) {
		addSeed(f, tt.expression)
	}
	f.Fuzz(func(t *testing.T, expression string) { exercise(t, withExpression(expression)) })
}

// FuzzJSON compares our reader with the standard one.
func FuzzJSON(f *testing.F) {
	for _, tt := range decodeTests {
		f.Add(tt.body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		n, err := decodeJSON(body)
		if !utf8.ValidString(body) || !json.Valid([]byte(body)) || len(body) > 2*maxDepth {
			return
		}
		var want any
		decoder := json.NewDecoder(bytes.NewBufferString(body))
		decoder.UseNumber()
		if err := errors.Join(err, decoder.Decode(&want)); err != nil {
			t.Fatal(err)
		}
		if got := n.literal(); !reflect.DeepEqual(got, want) {
			t.Fatalf("got %#v, want %#v", got, want)
		}
	})
}
