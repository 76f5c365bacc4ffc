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
	b.Get("/instances/" + id).Has("Its programs continue").Click("Attach volume").Has("discards its saved memory")
	b.Get("/instances").Has("stopped, hibernated")
	b.Get("/instances/" + id).Click("Change type").Has("start it and then stop it")
	b.Get("/instances/" + plain).Click("Attach volume").Lacks("saved memory")
	for _, form := range []string{"Detach", "Grow"} {
		b.Get("/volumes/"+root).Click(form).Has("sleeper", "discards its saved memory")
	}
	s.Root.Query("ec2:DetachVolume", "VolumeId", root).OK()
	b.Get("/instances/" + id).Has("memory was discarded").Lacks("Its programs continue")
	b.Get("/instances").Lacks("hibernated")
	b.Get("/instances/"+id).Click("Edit user data").Fill("User data", "changed").Press("Save").Has("Text Copy changed").
		Click("Edit user data").Fill("User data", "").Press("Save").Has("no user data")
}

func TestTerminateWarnsOfSpotReplacement(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	id := s.run(s.Root, 1, "spot", "HibernationOptions.Configured", "true", "InstanceMarketOptions.MarketType", "spot")
	request := s.await(id, "running").Field("spotInstanceRequestId")
	s.Login(s.Root).Get("/instances/" + id).Click("Terminate").Has("launches a replacement").
		Click(request).Has("ersistent")
}
