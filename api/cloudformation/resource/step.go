package resource

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strconv"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// A Step is one run of a handler on one resource. Its context has the stack's principal.
type Step struct {
	service.Deps
	Account, StackName, StackID, LogicalID string

	// Unique is random, and the same in each step on this physical resource. Token is the same only in this step's runs.
	Unique, Token string

	ID         string // the physical ID; "" while nothing exists
	Attributes Values

	// New are the properties to reach, and Old those that were set last. A deletion and a read have only New, and so
	// has a creation. Handlers must not change anything below their top level.
	New, Old Values

	// Inherited are the stack's tags and the aws:cloudformation ones.
	Inherited, OldInherited map[string]string

	CreationPolicy, UpdatePolicy Values
	Rollback                     bool
	Dirty                        bool // an earlier update has stopped halfway
	Follows                      bool // the operation has updated a resource that Type.Follows names
	Started, Now                 time.Time

	// Doomed reports whether the operation will delete the stack's resource with this physical ID, if it succeeds.
	Doomed func(id string) bool

	Host    Host
	Journal Journal  // must not be nil
	Events  []string // progress that this run has to report

	scope  string         // the enclosing names of Once
	counts map[string]int // how often this run has made each write
	faults map[error]string
}

// A Host is the engine, as a Step sees it.
type Host interface {
	// Save stores the step's journal.
	Save(context.Context, store.Tx, Journal) error

	// Signals returns those that the resource has received in this step, oldest first.
	Signals(context.Context) ([]Signal, error)

	// Redact masks the secrets among the resource's properties.
	Redact(string) string
}

// A Journal has what a step has done and decided. Each write stores all of it, in the write's own transaction.
type Journal map[string]json.RawMessage

// A record is the result of a write.
type record struct {
	Output        Values `json:",omitempty"`
	Code, Message string `json:",omitempty"`
}

// Changed reports whether the value at a path differs between Old and New.
func (s *Step) Changed(path string) bool { return !Equal(s.Old.Get(path), s.New.Get(path)) }

// ARN returns the name of a regional resource of the stack's account.
func (s *Step) ARN(service, resource string) string {
	return "arn:aws:" + service + ":" + s.Site.Region + ":" + s.Account + ":" + resource
}

// Read makes a call that changes nothing. If its output decides on a write, call it within Remember.
func (s *Step) Read(ctx context.Context, action string, in Values) (Values, error) {
	return s.invoke(ctx, action, in, nil)
}

// Write makes a call once, however often the handler runs: later runs get its output or its Fault. A run must
// therefore repeat the input exactly. An action that has no transaction in the store may be repeated after a crash.
func (s *Step) Write(ctx context.Context, action string, in Values) (Values, error) {
	sum := sha256.Sum256([]byte(JSON(in)))
	key := action + " " + base64.RawStdEncoding.EncodeToString(sum[:9])
	if s.counts == nil {
		s.counts = map[string]int{}
	}
	s.counts[s.scope+key]++
	return s.write(ctx, key+strconv.Itoa(s.counts[s.scope+key]), action, in)
}

// Do is Write without the output.
func (s *Step) Do(ctx context.Context, action string, in Values) error {
	_, err := s.Write(ctx, action, in)
	return err
}

func (s *Step) write(ctx context.Context, key, action string, in Values) (Values, error) {
	key = s.scope + key
	if b, ok := s.Journal[key]; ok {
		var r record
		if err := Unmarshal(b, &r); err != nil || r.Code == "" {
			return r.Output, err
		}
		return nil, s.noteFault(key, &cloud.Fault{Code: r.Code, Msg: r.Message})
	}
	var saved Values
	out, err := s.invoke(ctx, action, in, func(tx store.Tx, out any) error {
		saved = AsValues(fromWire(reflect.ValueOf(out)))
		s.note(key, record{Output: saved})
		return s.Host.Save(ctx, tx, s.Journal)
	})
	switch f, refused := errors.AsType[*cloud.Fault](err); {
	case refused && !IsThrottled(err):
		s.note(key, record{Code: f.Code, Message: f.Msg}) // a handler may tolerate it, and must then do so again
		return nil, s.noteFault(key, err)
	case err != nil:
		delete(s.Journal, key)
	case saved == nil:
		s.note(key, record{Output: out})
		err = s.Checkpoint(ctx)
	}
	return out, err
}

func (s *Step) invoke(ctx context.Context, action string, in Values, commit func(store.Tx, any) error) (Values, error) {
	t := s.Client.InputType(action)
	if t == nil {
		return nil, fmt.Errorf("the action %s is not served", action)
	}
	input := reflect.New(t)
	if in != nil {
		if err := toWire(input.Elem(), in, action); err != nil {
			return nil, err
		}
	}
	out, err := s.Client.Invoke(ctx, input.Interface(), service.Hooks{Commit: commit, Redact: s.Host.Redact})
	if err != nil {
		return nil, err
	}
	return AsValues(fromWire(reflect.ValueOf(out))), nil
}

func (s *Step) note(key string, v any) {
	s.Journal[key], _ = json.Marshal(v) // plain data cannot fail
}

func (s *Step) noteFault(key string, err error) error {
	if s.faults == nil {
		s.faults = map[error]string{}
	}
	s.faults[err] = key
	return err
}

// finish ends a run. It forgets the Fault that the handler wants to retry.
func (s *Step) finish(err error) error {
	if w, ok := errors.AsType[*Waiting](err); ok && w.cause != nil {
		delete(s.Journal, s.faults[w.cause])
	}
	return err
}

// Checkpoint stores the journal now. Call it before an effect that has no transaction in the store.
func (s *Step) Checkpoint(ctx context.Context) error {
	return s.DB.Write(ctx, func(tx store.Tx) error { return s.Host.Save(ctx, tx, s.Journal) })
}

// Remember returns what f returned when it first succeeded in this step. The name must be unique within the enclosing
// Remember or Once. T must survive JSON.
func Remember[T any](s *Step, name string, f func() (T, error)) (v T, err error) {
	outer := s.scope
	key := outer + name
	if b, ok := s.Journal[key]; ok {
		return v, Unmarshal(b, &v)
	}
	s.scope = key + "/"
	v, err = f()
	if s.scope = outer; err == nil {
		maps.DeleteFunc(s.Journal, func(inner string, _ json.RawMessage) bool {
			return len(inner) > len(key) && inner[:len(key)+1] == key+"/"
		})
		s.note(key, v)
	}
	return v, err
}

// Once runs f until it succeeds, and skips it in later runs. They still get the ID and the attributes that it set.
func (s *Step) Once(name string, f func() error) error {
	type state struct {
		ID         string `json:",omitempty"`
		Attributes Values `json:",omitempty"`
	}
	after, err := Remember(s, name, func() (state, error) {
		err := f()
		return state{s.ID, s.Attributes}, err
	})
	if err == nil {
		s.ID = after.ID
		maps.Copy(s.Attributes, after.Attributes)
	}
	return err
}

// Since returns the time at which the step first reached this point.
func (s *Step) Since(name string) time.Time {
	t, _ := Remember(s, "since "+name, func() (time.Time, error) { return s.Now, nil })
	return t
}

// Report adds an event to the stack, once for each text within the enclosing Once.
func (s *Step) Report(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if key := s.scope + "event " + text; s.Journal[key] == nil {
		s.note(key, true)
		s.Events = append(s.Events, text)
	}
}
