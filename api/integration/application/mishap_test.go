package application

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store/schema"
)

const mishapRetention = 6 * time.Minute // of messages and log events

// A mishapRun has a tenant who gives automation reasons to delete, but never deletes anything.
type mishapRun struct {
	*mishapSite
	random *rand.Rand
	on     map[string]bool // the mishaps that last
	queue  string
	serial int

	// What must not be lost. Messages and log events have the retention that is left of them, at least.
	volumes map[string]bool
	texts   map[string]time.Duration
	mishapFunction
	firstVolume string // of the database

	backup       string
	savedVolumes map[string]bool
	savedCode    string
}

// TestMishaps lets outages, clock jumps, restores, suspensions and full databases strike groups, alarms, stacks,
// queues, logs, functions and an RDS database in a random order. Data that no client asked to delete, and whose
// retention has not run out, must stay readable or restorable. EUCAD_SEED sets the first seed.
func TestMishaps(t *testing.T) {
	t.Parallel()
	first, _ := strconv.ParseUint(os.Getenv("EUCAD_SEED"), 10, 64)
	for n := range tier.Size[uint64](1, 8, 100) {
		seed := cmp.Or(first, 1) + n
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := &mishapRun{random: rand.New(rand.NewPCG(seed, 0)), on: map[string]bool{}, volumes: map[string]bool{},
				texts: map[string]time.Duration{}}
			simulateMishaps(t, func(s *mishapSite) {
				r.mishapSite = s
				r.run(tier.Size(1, 2, 4))
			}, lossy, r.runFunctions)
		})
	}
}

// A mishap happens at once, or is switched on and off.
type mishap struct {
	name   string
	strike func()
	set    func(on bool)
}

func (r *mishapRun) mishaps() []mishap {
	orders := func(begin, end string) func(bool) {
		return func(on bool) { r.operator("POST " + map[bool]string{true: begin, false: end}[on]) }
	}
	downtime := func(d time.Duration) func() {
		return func() { r.restartAhead(time.Duration(r.ahead.Load()) + d) }
	}
	return []mishap{
		{name: "outage a", set: func(on bool) { r.setPower("a", !on) }},
		{name: "outage b", set: func(on bool) { r.setPower("b", !on) }},
		{name: "suspension", set: orders(fmt.Sprint("/accounts/first/suspend?stop=", r.random.IntN(2) == 0),
			"/accounts/first/resume")},
		{name: "hold", set: orders("/automation/hold", "/automation/release")},
		{name: "full databases", set: func(on bool) {
			r.setFull(r.FrontEnd().Messages, on)
			r.setFull(r.FrontEnd().Telemetry, on)
		}},
		{name: "wrong clock", set: func(on bool) {
			r.ahead.Add(int64(map[bool]time.Duration{true: twoYears, false: -twoYears}[on]))
		}},
		{name: "hours of downtime", strike: downtime(5 * time.Hour)},
		{name: "days of downtime", strike: downtime(4 * day)},
		{name: "backup", strike: r.save},
		{name: "restore", strike: func() {
			r.restore(r.backup)
			r.code = r.savedCode
			r.volumes = maps.Clone(r.savedVolumes) // newer ones are orphans, which the operator can adopt
			if !r.on["suspension"] {
				r.operator("POST /accounts/first/resume") // in case the backup has one
			}
		}},
		{name: "deletions resume", strike: func() {
			r.operator("POST /deletions/resume")
			clear(r.texts) // the lost time now counts towards retention, but still not in the bin
		}},
	}
}

func (r *mishapRun) save() {
	r.backup, r.savedVolumes, r.savedCode = r.backUp(), maps.Clone(r.volumes), r.code
}

func (r *mishapRun) run(rounds int) {
	r.create(3, "")
	r.eventQueue()
	r.change(terminationHook)
	r.queue = r.addQueueWithRetention(mishapRetention)
	r.addLog()
	r.addFunction()
	r.addDatabase()
	r.check()
	r.scale(2)
	r.work()
	r.save()
	for range rounds {
		deck := r.mishaps()
		for _, m := range deck {
			if m.set != nil {
				deck = append(deck, m) // which switches it off
			}
		}
		for _, n := range r.random.Perm(len(deck)) {
			r.step(deck[n])
		}
	}
	r.checkRecovery()
}

func (r *mishapRun) step(m mishap) {
	began := time.Now()
	if m.set == nil {
		m.strike()
	} else {
		r.on[m.name] = !r.on[m.name]
		m.set(r.on[m.name])
	}
	r.t.Log(r.now(), m.name, r.on[m.name])
	rest := time.Duration(10+r.random.IntN(120)) * time.Second
	if wait(rest); r.on["suspension"] || r.on["hold"] {
		began = began.Add(rest)
	}
	if !r.on["suspension"] {
		r.work()
	}
	for text := range r.texts {
		r.texts[text] -= time.Since(began) + checkTime
	}
	if !r.on["suspension"] {
		r.check()
	}
}

// work writes data, and gives one kind of automation something to do. The cloud may refuse, which promises nothing.
func (r *mishapRun) work() {
	r.serial++
	name := fmt.Sprintf("n%03d", r.serial)
	if r.do("sqs:SendMessage MessageBody=message-"+name+r.queue).Code() == "" {
		r.texts["message-"+name] = mishapRetention
	}
	if r.writeLog("event-"+name, day-mishapRetention).Code() == "" {
		r.texts["event-"+name] = mishapRetention
	}
	r.useFunction(name)
	switch r.random.IntN(4) {
	case 0:
		r.scale(1 + r.random.IntN(4))
	case 1:
		r.change("PutScheduledUpdateGroupAction" + web + "DesiredCapacity=0 ScheduledActionName=later StartTime=" +
			r.in(90*day))
	case 2:
		r.startWaitingStack(name, 1)
	case 3:
		if launched := r.do("ec2:RunInstances MinCount=1 MaxCount=1" + version + "1"); launched.Code() == "" {
			putAlarm(r.Root, name, onInstance(launched.Field("instanceId"), "terminate")+onHeartbeat).OK()
		}
		wait(5 * time.Second)
	}
}

const checkTime = 5 * time.Second // that check takes at most

var volumeID = regexp.MustCompile(`vol-[0-9a-f]+`)

func (r *mishapRun) usableVolumes() string {
	return r.do("ec2:DescribeVolumes Filter.1.Name=status Filter.1.Value.1=available Filter.1.Value.2=in-use").OK().Body
}

// check is the invariant.
func (r *mishapRun) check() {
	found := r.usableVolumes() + r.do("ec2:ListVolumesInRecycleBin").OK().Body
	for _, id := range volumeID.FindAllString(found, -1) {
		r.volumes[id] = true
	}
	for id := range r.volumes {
		if !strings.Contains(found, id) {
			r.t.Fatalf("the volume %s is neither usable nor in the Recycle Bin", id)
		}
	}
	r.checkCode()
	r.checkDatabase(false)
	found = r.readLog().Body
	for batch := "<Body>"; strings.Contains(batch, "<Body>"); found += batch {
		batch = r.do("sqs:ReceiveMessage MaxNumberOfMessages=10 VisibilityTimeout=5 WaitTimeSeconds=1" + r.queue).OK().Body
	}
	for text, left := range r.texts {
		if left > 0 && !strings.Contains(found, text) {
			r.t.Fatalf("%s is lost, with %s of its retention left", text, left)
		}
	}
}

// checkRecovery requires that the group serves again, and that all volumes can be had back.
func (r *mishapRun) checkRecovery() {
	r.operator("POST /deletions/resume")
	wait(time.Minute)
	r.change("UpdateAutoScalingGroup" + web + "DesiredCapacity=2")
	for n := 0; len(r.instances()) != 2 && n < 20; n++ {
		wait(time.Minute)
	}
	r.expect(byState, "2 InService")
	binned := volumeID.FindAllString(r.do("ec2:ListVolumesInRecycleBin").OK().Body, -1)
	for _, id := range binned {
		r.do("ec2:RestoreVolumeFromRecycleBin VolumeId=" + id).OK()
	}
	usable := r.usableVolumes()
	for id := range r.volumes {
		if !strings.Contains(usable, id) {
			r.t.Errorf("the volume %s is lost", id)
		}
	}
	r.checkCalls()
	r.checkDatabase(true)
	r.t.Logf("%d volumes were watched, and %d restored from the bin", len(r.volumes), len(binned))
	if problems, err := schema.Check(r.t.Context(), r.StoreFile()); err != nil || len(problems) > 0 {
		r.t.Errorf("eucad check: %v, %v", problems, err)
	}
}
