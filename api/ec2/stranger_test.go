package ec2_test

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/module/ec2"
)

var (
	// What is somebody's. Kernels, ramdisks and snapshots are seen by whoever sees
	// the image that they are of.
	ownedThing = regexp.MustCompile(`^(?:(?:iip-)?[a-z]+(?:-attach)?|PUB)-?#[0-9]+$`)
	imagePart  = regexp.MustCompile(`^(?:snap|aki|ari)-`)

	reads  = regexp.MustCompile(`\bAction=(?:Describe|Get)`)
	dryRun = regexp.MustCompile(`&DryRun=\w+`)
	// An address that is not free is told from one that is not the cloud's.
	allocates = regexp.MustCompile(`\bAction=AllocateAddress&`)
)

// intrude has carol, who has nothing, send a request of somebody else's before that
// one does. To her, what others have is what does not exist: she gets the answer to
// the same request with ids that nobody has, and what she may read names nothing of
// theirs. So a stranger tries each action wherever a script has it succeed.
func (c *site) intrude(form string) {
	c.t.Helper()
	form = c.randomText(form)
	if !reads.MatchString(form) {
		form = dryRun.ReplaceAllString(form, "") + "&DryRun=true"
	}
	theirs, same := []string{}, []string{}
	longest := func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }
	for _, random := range slices.SortedFunc(maps.Keys(c.stable), longest) { // one address may begin another
		name := c.stable[random]
		if ownedThing.MatchString(name) && !imagePart.MatchString(name) && !c.shared(name) {
			theirs = append(theirs, random)
			same = append(same, random, "THEIRS", nobodys(random), "THEIRS")
		}
	}
	rev := c.db().Rev()
	code, body := c.call("carol", form)
	if c.db().Rev() != rev {
		c.t.Errorf("a stranger changes something by %s:\n%s", form, body)
	}
	other := form
	for _, random := range theirs {
		other = strings.ReplaceAll(other, random, nobodys(random))
		if code == http.StatusOK && !strings.Contains(form, random) && strings.Contains(body, random) {
			c.t.Errorf("a stranger reads of %s by %s:\n%s", c.stable[random], form, body)
		}
	}
	switch {
	case other == form:
		return
	case allocates.MatchString(form):
		if strings.Contains(body, "DryRunOperation") {
			c.t.Errorf("a stranger takes an address that was somebody's by %s", form)
		}
		return
	}
	mask := func(s string) string {
		return strings.NewReplacer(same...).Replace(secretThing.ReplaceAllString(s, "<$1>…<"))
	}
	otherCode, otherBody := c.call("carol", other)
	if code != otherCode || mask(body) != mask(otherBody) {
		c.t.Errorf("a stranger learns what exists by %s:\n%d %s\nand by %s:\n%d %s",
			form, code, body, other, otherCode, otherBody)
	}
}

// nobodys returns an id, or a public address, like a given one, that does not exist.
func nobodys(random string) string {
	at := strings.LastIndexByte(random, '-') + 1
	if at == 0 {
		return "203.0.113." + random[strings.LastIndexByte(random, '.')+1:]
	}
	other := strings.NewReplacer("0", "f", "1", "e", "2", "d", "3", "c", "4", "b", "5", "a", "6", "9", "7", "8",
		"f", "0", "e", "1", "d", "2", "c", "3", "b", "4", "a", "5", "9", "6", "8", "7")
	return random[:at] + other.Replace(random[at:])
}

// shared reports whether an image is there for everybody.
func (c *site) shared(name string) bool {
	return strings.HasPrefix(name, "ami-") && c.db().Read(c.ctx(), func(rx store.Rx) error {
		_, err := ec2.Images.Get(c.ctx(), rx, c.account["carol"], c.random[name])
		return err
	}) == nil
}
