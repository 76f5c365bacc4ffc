package integration

import "testing"

func TestHibernate(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	plain, id := s.run(s.Root, 1, "plain"), s.run(s.Root, 1, "sleeper", "HibernationOptions.Configured", "true")
	s.await(plain, "running")
	s.await(id, "running")
	b.Get("/instances/" + plain).Lacks("Hibernate")
	b.Get("/instances/" + id).Click("Launch more like this").Has("--hibernation-options")
	b.Get("/instances/" + id).Click("Hibernate").Press("Hibernate").Has("Hibernating " + id)
	root := s.await(id, "stopped").OK("Client.UserInitiatedHibernate").Field("volumeId")
	b.Get("/instances/" + id).Has("Its programs continue")
	s.Root.Query("ec2:DetachVolume", "VolumeId", root).OK()
	b.Get("/instances/" + id).Has("memory was discarded").Lacks("Its programs continue")
}

func TestTerminateWarnsOfSpotReplacement(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	id := s.run(s.Root, 1, "spot", "HibernationOptions.Configured", "true", "InstanceMarketOptions.MarketType", "spot")
	request := s.await(id, "running").Field("spotInstanceRequestId")
	s.Login(s.Root).Get("/instances/" + id).Click("Terminate").Has("launches a replacement").
		Click(request).Has("ersistent")
}
