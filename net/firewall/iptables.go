package firewall

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/google/nftables/expr"

	"eucad/store/base/distro"
)

// An iptables edits the table "filter" by the iptables command, never by netlink:
// iptables-nft refuses to list a table that has a rule it cannot decode.
type iptables struct {
	program string     // such as "ip6tables-nft"
	added   [][]string // rules of ours as iptables-save prints them, without "-A"
}

// readLegacy returns the filter tables of iptables-legacy. It asks /proc first, because
// running the command would load the legacy modules.
func readLegacy(ctx context.Context) (tables []*table, err error) {
	for _, ip := range []string{"ip", "ip6"} {
		names, _ := os.ReadFile("/proc/thread-self/net/" + ip + "_tables_names") // absent without the module
		if !slices.Contains(strings.Fields(string(names)), "filter") {
			continue
		}
		t, readErr := readIptables(ctx, ip+"tables-legacy")
		if t != nil {
			tables = append(tables, t)
		} else if readErr == nil {
			readErr = fmt.Errorf("the kernel has %[1]stables-legacy rules, but %[1]stables-legacy-save is missing: "+
				"%[2]s", ip, distro.Install("iptables"))
		}
		err = errors.Join(err, readErr)
	}
	return tables, err
}

// readIptables returns the filter table of one iptables program. It returns nil if the
// program is not installed, or if the table has rules that the program cannot express.
func readIptables(ctx context.Context, program string) (*table, error) {
	text, err := run(ctx, program+"-save", "-t", "filter")
	if errors.Is(err, exec.ErrNotFound) || strings.Contains(fmt.Sprint(text, err), "is incompatible") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseIptables(program, text), nil
}

func run(ctx context.Context, program string, args ...string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil { // after "su", PATH may lack the directory
		if path, _ = exec.LookPath("/usr/sbin/" + program); path == "" {
			return "", err
		}
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}

// parseIptables reads the output of iptables-save.
func parseIptables(program, text string) *table {
	editor := &iptables{program: program}
	ipv6 := strings.HasPrefix(program, "ip6")
	t := &table{ipv4: !ipv6, ipv6: ipv6, rules: map[string][]rule{}, tags: map[string][]string{}, editor: editor}
	chains := map[string]bool{}
	for line := range strings.Lines(text) {
		words := splitWords(line)
		switch {
		case len(words) < 2:
		case strings.HasPrefix(words[0], ":"):
			name := words[0][1:]
			chains[name] = true
			if hook, ok := map[string]Hook{"INPUT": Input, "FORWARD": Forward}[name]; ok {
				t.hooks = append(t.hooks, baseChain{name: name, hook: hook, drop: words[1] == "DROP"})
			}
		case words[0] == "-A":
			chain, args := words[1], words[2:]
			t.rules[chain] = append(t.rules[chain], func(p packet) (match, expr.Verdict) { return matchIptables(args, p) })
			if i := slices.Index(args, "--comment") + 1; i > 0 && i < len(args) && isTag(args[i]) {
				t.tags[chain] = append(t.tags[chain], args[i])
				editor.added = append(editor.added, words[1:])
			}
		}
	}
	switch {
	case chains["ufw-user-input"] || chains["ufw6-user-input"]: // a disabled ufw leaves only other chains
		t.owner = ufw
	case chains["INPUT_ZONES"]:
		t.owner = firewalld
	case chains["DOCKER-USER"] && len(t.rules["INPUT"]) == len(t.tags["INPUT"]): // Docker adds nothing to INPUT
		t.owner = "Docker"
	default:
		t.owner = program
	}
	return t
}

// splitWords splits a line at spaces outside of double quotes.
func splitWords(line string) (words []string) {
	var word []byte
	var quoted, escaped, started bool
	for _, c := range []byte(line + "\n") {
		switch {
		case escaped:
			word, escaped = append(word, c), false
		case c == '\\' && quoted:
			escaped = true
		case c == '"':
			quoted, started = !quoted, true
		case (c == ' ' || c == '\n') && !quoted:
			if started {
				words = append(words, string(word))
			}
			word, started = word[:0], false
		default:
			word, started = append(word, c), true
		}
	}
	return words
}

// matchIptables applies the arguments of one rule to a packet.
func matchIptables(args []string, p packet) (match, expr.Verdict) {
	result := always
	for len(args) > 0 && result != never {
		negated := args[0] == "!"
		if negated {
			args = args[1:]
		}
		if len(args) < 2 {
			break
		}
		option, value := args[0], args[1]
		switch option {
		case "-j":
			return result, iptablesTarget(value) // the rest are the target's options
		case "-g":
			return result, expr.Verdict{Kind: expr.VerdictGoto, Chain: value}
		}
		m, known := matchOption(option, value, p)
		if negated && known && m != sometimes {
			m = matchIf(m == never)
		}
		result, args = min(result, m), args[2:]
		if option == "--match-set" && len(args) > 0 { // it has a second value
			args = args[1:]
		}
	}
	return result, noVerdict
}

func matchOption(option, value string, p packet) (m match, known bool) {
	list := strings.Split(value, ",")
	switch option {
	case "-m", "--comment":
		m = always
	case "-s", "-d", "--src-range", "--match-set", "--limit", "--limit-burst":
		m = sometimes
	case "-i":
		m = matchDevice(value, p.in)
	case "-o":
		m = matchDevice(value, p.out)
	case "-p":
		m = matchIf(protocols[value] == p.protocol)
	case "--dport", "--dports":
		m = matchPorts(list, p.port)
	case "--sport", "--sports":
		m = matchPorts(list, ephemeralPort)
	case "--ctstate", "--state":
		m = matchIf(slices.Contains(list, "NEW") && p.state == expr.CtStateBitNEW ||
			slices.Contains(list, "UNTRACKED") && p.state == expr.CtStateBitUNTRACKED)
	case "--dst-type":
		m = matchIf(p.out == "" && slices.Contains(list, "LOCAL") || p.out != "" && slices.Contains(list, "UNICAST"))
	default:
		return never, false
	}
	return m, true
}

func matchDevice(pattern, name string) match {
	prefix, wildcard := strings.CutSuffix(pattern, "+")
	return matchIf(name == pattern || wildcard && strings.HasPrefix(name, prefix))
}

// matchPorts matches a list of ports and ranges, such as "22" and "8774:8776".
func matchPorts(list []string, port uint16) match {
	return matchIf(slices.ContainsFunc(list, func(item string) bool {
		first, last, isRange := strings.Cut(item, ":")
		if !isRange {
			last = first
		}
		from, _ := strconv.Atoi(first) // iptables-save prints numbers
		to, _ := strconv.Atoi(last)
		return from <= int(port) && int(port) <= to
	}))
}

func iptablesTarget(name string) expr.Verdict {
	switch name {
	case "ACCEPT":
		return expr.Verdict{Kind: expr.VerdictAccept}
	case "DROP", "REJECT":
		return dropVerdict
	case "RETURN":
		return expr.Verdict{Kind: expr.VerdictReturn}
	}
	return expr.Verdict{Kind: expr.VerdictJump, Chain: name} // a target such as LOG acts like an empty chain
}

func iptablesArgs(t Traffic) (args []string) {
	if t.In != "" {
		args = append(args, "-i", plus(t.In))
	}
	if t.Out != "" {
		args = append(args, "-o", plus(t.Out))
	}
	if t.Protocol != "" {
		args = append(args, "-p", t.Protocol, "--dport", strconv.Itoa(int(t.Port)))
	}
	return append(args, "-j", "ACCEPT")
}

func (e *iptables) insert(ctx context.Context, chain string, t Traffic) error {
	args := append([]string{"--wait", "-I", chain, "-m", "comment", "--comment", t.tag()}, iptablesArgs(t)...)
	_, err := run(ctx, e.program, args...)
	return err
}

func (e *iptables) remove(ctx context.Context) error {
	var errs []error
	for _, rule := range e.added {
		_, err := run(ctx, e.program, append([]string{"--wait", "-D"}, rule...)...)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (e *iptables) command(chain string, t Traffic) string {
	return e.program + " -I " + chain + " " + strings.Join(iptablesArgs(t), " ")
}
