package postgres

import (
	"os"
	"os/user"
	"path/filepath"
	"testing"
)

func TestPassfileWithoutHome(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{".pgpass", "other"} {
		if err := os.WriteFile(filepath.Join(home, name), []byte("*:*:*:eucad:from "+name+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	currentUser = func() (*user.User, error) { return &user.User{HomeDir: home}, nil }
	defer func() { currentUser = user.Current }()
	t.Setenv("HOME", "")
	t.Setenv("PGPASSWORD", "")
	for _, tt := range []struct{ query, variable, want string }{
		{"", "", "from .pgpass"},
		{"?sslmode=require", "", "from .pgpass"},
		{"?passfile=" + home + "/other", "", "from other"},
		{"", home + "/other", "from other"},
	} {
		t.Setenv("PGPASSFILE", tt.variable)
		db, err := Parse("postgres://eucad@db1,db2/eucad"+tt.query, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := db.config.Password; got != tt.want {
			t.Errorf("%+v: the password is %q", tt, got)
		}
	}
}
