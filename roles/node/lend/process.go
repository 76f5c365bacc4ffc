package lend

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// A process is what proc_pid_stat(5) says of one.
type process struct {
	pid, parent int
	name        string // at most 15 bytes
	tty         uint64 // the device number of its controlling terminal; 0: none
	ticks       int64  // its user time, and that of the children it has waited for
	exited      bool   // it is a zombie, and all its threads have ended
}

// processes lists the processes of the host.
func processes(proc string) (all []process, err error) {
	entries, err := os.ReadDir(proc)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		b, _ := os.ReadFile(filepath.Join(proc, e.Name(), "stat")) // it may have exited
		_, stat, _ := strings.Cut(string(b), "(")
		end := strings.LastIndexByte(stat, ')') // of the name, which may contain anything
		fields := strings.Fields(stat[end+1:])
		const ppid, ttyNr, utime, cutime, threads = 1, 4, 11, 13, 17 // counted from the field after the name
		if end < 0 || len(fields) <= cutime {
			continue
		}
		number := func(field int) int64 {
			n, _ := strconv.ParseInt(fields[field], 10, 64)
			return n
		}
		all = append(all, process{pid: pid, parent: int(number(ppid)), name: stat[:end],
			tty: uint64(uint32(number(ttyNr))), ticks: number(utime) + number(cutime),
			exited: fields[0] == "Z" && len(fields) > threads && number(threads) <= 1})
	}
	return all, nil
}
