package directory

import "sync"

// maxCached bounds the approximate size of a cache in bytes. A full cache starts again empty.
const maxCached = 64 << 20

type cache[T any] struct {
	mu      sync.RWMutex
	entries map[string]T
	size    int
}

func (c *cache[T]) get(key string) (T, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	v, ok := c.entries[key]
	return v, ok
}

func (c *cache[T]) put(key string, v T, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.size += size; c.entries == nil || c.size > maxCached {
		c.entries, c.size = map[string]T{}, size
	}
	c.entries[key] = v
}
