package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

type language int

const (
	provided language = iota
	python
	node
)

func languageOf(runtime string) language {
	switch {
	case strings.HasPrefix(runtime, "python"):
		return python
	case strings.HasPrefix(runtime, "nodejs"):
		return node
	}
	return provided
}

// versionOf returns 3.13 for python3.13, and 26 for nodejs26.x.
func versionOf(runtime string) string { return strings.Trim(runtime, "abcdefghijklmnopqrstuvwxyz.") }

const wrapperVariable = "AWS_LAMBDA_EXEC_WRAPPER"

// readAtStart matches the variables that an interpreter, its libraries or boto3 read only once, when they are loaded.
var readAtStart = regexp.MustCompile(`^(PYTHON|BOTO|NODE_|UV_|LD_|LC_|LANG$|MALLOC_|GLIBC_|OPENSSL_|SSL_|` +
	wrapperVariable + `$)`)

// isOrdinary reports whether an interpreter that started before the function was known can run it.
func (w *Worker) isOrdinary(f Function) bool {
	for name := range f.Env {
		if readAtStart.MatchString(name) && name != "NODE_ENV" {
			return false
		}
	}
	for _, dir := range []string{taskDir, layerDir} { // the dynamic linker remembers the directories that it missed
		if libraries, _ := fs.Glob(os.DirFS(w.path(dir)), "lib/*.so*"); len(libraries) > 0 {
			return false
		}
	}
	return true
}

// Environment returns the variables that do not depend on the function.
func (c Config) Environment(runtime string) []string { return environ(c.defaults(runtime)) }

func (c Config) defaults(runtime string) map[string]string {
	below := func(dirs ...string) string {
		for i, dir := range dirs {
			dirs[i] = filepath.Join(c.Root, dir)
		}
		return strings.Join(dirs, ":")
	}
	env := map[string]string{
		"LANG":                     "en_US.UTF-8",
		"TZ":                       ":UTC",
		"PATH":                     "/var/lang/bin:/usr/local/bin:/usr/bin/:/bin:/opt/bin",
		"LAMBDA_TASK_ROOT":         below(taskDir),
		"LAMBDA_RUNTIME_DIR":       below(runtimeDir),
		"AWS_XRAY_CONTEXT_MISSING": "LOG_ERROR",
		"AWS_XRAY_DAEMON_ADDRESS":  "127.0.0.1:2000",
		"LD_LIBRARY_PATH": below("usr/lib/x86_64-linux-gnu", "var/lang/lib/x86_64-linux-gnu", taskDir, "var/task/lib",
			"opt/lib"),
	}
	switch languageOf(runtime) {
	case python:
		env["PYTHONPATH"] = below(runtimeDir)
	case node:
		env["NODE_PATH"] = below("opt/nodejs/node"+versionOf(runtime)+"/node_modules", "opt/nodejs/node_modules",
			"var/runtime/node_modules", runtimeDir, taskDir)
	}
	maps.Copy(env, c.Env)
	return env
}

// variables returns the environment of a process, except the address of its Runtime API.
func (w *Worker) variables(f Function, p Process) map[string]string {
	env := w.config.defaults(f.Runtime)
	maps.Copy(env, f.Env)
	maps.Copy(env, map[string]string{
		"_HANDLER":                        f.Handler,
		"AWS_REGION":                      f.Region,
		"AWS_DEFAULT_REGION":              f.Region,
		"AWS_LAMBDA_FUNCTION_NAME":        f.Name,
		"AWS_LAMBDA_FUNCTION_VERSION":     f.Version,
		"AWS_LAMBDA_FUNCTION_MEMORY_SIZE": strconv.Itoa(f.MemoryMiB),
		"AWS_LAMBDA_INITIALIZATION_TYPE":  "on-demand",
		"AWS_LAMBDA_LOG_GROUP_NAME":       f.LogGroup,
		"AWS_LAMBDA_LOG_STREAM_NAME":      p.LogStream,
		"AWS_ACCESS_KEY_ID":               p.Credentials.AccessKeyID,
		"AWS_SECRET_ACCESS_KEY":           p.Credentials.SecretAccessKey,
		"AWS_SESSION_TOKEN":               p.Credentials.SessionToken,
	})
	if languageOf(f.Runtime) != provided {
		env["AWS_EXECUTION_ENV"] = "AWS_Lambda_" + f.Runtime
	}
	return env
}

func environ(env map[string]string) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		list = append(list, name+"="+env[name])
	}
	return list
}

// An entrypointError is a function's own fault: its program is missing or cannot be executed.
type entrypointError string

func (e entrypointError) Error() string { return string(e) }

// explainExec adds the cause of an error that the kernel gives for the program, but means for its interpreter.
func explainExec(e *fs.PathError) entrypointError {
	if _, err := os.Stat(e.Path); err == nil && errors.Is(e, fs.ErrNotExist) {
		return entrypointError(e.Path + " needs an interpreter or loader that does not exist. A script must not have " +
			"Windows line endings.")
	}
	return entrypointError(e.Error())
}

func (w *Worker) arguments(c *code) (args []string, err error) {
	switch languageOf(c.Runtime) {
	case python:
		args = []string{c.interpreter, w.path(runtimeDir, "eucad_runtime.py")}
	case node:
		heap := fmt.Sprint("--max-old-space-size=", c.MemoryMiB*9/10)
		args = []string{c.interpreter, heap, w.path(runtimeDir, "eucad-runtime.cjs")}
	default:
		for _, dir := range []string{taskDir, layerDir} {
			if _, err := os.Stat(w.path(dir, "bootstrap")); err == nil {
				return []string{w.path(dir, "bootstrap")}, nil
			}
		}
		return nil, entrypointError("Couldn't find valid bootstrap(s): [/var/task/bootstrap /opt/bootstrap]")
	}
	if wrapper := c.Env[wrapperVariable]; wrapper != "" {
		args = slices.Insert(args, 0, w.path(wrapper))
	}
	return args, nil
}
