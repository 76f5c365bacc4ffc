package hostcmd

import (
	"eucad/net/balancer/worker"
	"eucad/net/keeper"
	"eucad/roles/command"
	"eucad/roles/host"
	supervisor "eucad/roles/supervisor/agent"
	"eucad/roles/testguest/agent"
)

// Add returns p with those commands.
func Add(p command.Program) command.Program {
	p.Doctor, p.Firewall, p.CheckUpgrade = host.Doctor, host.CheckFirewall, host.CheckUpgrade
	p.Check, p.CheckContent = host.Check, host.CheckContent
	p.Report = host.Report
	p.Backup, p.Restore = host.Backup, host.Restore
	p.MigrateDatabase, p.AcceptStorage = host.MigrateDatabase, host.AcceptStorage
	p.RepairStorage, p.RepairLabels = host.RepairStorage, host.RepairLabels
	p.ShutDown, p.Purge = host.ShutDownGuests, host.Purge
	return p
}

// RunWorker does not return if this process is a load balancer's worker, the keeper of sockets or a guest's init.
// They need none of the command line's tables.
func RunWorker() {
	worker.Main()
	keeper.Main(host.Claimed)
	agent.Main()
	supervisor.Main()
}
