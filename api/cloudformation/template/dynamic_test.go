package template

import (
	"errors"
	"strings"
	"testing"
)

func TestParseDynamic(t *testing.T) {
	t.Parallel()
	const parameter, secret = "arn:aws:ssm:r:1:parameter/p", "arn:aws:secretsmanager:r:1:secret:s-abc"
	for key, want := range map[string]Dynamic{
		"ssm:/a/b":                {Name: "/a/b"},
		"ssm-secure:p:3":          {Name: "p", Version: "3"},
		"ssm:" + parameter + ":2": {Name: parameter, Version: "2"},
		"secretsmanager:s":        {Name: "s"},
		"secretsmanager:s::::":    {Name: "s"},
		"secretsmanager:s:SecretString:k:AWSPREVIOUS": {Name: "s", JSONKey: "k", Stage: "AWSPREVIOUS"},
		"secretsmanager:" + secret + "::k::v":         {Name: secret, JSONKey: "k", Version: "v"},
	} {
		want.Service, _, _ = strings.Cut(key, ":")
		want.Text = "{{resolve:" + key + "}}"
		if got, err := parseDynamic(want.Text); err != nil || got != want {
			t.Errorf("%s = %+v, %v; want %+v", key, got, err, want)
		}
	}
	for key, want := range map[string]string{
		"ssm": "Incorrect format", "ssm:p:label": "Incorrect format", "ssm:a b": "Incorrect format",
		"secretsmanager:s:SecretBinary": "Incorrect format", "vault:x": "must be ssm, ssm-secure or secretsmanager",
	} {
		_, err := parseDynamic("{{resolve:" + key + "}}")
		wantFault(t, err, want)
	}
}

func TestResolve(t *testing.T) {
	t.Parallel()
	resolve := func(d Dynamic) (string, bool, error) {
		switch d.Name {
		case "fails":
			return "", false, errCallback
		case "large":
			return strings.Repeat("x", maxBody), true, nil
		}
		return "<{{resolve:ssm:fails}}>", d.Service == "ssm", nil
	}
	in := map[string]any{"a": []any{true, "{{resolve:ssm:p}}-{{resolve:ssm-secure:p}}"}, "b": "{{resolve:open"}
	before := encode(t, in)
	out, err := Resolve(in, resolve)
	want := `{"a":[true,"<{{resolve:ssm:fails}}>-{{resolve:ssm-secure:p}}"],"b":"{{resolve:open"}`
	if got := encode(t, out); err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	if after := encode(t, in); after != before {
		t.Errorf("the input changed to %s", after)
	}
	if _, err := Resolve([]any{"{{resolve:ssm:fails}}"}, resolve); !errors.Is(err, errCallback) {
		t.Errorf("error = %v, want the callback's", err)
	}
	_, err = Resolve(strings.Repeat("{{resolve:ssm:large}}", 100), resolve)
	wantFault(t, err, "too large")
}
