package consoletest

import (
	"net/http"
	"strings"

	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

// Equip adds a node to the zone test-1a and a public image to the account of Root. It returns the image's ID.
func (s *Site) Equip() string {
	s.t.Helper()
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
		cloud.Capacity{CPUs: 64, MemoryMiB: 65536, DiskGiB: 1000}, config.Default().Overcommit)})
	s.Must(err)
	image, _, err := s.AddImage(s.t.Context(), s.Root.Account, "base", 1)
	s.Must(err)
	return image.ID
}

// RunningInstance launches an instance with the name Hostile in test-1a, and returns its ID when it runs.
func (s *Site) RunningInstance(image string) string {
	s.t.Helper()
	id := s.Root.Query("ec2:RunInstances", "ImageId", image, "InstanceType", "t2.nano", "MinCount", "1", "MaxCount", "1",
		"Placement.AvailabilityZone", "test-1a", "TagSpecification.1.ResourceType", "instance",
		"TagSpecification.1.Tag.1.Key", "Name", "TagSpecification.1.Tag.1.Value", Hostile).OK().Field("instanceId")
	s.AwaitAnswer("<name>running<", "ec2:DescribeInstances", "InstanceId.1", id)
	return id
}

// AwaitAnswer repeats a call of Root after each change of the store, until the answer has a text.
func (s *Site) AwaitAnswer(text, action string, parameters ...string) {
	s.t.Helper()
	for {
		changed := s.FrontEnd().DB().Changed()
		if strings.Contains(s.Root.Query(action, parameters...).OK().Body, text) {
			return
		}
		<-changed
	}
}

// Crawl checks that every page that links lead to from path, and that is below path, loads.
func (b *Browser) Crawl(path string) {
	b.site.t.Helper()
	seen := map[string]bool{path: true}
	for queue := []string{path}; len(queue) > 0; queue = queue[1:] {
		for _, link := range b.Get(queue[0]).Is(http.StatusOK).Links() {
			if strings.HasPrefix(link, path+"/") && !strings.Contains(link, "sort=") && !seen[link] {
				seen[link], queue = true, append(queue, link)
			}
		}
	}
}
