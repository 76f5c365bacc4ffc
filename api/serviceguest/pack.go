package serviceguest

import (
	"context"
	"fmt"
	"runtime"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// NoPack is the code of the Fault for a pack that is not installed, whose files are images. Services translate it.
const NoPack = "InvalidAMIID.NotFound"

// CheckPack returns a Fault unless guests with a pack can start. Its name may be "".
func (k *Keeper) CheckPack(ctx context.Context, rx store.Rx, name string) error {
	if runtime.GOARCH != "amd64" && !k.Simulated {
		return cloud.Faultf(NoPack, "Service guests run the front end's own binary, so this cloud's front end must be an "+
			"x86_64 host.")
	}
	_, err := k.findPacks(ctx, rx, cloud.BasePack, name)
	return err
}

// findPacks returns a zero Pack for "", and in a simulation.
func (k *Keeper) findPacks(ctx context.Context, rx store.Rx, names ...string) ([]cloud.Pack, error) {
	packs := make([]cloud.Pack, len(names))
	var missing []string
	for n, name := range names {
		if name == "" || k.Simulated {
			continue
		}
		p, ok, err := ec2.FindPack(ctx, rx, name)
		if err != nil {
			return nil, err
		}
		if !ok {
			missing = append(missing, name)
		}
		packs[n] = p
	}
	if missing != nil {
		return nil, notInstalled(missing)
	}
	return packs, nil
}

func notInstalled(names []string) error {
	var text string
	for _, name := range names {
		text += fmt.Sprintf("The pack %[1]s is not installed in this cloud. Its operator can add it with: "+
			"eucad pack import %[1]s.pack. ", name)
	}
	return cloud.Faultf(NoPack, "%sIf a file did not come with eucad's packages, scripts/image/pack %s builds it on any "+
		"Debian. In a cloud from scripts/up, one command does it all: scripts/up --packs %s",
		text, names[len(names)-1], strings.Join(names, " "))
}

// setSoftware gives a guest the installed packs.
func (k *Keeper) setSoftware(ctx context.Context, rx store.Rx, i *cloud.Instance) error {
	packs, err := k.findPacks(ctx, rx, cloud.BasePack, cloud.SupervisorPack, i.Service.Pack)
	if err != nil {
		return err
	}
	i.KernelHash, i.RamdiskHash, i.Service.Disks = packs[0].Kernel.Hash, packs[0].Initrd.Hash, nil
	for n, serial := range []string{"base", "supervisor", "runtime"} {
		if hash := packs[n].Image.Hash; hash != "" {
			i.Service.Disks = append(i.Service.Disks, cloud.ServiceDisk{Serial: serial, Hash: hash})
		}
	}
	return nil
}

// InstallSupervisor makes this program the supervisor of new guests. All nodes thus attach the same bytes. Call it
// before Launch and Restart, outside their transaction.
func (k *Keeper) InstallSupervisor(ctx context.Context) (err error) {
	k.supervisor.Lock()
	defer k.supervisor.Unlock()
	if k.supervisor.installed || k.Simulated {
		return nil
	}
	defer func() {
		if ctx.Err() == nil {
			k.DB.Troubles().Note("the supervisor of service guests", err, "no function or new database starts meanwhile, "+
				"and databases restart with their old one: free space for images, or repair their backend")
		}
	}()
	image, err := k.Supervisor(ctx)
	if err != nil {
		return fmt.Errorf("store the supervisor of service guests: %w", err)
	}
	err = k.DB.Write(ctx, func(tx store.Tx) error {
		return ec2.PutPack(ctx, tx, cloud.Pack{Name: cloud.SupervisorPack, Built: tx.Now(), Image: image})
	})
	k.supervisor.installed = err == nil
	return err
}
