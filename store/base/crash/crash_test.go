package crash

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// EUCAD_CRASH alone must never kill a released binary.
func TestMarksAreEmptyUnlessEnabled(t *testing.T) {
	if mode := os.Getenv("EUCAD_TEST_MODE"); mode != "" {
		if mode == "enabled" {
			Enable()
		}
		Before("write", "a file")
		After("write", "a file")
		return
	}
	for mode, want := range map[string]string{"product": "", "enabled": "1 before write a file\n2 after write a file\n"} {
		at := filepath.Join(t.TempDir(), "crash")
		if err := os.WriteFile(at, []byte("2"), 0o600); err != nil {
			t.Fatal(err)
		}
		child := exec.Command(os.Args[0], "-test.run", t.Name())
		child.Env = append(os.Environ(), "EUCAD_TEST_MODE="+mode, "EUCAD_CRASH="+at)
		err := child.Run()
		if got, _ := os.ReadFile(at + ".log"); string(got) != want || (err != nil) != (mode == "enabled") {
			t.Errorf("%s: the process ended with %v after the marks %q, want %q", mode, err, got, want)
		}
	}
}
