// Package hostcmd connects the commands that work on a real host to roles/host, which compiles only for Linux.
package hostcmd
