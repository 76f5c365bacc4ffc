package service

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"
)

// HealthPath answers load balancers and start scripts, without authentication. No bucket can be called _eucad.
const HealthPath = "/_eucad/health"

const healthTimeout = 5 * time.Second

func (h *Handler) isHealthCheck(r *http.Request) bool {
	return r.URL.Path == HealthPath && h.Healthy != nil && reads(r) && h.isOwnPath(r)
}

func reads(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// isOwnPath reports whether r is for one of the paths that belong to no API.
func (h *Handler) isOwnPath(r *http.Request) bool {
	if !strings.HasPrefix(r.URL.Path, "/_eucad/") {
		return false
	}
	// On a bucket's own host, the path is an object's key.
	s3, ok := h.S3.(interface{ BucketOfHost(string) string })
	return !ok || s3.BucketOfHost(r.Host) == "" && !strings.Contains(r.Host, ".s3-website")
}

func (h *Handler) serveHealth(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), healthTimeout)
	defer cancel()
	w.Header().Set("Cache-Control", "no-store")
	if err := h.Healthy(ctx); err != nil { // the caller is anonymous, and must not learn the cause
		h.log().Debug("health check failed", "err", err)
		http.Error(w, "unavailable: run eucad doctor on the front end", http.StatusServiceUnavailable)
		return
	}
	io.WriteString(w, "ok\n")
}
