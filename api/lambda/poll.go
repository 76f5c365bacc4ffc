package lambda

import (
	"context"
	"sync"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/lambda"
)

// maxPolledBytes is about how much of an account's messages its pollers keep in memory.
const maxPolledBytes = 64 << 20

// pollers has a poller for each enabled event source mapping.
// https://docs.aws.amazon.com/lambda/latest/dg/with-sqs.html
type pollers struct {
	*server
	changed <-chan struct{}

	mu     sync.Mutex
	polled map[string]int64 // bytes, by account
}

func (s *server) pollLoop() service.Loop {
	all := &pollers{server: s, changed: s.DB.Watch(lambda.Mappings.Kind), polled: map[string]int64{}}
	return service.Loop{Name: "event source mappings", Wake: all.changed,
		Until: func(ctx context.Context) (time.Time, error) { return time.Time{}, all.supervise(ctx) }}
}

// supervise starts and stops pollers as mappings change. Once it has started one, it runs until ctx ends.
func (all *pollers) supervise(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	stops := map[string]func(){}
	for started := false; all.Pool != nil; {
		var enabled []store.Due
		err := all.DB.Read(ctx, func(rx store.Rx) (err error) {
			enabled, err = lambda.EnabledMappings(ctx, rx)
			return err
		})
		if started = started || err == nil && len(enabled) > 0; !started {
			return err
		}
		if err != nil { // the pollers report it
			if !clock.Sleep(ctx, all.DB.Clock(), maxPollDelay) {
				break
			}
			continue
		}
		former := stops
		stops = map[string]func(){}
		for _, m := range enabled {
			if stops[m.ID] = former[m.ID]; stops[m.ID] == nil {
				p := &poller{pollers: all, mappingARN: m.ID, account: m.Account, scale: firstScale}
				receiving, stop := context.WithCancel(ctx)
				stops[m.ID] = stop
				running.Go(func() { p.poll(ctx, receiving) })
			}
			delete(former, m.ID)
		}
		for _, stop := range former {
			stop()
		}
		select {
		case <-all.changed:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// hold counts messages in memory, and reports whether the account may receive more.
func (all *pollers) hold(account string, bytes int) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	adjust(all.polled, account, int64(bytes))
	return all.polled[account] < maxPolledBytes
}
