package model

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/sigv4"
	records "eucad/store/cloud"
)

// BenchmarkMoto compares eucad sim with moto's server. In each iteration, each is started with its defaults and gets
// the same signed requests.
func BenchmarkMoto(b *testing.B) {
	const moto = "../../build/moto/bin/moto_server"
	if _, err := os.Stat(moto); err != nil {
		b.Skip("build/moto lacks moto's server: scripts/bench installs it with micromamba")
	}
	c := newCloud(b)
	commands := [2][]string{{moto, "--host=127.0.0.1", "--port=%d"}, {c.binary, "sim", "--listen=127.0.0.1:%d"}}
	for _, command := range commands {
		c.measureEmulator(command) // fills the page cache, and Python's cache of bytecode
	}
	sums := [2]map[string]float64{{}, {}}
	for b.Loop() {
		for side, command := range commands {
			for unit, value := range c.measureEmulator(command) {
				sums[side][unit] += value
			}
		}
	}
	b.ReportMetric(0, "ns/op")
	for unit, sum := range sums[1] {
		b.ReportMetric(sum/float64(b.N), unit)
		b.ReportMetric(sums[0][unit]/float64(b.N), "moto-"+unit)
		b.ReportMetric(sum/sums[0][unit], unit+"-x-moto")
	}
}

// measureEmulator runs a server whose last argument takes a port, and returns its figures by unit.
func (c *cloud) measureEmulator(command []string) map[string]float64 {
	const clients, launches = 8, 400
	l, err := net.Listen("tcp", "127.0.0.1:0")
	c.must(err)
	l.Close()
	transport := &http.Transport{MaxIdleConnsPerHost: clients}
	e := emulator{"http://" + l.Addr().String() + "/", &http.Client{Transport: transport}}
	defer e.client.CloseIdleConnections()
	cmd := exec.Command(command[0], command[1], fmt.Sprintf(command[2], l.Addr().(*net.TCPAddr).Port))
	start := time.Now()
	c.must(cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Signal(syscall.SIGTERM)

	image, err := e.call("DescribeImages", "imageId")
	for errors.Is(err, syscall.ECONNREFUSED) && time.Since(start) < time.Minute {
		time.Sleep(2 * time.Millisecond)
		image, err = e.call("DescribeImages", "imageId")
	}
	c.must(err)
	ids := make([]string, launches)
	launch := func(n int) (err error) {
		ids[n], err = e.call("RunInstances&MinCount=1&MaxCount=1&InstanceType=t3.micro&ImageId="+image, "instanceId")
		return err
	}
	describe := func(n int) error {
		id, err := e.call("DescribeInstances&InstanceId.1="+ids[n], "instanceId")
		if err == nil && id != ids[n] {
			err = fmt.Errorf("asked for %s, got %s", ids[n], id)
		}
		return err
	}
	c.must(errors.Join(launch(0), describe(0)))
	figures := map[string]float64{"start-s": time.Since(start).Seconds(), "peak-MiB": c.memory(cmd, "VmHWM:")}

	rate := func(call func(int) error, rounds int) float64 {
		var g errgroup.Group
		g.SetLimit(clients)
		start := time.Now()
		for n := range rounds * launches {
			g.Go(func() error { return call(n % launches) })
		}
		c.must(g.Wait())
		return float64(rounds*launches) / time.Since(start).Seconds()
	}
	figures["launches/s"] = rate(launch, 1)
	figures["describes/s"] = rate(describe, 3)
	return figures
}

type emulator struct {
	url    string
	client *http.Client
}

// call returns the first element of that name in EC2's response.
func (e emulator) call(action, element string) (string, error) {
	form := "Version=2016-11-15&Action=" + action
	r, err := http.NewRequest("POST", e.url, strings.NewReader(form))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	sigv4.Sign(r, records.Credentials{KeyID: "test", Secret: "test"}, "us-east-1", "ec2",
		fmt.Sprintf("%x", sha256.Sum256([]byte(form))))
	res, err := e.client.Do(r)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	_, rest, found := strings.Cut(string(body), "<"+element+">")
	if err == nil && !found {
		err = fmt.Errorf("%s: %s: %.500s", action, res.Status, body)
	}
	value, _, _ := strings.Cut(rest, "<")
	return value, err
}
