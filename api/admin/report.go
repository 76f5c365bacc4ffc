package admin

import (
	"encoding/json"
	"net/http"
)

// reportHost answers POST /hosts/{name}/report.
func (s *Server) reportHost(r *http.Request) (json.RawMessage, error) {
	h, err := s.hosts()
	if err != nil {
		return nil, err
	}
	return h.Report(audited(r, "CollectReport"), r.PathValue("name"))
}
