package arn

import "testing"

var examples = []struct {
	text string
	want ARN
	fifo bool
}{
	{"arn:aws:sqs:us-east-1:1:q.fifo", ARN{"aws", "sqs", "us-east-1", "1", "q.fifo"}, true},
	{"arn:aws:sns:us-east-1:1:t.fifo", ARN{"aws", "sns", "us-east-1", "1", "t.fifo"}, true},
	{"arn:aws:sns:us-east-1:1:t:id", ARN{"aws", "sns", "us-east-1", "1", "t:id"}, false},
	{"arn:aws:s3:::bucket.fifo", ARN{"aws", "s3", "", "", "bucket.fifo"}, false},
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
