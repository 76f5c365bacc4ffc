package lambda

import (
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"eucad/store/module/lambda"
	"eucad/store/object"
)

const (
	downloadPath = Path + "code"
	downloadTime = 10 * time.Minute // as on AWS
)

// downloadURL returns a link that gives anybody the code for a short time.
func (s *server) downloadURL(code lambda.Code) *string {
	token := s.DB.Seal(fmt.Append(nil, s.DB.Now().Add(downloadTime).Unix(), " ", code.File), downloadPath)
	return new(strings.TrimSuffix(s.Site.Endpoint, "/") + downloadPath + "?token=" +
		base64.RawURLEncoding.EncodeToString(token))
}

// fileOf returns the file that a valid token names.
func (s *server) fileOf(token string) (name string, ok bool) {
	sealed, _ := base64.RawURLEncoding.DecodeString(token) // a bad one does not open
	plain, err := s.DB.Unseal(sealed, downloadPath)
	var expires int64
	if err == nil {
		_, err = fmt.Sscan(string(plain), &expires, &name)
	}
	return name, err == nil && s.DB.Now().Unix() <= expires
}

func (s *server) serveDownload(w http.ResponseWriter, r *http.Request) {
	name, ok := s.fileOf(r.URL.Query().Get("token"))
	if !ok {
		http.Error(w, "The link is invalid or has expired.", http.StatusForbidden)
		return
	}
	file, size, err := s.code.Open(r.Context(), name)
	if object.IsLost(err) {
		http.Error(w, "The code no longer exists.", http.StatusNotFound)
		return
	} else if err != nil {
		slog.Error("cannot read the code of a function", "account", lambda.OwnerOf(name), "err", err)
		http.Error(w, "The code cannot be read. Try again.", http.StatusServiceUnavailable)
		return
	}
	defer file.Close()
	w.Header().Set("Content-Type", "application/zip")
	w.Header().Set("Content-Disposition", `attachment; filename="code.zip"`)
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	w.Header().Set("Cache-Control", "no-store")
	if r.Method != http.MethodHead {
		io.Copy(w, file) // the client notices a short response, and the object store reports damage
	}
}
