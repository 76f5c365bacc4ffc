package metered

import (
	"fmt"
	"maps"
	"runtime/metrics"
	"strings"
	"testing"
	"time"

	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

var small = Limits{Steps: 200_000, Time: time.Hour, Memory: 1 << 20, Work: 200_000, Operation: 20_000}

func load(limits Limits, source string) (module Module, exceeded bool, err error) {
	exceeded, err = Run(limits, func(m *Meter) (err error) {
		module, err = m.Load("test.star", source, 1)
		return err
	})
	return module, exceeded, err
}

func allocated() int {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}

// slack is the factor by which garbage from growing slices may exceed the limit.
const slack = 12

const helpers = `
def repeat(f, x, n = 60):
    for _ in range(n):
        x = f(x)
    return x
def tree():
    return repeat(lambda x: (x, x), 0)
def wide():
    return repeat(lambda x: [x] * 100, 0, 8)
`

func TestLimits(t *testing.T) {
	for want, bodies := range map[string][]string{
		"too much memory": {
			"[0] * (1 << 24)", "(1 << 28) * 'x'", "x = [0]; x *= 1 << 24", "x = [[0]]; x[0] *= 1 << 24",
			"x = []; x += range(1 << 24)", "repeat(lambda x: x + x, 'x', 28)", "repeat(lambda x: x + x, (0,), 24)",
			"len(*range(1 << 24))", "[{} for _ in range(1 << 20)]", "[(lambda **k: k)() for _ in range(1 << 20)]",
			"x = [0] * 9999; [x[:] for _ in x]", "x = {i: 0 for i in range(999)}; [x | x for _ in x]",
			"'%(a)s' * 9999 % {'a': 'x' * 9999}", "('{0}' * 9999).format('x' * 9999)",
			"max([range(1 << 24)], key = list)", "getattr([], 'extend')(range(1 << 24))",
			"sorted(iterable = range(1 << 24))", "fail(sep = 'x' * 99999, *range(999))", "'a'.rsplit(None, 1 << 24)",
			"lambda x = [0] * (1 << 24): x", "x = {}; [0 for x[(0,) * (1 << 24)] in [0]]",
		},
		"too much work": {
			"max(range(1 << 40))", "all(range(1, 1 << 40))", "wide() == wide()", "wide() in [wide()]", "str(wide())",
			"{tree(): 0}", "{}[tree()]", "x = {}; x[tree()] = 0", "{k: 0 for k in [tree()]}", "tree() in {}",
			"dict([(tree(), 0)])", "sorted([0, 1], lambda _: wide())", "x = '%s'; x %= wide()",
			"x = [0] * 9999; [1 in x for _ in x]", "dict([(i << 32, 0) for i in range(2000)])",
			"return tree()", "x = tree(); return lambda: x", "return [tree()].append",
		},
		"too large an integer": {
			"repeat(lambda x: x * x, 3, 20)", "repeat(lambda x: x << 500, 1)", "repeat(lambda x: x - -x, 1, 9999)",
			"int('9' * 99999)", "int('z' * 999, 36)",
		},
		"contains itself": {"g = lambda: g; return g", "x = []; x.append(x); str(x)"},
		"too many steps":  {"[0 for i in range(1 << 40) if i + i < abs(i)]"},
	} {
		for _, body := range bodies {
			limits, before := small, allocated()
			if want == "contains itself" {
				limits.Operation = limits.Work
			}
			_, exceeded, err := load(limits, helpers+"def f():\n    "+body+"\nresult = f()")
			if used := allocated() - before; !exceeded || !strings.Contains(fmt.Sprint(err), want) ||
				used > slack*small.Memory {
				t.Errorf("%s: %.100v after %d bytes, want %s", body, err, used, want)
			}
		}
	}
}

// The built-ins come from the interpreter, so this covers those that a later version adds. Without its guard, an
// operation allocates too much here, or never returns.
func TestEveryOperationIsBounded(t *testing.T) {
	source := helpers + `
def operands():
    return [None, 1 << 24, "", "a " * 5000, b"a" * 9999, range(1, 1 << 40), tree(), wide(), ["a" * 9999] * 9999,
        {"a": wide()}, ("a" * 4000).codepoints()]
def call(f, args):
    f(*args)
`
	for n, op := range strings.Fields("+ - * / // % & | ^ << >> == != < <= > >= in += -= *= /= //= %= &= |= ^= <<= >>=") {
		source += fmt.Sprintf("def operator%d(x, y):\n    x %s y\n", n, op)
	}
	module, _, err := load(small, source)
	if err != nil {
		t.Fatal(err)
	}
	run := func(name string, args ...starlark.Value) (result starlark.Value, err error) {
		_, err = Run(Limits{small.Steps, small.Time, small.Memory, small.Work, 5000}, func(m *Meter) (err error) {
			m.Print = func(_ int, text func() string) { text() }
			result, err = starlark.Call(&m.thread, module.Globals[name], args, nil)
			return err
		})
		return result, err
	}
	operands := func() *starlark.List {
		all, err := run("operands")
		if err != nil {
			t.Fatal(err)
		}
		return all.(*starlark.List)
	}
	callees := maps.Clone(starlark.Universe)
	delete(callees, "set")
	for name, v := range library(1) {
		callees[name] = v
		if module, ok := v.(starlark.HasAttrs); ok {
			for _, member := range module.AttrNames() {
				callees[name+"."+member], _ = module.Attr(member)
			}
		}
	}
	if _, _, err := load(small, "set()"); err == nil {
		t.Error("the dialect has sets, whose operations have no guards")
	}
	for name, f := range module.Globals {
		if strings.HasPrefix(name, "operator") {
			callees[name] = f
		}
	}
	for n := range operands().Len() {
		if v, ok := operands().Index(n).(starlark.HasAttrs); ok {
			for _, name := range v.AttrNames() {
				callees[fmt.Sprint(n, ".", name)], _ = operands().Index(n).(starlark.HasAttrs).Attr(name)
			}
		}
	}
	for name, f := range callees {
		xs, ys := operands(), operands()
		for i := range xs.Len() {
			for j := range ys.Len() + 1 {
				args := starlark.Tuple{xs.Index(i)}
				if j < ys.Len() {
					args = append(args, ys.Index(j))
				}
				before := allocated()
				_, err := run("call", f, args)
				if used := allocated() - before; used > slack*small.Memory ||
					strings.Contains(fmt.Sprint(err), "interpreter failed") {
					t.Errorf("%s of the operands %d and %d: %d bytes, %.100v", name, i, j, used, err)
				}
			}
		}
	}
}

func TestRefusedFiles(t *testing.T) {
	for source, want := range map[string]string{
		"x = 1" + strings.Repeat(" + x", 2*maxDepth):  "nested more than",
		"x = " + strings.Repeat("9", maxIntBits):      "too large an integer",
		"x = range(0, 1, 1 << 62)[::1 << 30]":         "interpreter failed",
		"def f():\n    while True:\n        [0] * 99": "does not support while",
	} {
		if _, _, err := load(small, source); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.40s: %v, want %s", source, err, want)
		}
	}
}

// FuzzGuardsChangeNothing compares files that stay within the limits with the plain interpreter.
func FuzzGuardsChangeNothing(f *testing.F) {
	for _, body := range []string{
		"a = [1]; b = a; a += (2,); a *= 2; return a, b",
		"a = {1: 2}; b = a; a |= {3: 4}; return a | {5: 6}, b, dict(a.items(), x = 1)",
		"a, i = [[1], [2]], [0, 1]; (a[i.pop()]) += [i.pop()]; return a, i",
		"a = {}; a[1, 2], [b, a['c']] = 3, (4, 5); return a, b, ()",
		"s = '%s-%d'; s %= ('a', 1); return s[::-1], '{}{x}'.format(s, x = 2), ','.join(s.split('-'))",
		"return sorted(['bb', 'a'], len, True), max(1, -2, key = abs), min([(1, 2), (1, 1)], key = lambda p: p)",
		"return (lambda a, b = [1] * 2, *c, **d: (a, b, c, d))(1, e = 2, *[3, 4], **{'f': 5})",
		"return {k: v for k, v in zip(range(1 << 40), 'ab'.elems()) if k not in [1]}, 1 << 511, -1 * [0]",
		"len = str; return len(type(max)), [].append, 0 and fail(), 1 if 2 < 3.0 else fail(), print(1)",
		"a = []; a.append(a); return len(a)",
		"return 1 + ''", "return {}[1, 2]", "return 1()", "return f()", "x += [1]", "''.x += ''", "return sorted([1], 2)",
	} {
		source := "def f():\n    " + body + "\nresult = [0]\nresult[0] += len([])\nresult.append(f())"
		if _, exceeded, err := load(small, source); exceeded {
			f.Errorf("%s: %v", body, err)
		}
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		module, exceeded, err := load(small, source)
		if _, ran := err.(*starlark.EvalError); exceeded || err != nil && !ran {
			t.Skip(err)
		}
		thread := &starlark.Thread{Print: func(*starlark.Thread, string) {}}
		thread.SetLocal(meterKey, &Meter{limits: small}) // for the library
		plain, want := starlark.ExecFileOptions(&syntax.FileOptions{}, thread, "test.star", source, library(1))
		if fmt.Sprint(err) != fmt.Sprint(want) {
			t.Fatalf("error = %v, want %v", err, want)
		}
		if got, want := fmt.Sprint(module.Globals["result"]), fmt.Sprint(plain["result"]); err == nil && got != want {
			t.Errorf("result = %s, want %s", got, want)
		}
	})
}
