package postgres

import (
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"strings"
)

var currentUser = user.Current

// withPassfile names ~/.pgpass in a URL if HOME is unset, as it is in a systemd unit without User. libpq then looks the
// user up, but pgx does not.
func withPassfile(rawURL string) string {
	base, query, _ := strings.Cut(rawURL, "?")
	if os.Getenv("HOME") != "" || os.Getenv("PGPASSFILE") != "" || strings.Contains("&"+query, "&passfile=") {
		return rawURL
	}
	u, err := currentUser()
	if err != nil {
		return rawURL
	}
	return strings.TrimSuffix(base+"?passfile="+url.PathEscape(filepath.Join(u.HomeDir, ".pgpass"))+"&"+query, "&")
}
