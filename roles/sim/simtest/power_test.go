package simtest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	mrand "math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"eucad/hyper/disk"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// rolePower is the variable by which this test has its own program play a part.
const rolePower = "EUCAD_POWER"

// TestPowerCuts has a cloud live on a disk whose power fails: whatever it had
// answered, or shown to its operator, is there when it starts again, and it starts.
func TestPowerCuts(t *testing.T) {
	if racing {
		t.Skip("it is played without the race detector, which is slow: see scripts/test")
	}
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		t.Skip("a disk of its own needs root, and /dev/fuse")
	}
	disks, cuts := tier.Size(2, 4, 25), tier.Size(6, 40, 40)
	fromEnv, _ := strconv.ParseUint(os.Getenv("EUCAD_SEED"), 10, 64)
	chosen := cmp.Or(*seed, fromEnv, 1) // not stored in the flag, which TestSeeds reads too
	t.Logf("to replay: -run TestPowerCuts -seed %d", chosen)
	luck := mrand.New(mrand.NewPCG(chosen, 0))
	for range disks {
		d, promised := newPowerDisk(t), map[string]bool{}
		for cut := 0; cut < cuts; {
			writes := 1 + luck.IntN(16<<min(luck.IntN(8), luck.IntN(8))) // mostly few
			if !d.start(writes, luck.Uint64()) {                         // the kernel had that cut, and not the cloud
				continue
			}
			cut++
			life(t, d, promised)
			if t.Failed() {
				t.Fatalf("after cut %d; the next one came after %d writes", cut, writes)
			}
		}
		t.Logf("%d things were there after each of %d cuts", len(promised), cuts)
	}
}

// life has the cloud live until the power fails. What it has by then is promised.
func life(t *testing.T, d *powerDisk, promised map[string]bool) {
	t.Helper()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), rolePower+"=cloud", "EUCAD_DIR="+filepath.Join(d.dir, "eucad"))
	var complaint bytes.Buffer
	c.Stderr = &complaint
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	said := make(chan []string, 1)
	go func() {
		var all []string
		for lines := bufio.NewScanner(out); lines.Scan(); {
			all = append(all, lines.Text())
		}
		said <- all
	}()
	var lines []string
	select {
	case word := <-d.says:
		if word != "off" {
			t.Fatalf("the disk says %q", word)
		}
		c.Process.Kill()
		lines = <-said
	case lines = <-said: // it ended by itself
		if !d.failed() {
			t.Errorf("the cloud ends with the power on: %s\n%s", lines[max(len(lines)-1, 0):], complaint.Bytes())
		}
	}
	_ = c.Wait() // it was killed, or it has said why

	has := map[string]bool{}
	for _, line := range lines {
		switch word, thing, _ := strings.Cut(line, " "); word {
		case "has":
			has[thing] = true
		case "ready":
			for thing := range promised {
				if !has[thing] {
					t.Errorf("%s is lost", thing)
				}
			}
		case "made":
			promised[thing] = true
		case "broken":
			t.Errorf("%s is not whole", thing)
		}
	}
}

// liveOn is a cloud that says what it finds in dir, and then what it makes there,
// until it is killed.
func liveOn(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	images, err := disk.OpenStore(disk.StoreOptions{Dir: filepath.Join(dir, "images")})
	if err != nil {
		return err
	}
	ctx := context.Background()
	c := sim.New(options(dir, netip.Prefix{}))
	if err := c.Start(ctx); err != nil {
		return err
	}
	if err := sayAll(ctx, c, images); err != nil {
		return err
	}
	fmt.Println("ready")

	account, err := c.AddAccount(ctx, "a"+cloud.NewID("x"))
	if err != nil {
		return err
	}
	fmt.Println("made account", account)
	image, _, err := c.AddImage(ctx, account, "tiny", 1)
	if err != nil {
		return err
	}
	node := sim.Node("n"+account, zones[0], cloud.Capacity{CPUs: 4096, MemoryMiB: 16 << 20, DiskGiB: 1 << 20},
		cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
	if _, err := c.AddHosts(ctx, sim.HostOptions{Node: node}); err != nil {
		return err
	}
	f := &frontEnd{cloud: c, handler: c.API()}
	for n := 0; ; n++ {
		code, body := f.call(account, "RunInstances", "ImageId", image.ID, "InstanceType", "t2.nano",
			"MinCount", "1", "MaxCount", "3")
		if code != 200 {
			return errors.New(body)
		}
		for _, id := range all(instanceID, body) {
			fmt.Println("made instance", id)
		}
		if n%4 == 0 {
			kernel := io.LimitReader(rand.Reader, 20_000)
			content, err := images.Import(ctx, kernel, -1, "kernel", nil)
			if err != nil {
				return err
			}
			fmt.Println("made image", content.Hash)
		}
	}
}

// sayAll says what is there. Images have to be whole.
func sayAll(ctx context.Context, c *sim.Cloud, images *disk.Store) error {
	err := c.Read(ctx, func(ctx context.Context, rx store.Rx) error {
		accounts, err := store.Accounts.All(ctx, rx)
		for _, a := range accounts {
			fmt.Println("has account", a.ID)
		}
		instances, err2 := ec2.Instances.All(ctx, rx)
		for _, i := range instances {
			fmt.Println("has instance", i.ID)
		}
		return errors.Join(err, err2)
	})
	if err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(filepath.Dir(c.StoreFile()), "images", "*.bin"))
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		hash := strings.TrimSuffix(filepath.Base(file), ".bin")
		if sum := sha256.Sum256(b); hex.EncodeToString(sum[:]) != hash {
			fmt.Println("broken image", hash)
		}
		fmt.Println("has image", hash)
	}
	return err
}

// playPower plays a part of TestPowerCuts, in a process of its own.
func playPower(part string) error {
	dir := os.Getenv("EUCAD_DIR")
	if part == "disk" {
		return serveDisk(dir, os.Stdin, os.Stdout)
	}
	slog.SetDefault(slog.New(slog.DiscardHandler))
	return liveOn(dir)
}
