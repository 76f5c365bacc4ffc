package browser

import "testing"

func TestTwoBrowsersEditOneQueue(t *testing.T) {
	t.Parallel()
	const timeout, delay = "Visibility timeout in seconds", "Delay in seconds"
	one := newSite(t)
	other := &site{Site: one.Site, Browser: Start(t), t: t}
	one.Root.Query("sqs:CreateQueue", "QueueName", "jobs").OK()
	edit := func(s *site, label, value string) {
		s.Open("/queues/edit?name=jobs")
		s.Fill(label, value)
	}
	stored := func(want ...string) {
		t.Helper()
		one.Root.JSON("sqs:GetQueueAttributes", `{"QueueUrl": "jobs", "AttributeNames": ["All"]}`).OK(want...)
	}
	one.login(one.Root.Account)
	other.login(one.Root.Account)

	edit(one, timeout, "77")
	edit(other, delay, "5")
	other.Follow("Save")
	one.Follow("Save")
	stored(`"VisibilityTimeout":"77"`, `"DelaySeconds":"5"`)

	edit(one, delay, "6")
	edit(other, delay, "7")
	other.Follow("Save")
	one.Follow("Save")
	one.Has("Nothing was saved", delay+" is now: 7")
	one.Expect("status 422")
	one.Inspect("conflict")
	stored(`"DelaySeconds":"7"`)
	one.Follow("Save")
	stored(`"VisibilityTimeout":"77"`, `"DelaySeconds":"6"`)
}
