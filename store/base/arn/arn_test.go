package arn

import (
	"regexp"
	"strings"
	"testing"
)

var examples = []struct {
	text string
	want ARN
	fifo bool
}{
	{"arn:aws:sqs:us-east-1:1:q.fifo", ARN{"arn", "aws", "sqs", "us-east-1", "1", "q.fifo"}, true},
	{"arn:aws:sns:us-east-1:1:t.fifo", ARN{"arn", "aws", "sns", "us-east-1", "1", "t.fifo"}, true},
	{"arn:aws:sns:us-east-1:1:t:id", ARN{"arn", "aws", "sns", "us-east-1", "1", "t:id"}, false},
	{"arn:aws:s3:::bucket.fifo", ARN{"arn", "aws", "s3", "", "", "bucket.fifo"}, false},
	{text: "arn:aws-cn:s3:::bucket"},
	{text: "urn:aws:s3:::bucket"},
	{text: "arn:aws:s3:::"},
	{text: "arn:aws:s3::bucket"},
	{text: ""},
}

func TestParse(t *testing.T) {
	for _, tt := range examples {
		if got := Parse(tt.text); got != tt.want || got.FIFO() != tt.fifo {
			t.Errorf("Parse(%q) = %q with FIFO %t, want %q with %t", tt.text, got, got.FIFO(), tt.want, tt.fifo)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, tt := range examples {
		f.Add(tt.text)
	}
	valid := regexp.MustCompile(`(?s)^arn:aws:([^:]*:){3}.`)
	f.Fuzz(func(t *testing.T, text string) {
		var field [6]string
		n := copy(field[:], strings.SplitN(text, ":", 6))
		want := ARN{field[0], field[1], field[2], field[3], field[4], field[5]}
		if got, complete := Split(text); got != want || complete != (n == 6) {
			t.Errorf("Split(%q) = %q, %t, want %q from %d fields", text, got, complete, want, n)
		}
		if !valid.MatchString(text) {
			want = ARN{}
		}
		if got := Parse(text); got != want {
			t.Errorf("Parse(%q) = %q, want %q", text, got, want)
		}
	})
}
