package sqlite

import (
	"unsafe"

	"modernc.org/libc"
)

// at returns what is at an address in C's memory, which does not move.
func at[T any](p uintptr) *T { return *(**T)(unsafe.Pointer(&p)) }

// span returns n bytes of C's memory.
func span(p uintptr, n int) []byte { return unsafe.Slice(at[byte](p), n) }

// allocate returns the address of a T in C's memory, or 0.
func allocate[T any](tls *libc.TLS) uintptr {
	var t T
	return libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(t)))
}

// function returns the function that C has a pointer to; pointer is the other
// way round, for functions at the top level only. Both follow what SQLite's
// translator makes of C's pointers to functions.
func function[F any](p uintptr) F { return *(*F)(unsafe.Pointer(&struct{ uintptr }{p})) }

func pointer[F any](f F) uintptr { return *(*uintptr)(unsafe.Pointer(&struct{ f F }{f})) }
