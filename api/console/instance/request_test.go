package instance

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/mail"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"eucad/api/ec2/wire"
	"eucad/api/protocol"
	"eucad/store/cloud"
)

// flatten adds a JSON value to params as the AWS CLI does for a Query API.
func flatten(params url.Values, name string, value any) {
	switch v := value.(type) {
	case map[string]any:
		renamed := map[string]string{"Tags": "Tag", "Groups": "SecurityGroupId"}
		for member, inner := range v {
			if other, ok := renamed[member]; ok {
				member = other
			}
			flatten(params, strings.TrimPrefix(name+"."+member, "."), inner)
		}
	case []any:
		for i, inner := range v {
			flatten(params, fmt.Sprint(name, ".", i+1), inner)
		}
	default:
		params.Set(name, fmt.Sprint(v))
	}
}

// sentBy returns the parameters that a command stands for, after a shell has split it.
func sentBy(t *testing.T, command string) url.Values {
	shell := exec.CommandContext(t.Context(), "sh", "-c", `aws() { printf '%s\0' "$@"; }; `+command)
	shell.Dir = t.TempDir()
	out, err := shell.Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	texts := map[string]string{"--image-id": "ImageId", "--instance-type": "InstanceType", "--key-name": "KeyName",
		"--subnet-id": "SubnetId", "--user-data": "UserData"}
	structures := map[string]string{"--block-device-mappings": "BlockDeviceMapping", "--cli-input-json": "",
		"--iam-instance-profile": "IamInstanceProfile", "--instance-market-options": "InstanceMarketOptions",
		"--network-interfaces": "NetworkInterface", "--tag-specifications": "TagSpecification"}
	params, flag := url.Values{}, ""
	groups := 0
	for _, word := range strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")[2:] {
		switch name, isJSON := structures[flag]; {
		case strings.HasPrefix(word, "-"):
			flag = word
		case strings.HasPrefix(word, "file://"):
			t.Errorf("the CLI would load %q", word)
		case isJSON:
			var value any
			if err := json.Unmarshal([]byte(word), &value); err != nil {
				t.Fatalf("%s %s: %v", flag, word, err)
			}
			flatten(params, name, value)
		case flag == "--count":
			params["MinCount"], params["MaxCount"] = []string{word}, []string{word}
		case flag == "--security-group-ids":
			groups++
			params.Set(fmt.Sprint("SecurityGroupId.", groups), word)
		case flag != "--region":
			params.Add(texts[flag], word)
		}
	}
	if params.Has("UserData") {
		params.Set("UserData", base64.StdEncoding.EncodeToString([]byte(params.Get("UserData"))))
	}
	return params
}

func TestCommandEqualsRequest(t *testing.T) {
	t.Parallel()
	for i, text := range []string{"", "plain", "a b", `it's "$HOME" \ $(echo x) ` + "`echo y`;*!#~&<{a,b}",
		"a\nb\t\n", "é\u2028", "--dry-run", "file://name", "'", "Key=a,Value=[b]"} {
		s := spec{name: text, image: "ami-1", kind: "t2.nano", key: text, profile: text, userData: text, count: i + 1,
			public: []string{"", "true", "false"}[i%3], rootDevice: "/dev/sda1", rootSize: i % 4, spot: i%2 == 1}
		if i > 1 {
			s.subnet, s.groups = "subnet-1", []string{"sg-1", "sg-2"}
		}
		sent, err := url.ParseQuery(string(protocol.Internal("", wire.Model, "RunInstances", s.input()).Form.Encode()))
		if err != nil {
			t.Fatal(err)
		}
		command := s.command(cloud.Site{Region: "test-1"})
		if got, want := sentBy(t, command).Encode(), sent.Encode(); got != want {
			t.Errorf("%s\nsends %s\nwant  %s", command, got, want)
		}
	}
}

// The hashes are from openssl passwd -6.
func TestCrypt(t *testing.T) {
	t.Parallel()
	for password, want := range map[string]string{
		"Hello world!": "Zu2Vknok2/f53APfN687ADnzeNBLcsEgTwvcBHMD2./" +
			"07rZQAt8vsuKVufD15dyZh.LOLB/uZKf6I3GyON4bp/",
		strings.Repeat("é", 50): "nByDanRq/y4x38dkC0CJCyNJheRE91T7AeIHTbzAQ/f" +
			"66G0Hg3YFeWxifKvjWgWhCKZQvYDfBJHjSFkuAQ8.c0",
	} {
		if got := sha512Crypt([]byte(password), "saltstring", 1000); got != "$6$rounds=1000$saltstring$"+want {
			t.Errorf("the hash of %q is %s, want %s", password, got, want)
		}
	}
}

func TestPasswordKeepsUserData(t *testing.T) {
	t.Parallel()
	const own = "#cloud-config\nhostname: é\n"
	data, err := withPassword(own, "a secret word", "nonce")
	if err != nil {
		t.Fatal(err)
	}
	message, err := mail.ReadMessage(strings.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	_, boundary, _ := strings.Cut(message.Header.Get("Content-Type"), "boundary=")
	parts := multipart.NewReader(message.Body, boundary)
	for _, want := range []string{"#!/bin/sh\necho 'root:$6$", base64.StdEncoding.EncodeToString([]byte(own))} {
		part, err := parts.NextPart()
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(part); !strings.HasPrefix(string(got), want) || strings.Contains(string(got), "secret") {
			t.Errorf("a part is %q, want %q at its start", got, want)
		}
	}
}
