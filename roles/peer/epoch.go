package peer

import (
	"net/http"
	"strconv"
)

// epochHeader has the plan epoch of the front end behind a request. Relays pass it on.
const epochHeader = "Eucad-Epoch"

// checkEpoch refuses a front end that has been replaced: one whose epoch is older than that of the host's plan, or
// than that of another front end which has called.
func (s *Server) checkEpoch(r *http.Request) error {
	text := r.Header.Get(epochHeader)
	if text == "" || s.opt.Epoch == nil {
		return nil
	}
	epoch, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return Errorf(http.StatusBadRequest, BadRequest, "%s: %.40q is not a number", epochHeader, text)
	}
	for {
		seen := s.epoch.Load()
		if newest := max(seen, s.opt.Epoch()); epoch < newest {
			return Errorf(http.StatusConflict, StaleEpoch,
				"the front end has epoch %d, and this host knows epoch %d: another front end leads now, or the "+
					"database is an old copy", epoch, newest)
		}
		if Caller(r.Context()).Role != FrontEnd || s.epoch.CompareAndSwap(seen, epoch) {
			return nil
		}
	}
}
