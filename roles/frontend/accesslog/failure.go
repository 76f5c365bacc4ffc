package accesslog

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// failureLife is longer than hosts wait between attempts. A failure that is not repeated has lost its cause.
const failureLife = 5 * time.Minute

// failures are those of the latest deliveries. After a restart, the hosts' next attempts bring them back.
type failures struct {
	now func() time.Time

	mu    sync.Mutex
	byARN map[string]failure
}

type failure struct {
	bucket      string
	err         error
	first, last time.Time
}

func (all *failures) note(t elb.LogTarget, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.expire(); err == nil {
		delete(all.byARN, t.ARN)
		return
	}
	f, known := all.byARN[t.ARN]
	if !known {
		f.first = all.now()
		slog.Warn("access log not delivered", "balancer", t.ARN, "bucket", t.Bucket, "err", err)
	}
	all.byARN[t.ARN] = failure{t.Bucket, err, f.first, all.now()}
}

func (all *failures) expire() {
	maps.DeleteFunc(all.byARN, func(_ string, f failure) bool { return all.now().Sub(f.last) > failureLife })
}

// Failure tells the owner of a load balancer why its logs are not delivered. It returns "" if they are.
func (all *failures) Failure(arn string) string {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.expire()
	f, failed := all.byARN[arn]
	if fault, ok := errors.AsType[*cloud.Fault](f.err); ok {
		return "Bucket " + f.bucket + ": " + fault.Msg
	} else if failed {
		return "The cloud's operator can find the cause with eucad doctor."
	}
	return ""
}

func (all *failures) troubles() (list []trouble.Trouble) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.expire()
	for arn, f := range all.byARN {
		list = append(list, trouble.Trouble{What: "access logs of " + arn, Since: f.first,
			Why: fmt.Sprintf("bucket %s: %v", f.bucket, f.err),
			Fix: "ask the account to fix the bucket or to disable the logs; hosts send the files again"})
	}
	return list
}
