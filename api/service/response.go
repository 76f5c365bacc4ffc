package service

import (
	"context"
	"errors"
	"hash/maphash"
	"net/http"
	"reflect"

	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// errLarge stops a read whose answer is known to be large, so that it first waits for the memory.
var errLarge = errors.New("the answer needs a reservation")

// errDropped is no throttling error, which would say that nothing has been done.
var errDropped = cloud.Faultf(cloud.Unavailable, "The request was processed, but its response was dropped, because "+
	"this account's clients have too many responses to read. Read responses promptly, and try again.")

// costlyAnswer is the size from which building an answer takes a turn, before any call of it has been measured.
const costlyAnswer = 8 << 20

var inputSeed = maphash.MakeSeed()

// build runs an action, and counts its answer against the account until that is sent.
//
// The size of an answer is known only afterwards. A read whose answer does not fit drops it, waits for that much
// memory, and runs again. So only the reads in progress are not counted, and the databases have few readers. Other
// actions cannot run again, and may overdraw. A call waits beforehand if one like it has had a large answer.
func (c *call) build(ctx context.Context, action BoundAction) (any, error) {
	if c.response == nil {
		return c.perform(ctx, action)
	}
	key, reads := c.responseKey(), onlyReads(c.Action)
	for size := c.response.Expected(key); ; {
		err := c.response.Await(ctx, size)
		if err == nil && size >= costlyAnswer {
			err = budget.TakeTurn(ctx)
		}
		if err != nil {
			return nil, err
		}
		c.unsized = reads && size == 0
		out, err := c.perform(ctx, action)
		if errors.Is(err, errLarge) {
			size = c.response.Expected(key)
			continue
		}
		size = c.responseSize(out, err)
		switch {
		case reads && c.response.Hold(key, size, budget.Regular), !reads && c.response.Hold(key, size, budget.Overdraft):
			return out, err
		case !reads:
			return nil, errDropped
		}
		c.paged, c.nextPage = false, nil
		if err := c.decode(action.input); err != nil { // the action may have changed its input
			return nil, err
		}
	}
}

// perform runs an action once.
func (c *call) perform(ctx context.Context, action BoundAction) (out any, err error) {
	err = budget.Run(ctx, c.Action, func() (err error) {
		if c.response != nil && onlyReads(c.Action) { // it must not keep its working memory while it waits to run again
			var attempt *budget.Work
			ctx, attempt = budget.Nest(ctx)
			defer attempt.End()
		}
		out, err = c.handle(ctx, action)
		return err
	})
	return out, err
}

// responseKey tells reads apart by their bodies, so that a small one does not wait with the large ones.
func (c *call) responseKey() budget.Key {
	if onlyReads(c.Action) {
		return budget.Key{Action: c.Action, Input: maphash.Bytes(inputSeed, c.exchange.Body)}
	}
	return budget.Key{Action: c.Action}
}

// turnedOutLarge reports whether the same read has had a large answer while c waited for a database's reader.
func (c *call) turnedOutLarge() bool { return c.unsized && c.response.Expected(c.responseKey()) > 0 }

const (
	answerCopies = 2       // an output, and the rows that it points into or its text
	inputCopies  = 3       // a body, its form and the input
	buffered     = 4 << 10 // bytes of a response that the server takes without waiting for the client
	lazyItem     = 1 << 10 // for each item of a query.Lazy, which are mostly shared with a cache
)

// responseSize estimates the memory that a call keeps while its client reads.
func (c *call) responseSize(out any, err error) int64 {
	size := 0
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		size = len(f.Msg)
	} else if _, streams := out.(http.Handler); err == nil && !streams {
		size = referenced(reflect.ValueOf(out))
	}
	if size <= buffered {
		return 0
	}
	return int64(answerCopies*size + inputCopies*len(c.exchange.Body))
}

// referenced returns the bytes that a part of an output points to.
func referenced(v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() && v.CanInterface() { // an unexported one leads to the server
			v = v.Elem()
			return int(v.Type().Size()) + referenced(v)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			size += referenced(v.Field(i))
		}
	case reflect.Slice:
		if v.Len() == 0 || !v.CanInterface() {
			return v.Len() * lazyItem
		}
		item := int(v.Type().Elem().Size())
		for i := 0; item > 1 && i < v.Len(); i++ {
			size += referenced(v.Index(i))
		}
		size += v.Cap() * item
	case reflect.Map:
		for key, value := range v.Seq2() {
			size += int(key.Type().Size()+value.Type().Size()) + referenced(key) + referenced(value)
		}
	}
	return size
}
