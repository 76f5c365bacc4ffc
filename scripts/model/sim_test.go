package model

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// simShell returns a script that has the binary under test in $eucad, and that must leave no temporary files.
func simShell(t *testing.T, script string) *exec.Cmd {
	t.Helper()
	binary, err := testBinary()
	if err != nil {
		t.Fatal(err)
	}
	tmp, err := os.MkdirTemp("", "sim") // t.TempDir is too long for a socket's path
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=/usr/bin:/bin", "eucad=" + binary, "TMPDIR=" + tmp,
		"peers=" + nextSubnet() + "1:18774"} // gossip needs the next two ports, which port 0 would not reserve
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // without the developer's terminal
	t.Cleanup(func() {
		if cmd.Process != nil {
			syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		}
		if left, _ := os.ReadDir(tmp); len(left) > 0 {
			t.Errorf("temporary files remain: %v", left)
		}
		os.RemoveAll(tmp)
	})
	return cmd
}

func TestSimCommand(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, script, want string
		status             int
	}{
		{"status and input", `echo in | "$eucad" sim -- sh -c 'cat; echo "$@"; exit 7' - --help --dir`,
			`\nin\n--help --dir\n$`, 7},
		{"killed", `"$eucad" sim -- sh -c 'kill -9 $$'`, ``, 137},
		{"named like a subcommand", `"$eucad" sim -- interrupt`, `"interrupt": executable file not found`, 127},
		{"environment", `umask 027; export EUCAD_DIR=real AWS_PROFILE=work AWS_ENDPOINT_URL_EC2=x AWS_SESSION_TOKEN=x
			"$eucad" sim -- sh -c 'umask; ls; echo "$AWS_PROFILE$AWS_ENDPOINT_URL_EC2$AWS_SESSION_TOKEN."; "$eucad" node list'`,
			`\n0027\n\.\n.*sim-us-east-1c-2`, 0},
		{"login link", `"$eucad" sim -- sh -c '"$eucad" sim reset && curl -sfL -b "" "$("$eucad" sim console)"'`, `<html`, 0},
		{"bootstrapped for the CDK", `stacks() { curl -s --aws-sigv4 aws:amz:us-east-1:cloudformation -u test:test \
				-d 'Version=2010-05-15&Action=DescribeStacks' "$AWS_ENDPOINT_URL"; }; export -f stacks
			"$eucad" sim --dir state --cdk -- true &&
				"$eucad" sim --dir state --cdk -- bash -c 'stacks; "$eucad" sim reset --yes; stacks'`,
			`>CDKToolkit<.*>CREATE_COMPLETE<.*>CDKToolkit<.*>CREATE_COMPLETE<`, 0},
		{"no separator", `"$eucad" sim pytest`, `eucad sim -- pytest`, 1},
		{"misplaced option", `"$eucad" sim --dir other reset`, `options follow its name`, 1},
		{"no nodes", `"$eucad" sim --nodes 0`, `--nodes must be between`, 1},
		{"empty argument", `"$eucad" sim -- "$eucad" sim interrupt ""`, `usage: .*sim interrupt`, 1},
		{"policy prints", `printf 'print("hello")\ndef admit(need, account): pass' >p.star
			"$eucad" sim --policy p.star --log error -- true; "$eucad" sim --policy p.star -- true`,
			`^eucad sim: [^\n]*\n[^\n]*text=hello\neucad sim: [^\n]*\n$`, 0},
		{"reset with a broken policy", `echo 'def admit(need, account): pass' >p.star
			"$eucad" sim --policy p.star -- sh -c '"$eucad" account create alice >/dev/null
				echo typo >p.star; "$eucad" sim reset || "$eucad" account list'`, `undefined: typo.*alice`, 0},
		{"doctor", `"$eucad" sim -- "$eucad" doctor | grep -E 'root|QEMU|libvirt|eucad runs'`,
			`^eucad sim: [^\n]*\nok +eucad runs[^\n]*\n$`, 0},
		{"a real cloud's store", `"$eucad" --dir state sim -- true
			"$eucad" --role frontend --dir real --region us-east-1 --listen 127.0.0.1:0 --peer-listen $peers 2>log &
			"$eucad" credentials --dir real --wait 2m >log; kill $!; wait
			"$eucad" restore --dir state --key real/backup.key "$("$eucad" backup --dir real | tail -n 1)" >log
			touch real/simulator; sha256sum */eucad.db >sums
			for dir in real state; do "$eucad" sim --dir $dir -- "$eucad" sim reset; done; sha256sum -c sums`,
			`real holds a cloud that.*state holds a cloud that`, 0},
		{"other commands refuse the keys", `"$eucad" --dir state sim -- true
			"$eucad" --role frontend --dir state --listen 127.0.0.1:0
			rm state/simulator; "$eucad" --role frontend --dir state --listen 127.0.0.1:0 --peer-listen $peers 2>log &
			eval "$("$eucad" credentials --dir state --wait 2m --env)"
			curl -s "${AWS_ENDPOINT_URL}_eucad/health"
			for keys in test:test "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"; do
				curl -s --aws-sigv4 aws:amz:us-east-1:ec2 -u "$keys" -d 'Version=2016-11-15&Action=DescribeVpcs' "$AWS_ENDPOINT_URL"
			done
			"$eucad" sim reset; kill $!; wait`,
			`belongs to eucad sim.*\nok\n.*AuthFailure.*123456789012.*is not eucad sim`, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			cmd := simShell(t, tt.script)
			out, _ := cmd.CombinedOutput()
			if got := cmd.ProcessState.ExitCode(); got != tt.status || !regexp.MustCompile("(?s)"+tt.want).Match(out) {
				t.Errorf("status %d, want %d and %s:\n%s", got, tt.status, tt.want, out)
			}
		})
	}
}

// An interrupted command, such as tofu apply, still needs the API to finish.
func TestSimOutlivesItsCommand(t *testing.T) {
	t.Parallel()
	for _, signal := range []os.Signal{syscall.SIGINT, syscall.SIGTERM} {
		cmd := simShell(t, `exec "$eucad" sim -- sh -c 'finish() { curl -s "${AWS_ENDPOINT_URL}_eucad/health"; exit 3; }
			trap finish INT TERM; echo ready; while sleep 0.05; do :; done'`)
		pipe, err := cmd.StdoutPipe()
		if err != nil || cmd.Start() != nil {
			t.Fatal("cannot start the shell:", err)
		}
		out := bufio.NewReader(pipe)
		out.ReadString('\n')
		cmd.Process.Signal(signal)
		rest, _ := io.ReadAll(out)
		if cmd.Wait(); strings.TrimSpace(string(rest)) != "ok" || cmd.ProcessState.ExitCode() != 3 {
			t.Errorf("after %v: %q and %v, want ok and status 3", signal, rest, cmd.ProcessState)
		}
	}
}
