package listen

import "testing"

func TestAPIAddr(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ endpoint, peers, want string }{
		{"http://10.0.0.1:8773/", "", "10.0.0.1:8773"},
		{"https://10.0.0.1", "10.0.0.2:8774", "10.0.0.1:443"},
		{"http://localhost:8773/", "10.0.0.2:8774", "10.0.0.2:8773"},
		{"http://127.0.0.1:8773/", "", "invalid AddrPort"},
		{"http://127.0.0.1:8773/", "0.0.0.0:8774", "invalid AddrPort"},
		{":", "", "invalid AddrPort"},
	} {
		if got := apiAddr(t.Context(), tt.endpoint, tt.peers).String(); got != tt.want {
			t.Errorf("apiAddr(%q, %q) = %s, want %s", tt.endpoint, tt.peers, got, tt.want)
		}
	}
}
