package sns

import (
	"fmt"
	"testing"
	"time"

	"eucad/store/module/sns"
)

const phases = `{"healthyRetryPolicy": {"minDelayTarget": 1, "maxDelayTarget": 9, "numRetries": 6,
	"numNoDelayRetries": 1, "numMinDelayRetries": 1, "numMaxDelayRetries": 1, "backoffFunction": %q}}`

func delays(topic, own string) (all []time.Duration) {
	p := effectivePolicy(&sns.Topic{DeliveryPolicy: topic}, &sns.Subscription{Protocol: "http", DeliveryPolicy: own})
	for n := range p.Retry.Retries {
		all = append(all, p.Retry.delay(n))
	}
	return all
}

func TestRetryDelays(t *testing.T) {
	for _, tt := range []struct{ topic, function, want string }{
		{"", "linear", "[0s 1s 1s 5s 9s 9s]"},
		{"", "exponential", "[0s 1s 1s 3s 9s 9s]"},
		{`{"http": {"disableSubscriptionOverrides": true}}`, "linear", "[20s 20s 20s]"},
	} {
		if got := fmt.Sprint(delays(tt.topic, fmt.Sprintf(phases, tt.function))); got != tt.want {
			t.Errorf("the delays of %s under %q = %s, want %s", tt.function, tt.topic, got, tt.want)
		}
	}
}

func FuzzDeliveryPolicy(f *testing.F) {
	f.Add(fmt.Sprintf(phases, "arithmetic"))
	f.Fuzz(func(t *testing.T, text string) {
		if checkPolicy(text, new(deliveryPolicy)) != nil {
			return
		}
		for _, d := range delays("", text) {
			if d < 0 || d > time.Hour {
				t.Errorf("an accepted policy has the delay %s", d)
			}
		}
	})
}
