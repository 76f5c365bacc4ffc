package simtest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

// A ledger launches instances, puts objects and writes to the volumes of a headedZone's guests, and records what is
// acknowledged. A nil ledger does nothing.
type ledger struct {
	z      *headedZone
	subnet string
	steps  int

	launches []string            // instance IDs; the index is the client token
	running  []string            // those that are still to be terminated
	objects  int                 // the keys count from 0
	volumes  map[string]string   // by instance
	writes   map[string][]string // by volume
	writers  map[string]*headedHost
	replaced map[string][]*headedHost // by volume: the earlier writers
}

func newLedger(z *headedZone) *ledger {
	l := &ledger{z: z, volumes: map[string]string{}, writes: map[string][]string{}, writers: map[string]*headedHost{},
		replaced: map[string][]*headedHost{},
		subnet:   z.ec2("subnetId", "DescribeSubnets", "Filter.1.Name", "availability-zone", "Filter.1.Value.1", zones[0])}
	z.read(func(ctx context.Context, rx store.Rx) error {
		for _, guests := range z.guests {
			for id := range guests {
				volumes, err := ec2.VolumesOfInstance(ctx, rx, id)
				if err != nil {
					return err
				}
				l.volumes[id] = volumes[0].ID
			}
		}
		return nil
	})
	if status, body := l.s3("PUT", "/bucket", ""); status != http.StatusOK {
		z.t.Fatal(body)
	}
	return l
}

// step is called twice a second.
func (l *ledger) step() {
	if l == nil {
		return
	}
	l.write()
	if l.steps++; l.z.cloud.FrontEnd() == nil {
		return
	}
	if l.steps%8 == 0 {
		l.put()
	}
	if l.steps%40 == 0 {
		l.terminate()
		l.launch()
	}
}

// acknowledged reports whether a call has succeeded. Any other answer must be one that clients retry.
func (l *ledger) acknowledged(status int, body string) bool {
	if status != http.StatusOK && status != http.StatusServiceUnavailable {
		l.z.t.Fatalf("a client got %d %s", status, body)
	}
	return status == http.StatusOK
}

// launch uses the same client token until it is acknowledged. It returns the status.
func (l *ledger) launch() int {
	status, body := l.z.call(l.z.accounts[0], "RunInstances", "ImageId", l.z.image, "MinCount", "1", "MaxCount", "1",
		"InstanceType", "t3.nano", "ClientToken", fmt.Sprint("launch-", len(l.launches)),
		"NetworkInterface.1.DeviceIndex", "0", "NetworkInterface.1.SubnetId", l.subnet,
		"NetworkInterface.1.AssociatePublicIpAddress", "false")
	if l.acknowledged(status, body) {
		id := all(instanceID, body)[0]
		l.launches, l.running = append(l.launches, id), append(l.running, id)
	}
	return status
}

func (l *ledger) terminate() {
	l.running = slices.DeleteFunc(l.running, func(id string) bool {
		return l.acknowledged(l.z.call(l.z.accounts[0], "TerminateInstances", "InstanceId.1", id))
	})
}

// objectContent is too large for the database for every other object.
func objectContent(n int) string { return strings.Repeat(fmt.Sprint(n, " "), 10+n%2*10_000) }

func (l *ledger) put() int {
	status, body := l.s3("PUT", fmt.Sprint("/bucket/", l.objects), objectContent(l.objects))
	if l.acknowledged(status, body) {
		l.objects++
	}
	return status
}

func (l *ledger) s3(method, path, content string) (int, string) {
	r, err := l.z.cloud.RESTRequest(context.Background(), l.z.accounts[0], "s3", method, path, []byte(content))
	if err != nil {
		l.z.t.Fatal(err)
	}
	w := httptest.NewRecorder()
	l.z.handler.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// write has each guest write to its volume. So does each host that has lost the volume, which must fail.
func (l *ledger) write() {
	t, ctx := l.z.t, context.Background()
	for _, h := range l.z.hosts {
		for id := range h.running() {
			volume, ok := l.volumes[id]
			if !ok || h == l.z.broken && slices.Contains(l.replaced[volume], h) {
				continue
			}
			text := fmt.Sprint(h.Name, " ", l.steps)
			if err := h.WriteVolume(ctx, volume, text); err != nil {
				if h != l.z.broken {
					t.Fatalf("%s on the healthy host %s cannot write: %v", id, h.Name, err)
				}
				continue
			}
			l.writes[volume] = append(l.writes[volume], text)
			if old := l.writers[volume]; old != nil && old != h {
				others := slices.DeleteFunc(l.replaced[volume], func(o *headedHost) bool { return o == h })
				l.replaced[volume] = append(others, old)
			}
			l.writers[volume] = h
		}
	}
	for volume, hosts := range l.replaced {
		for _, h := range hosts {
			if h.WriteVolume(ctx, volume, "stale") == nil {
				t.Fatalf("%s has written to %s after %s", h.Name, volume, l.writers[volume].Name)
			}
		}
	}
}

// rest checks that calls succeed again. It terminates the launched instances, so that the zone is as it was.
func (l *ledger) rest() {
	if l == nil {
		return
	}
	if launch, put := l.launch(), l.put(); launch != http.StatusOK || put != http.StatusOK {
		l.z.t.Fatalf("after the fault a launch got status %d, and a PUT %d", launch, put)
	}
	l.terminate()
	time.Sleep(5 * time.Second)
}

var clientToken = regexp.MustCompile(`<clientToken>(launch-\d+)<`)

// verify compares the cloud with the records.
func (l *ledger) verify() {
	t := l.z.t
	t.Logf("%d launches, %d objects, %d volumes that have moved", len(l.launches), l.objects, len(l.replaced))
	_, body := l.z.call(l.z.accounts[0], "DescribeInstances", "Filter.1.Name", "client-token",
		"Filter.1.Value.1", "launch-*")
	got := slices.Sorted(slices.Values(all(instanceID, body)))
	if want := slices.Sorted(slices.Values(l.launches)); !slices.Equal(got, want) || len(want) == 0 {
		t.Errorf("the cloud has %q with the tokens %q, and has acknowledged %q", got, all(clientToken, body), want)
	}
	for n := range l.objects {
		if status, got := l.s3("GET", fmt.Sprint("/bucket/", n), ""); got != objectContent(n) {
			t.Errorf("object %d: %d %.200s", n, status, got)
		}
	}
	for _, volume := range l.volumes {
		if got := l.z.cloud.VolumeWrites(volume); !slices.Equal(got, l.writes[volume]) || len(got) == 0 {
			t.Errorf("%s has %d writes, and %d were acknowledged", volume, len(got), len(l.writes[volume]))
		}
	}
}
