package ec2

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

const wrongInstanceState = "IncorrectInstanceState"

func volumeAttachment() *resource.Type {
	return &resource.Type{
		Create: operation{Coded: "Device InstanceId VolumeId", Do: attachVolume}, Recreate: true,
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			volume, instance, _ := strings.Cut(s.ID, "|")
			return attachmentOf(ctx, s, volume, instance)
		},
		Ready: resource.State("State", "attached", "attaching"),
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			volume, instance, _ := strings.Cut(s.ID, "|")
			return detachVolume(ctx, s, volume, instance)
		}},
		Refused: "EbsCardIndex=0", Check: require("Device"),
	}
}

// attachmentOf returns nil unless the volume is attached to the instance.
func attachmentOf(ctx context.Context, s *resource.Step, volume, instance string) (values, error) {
	item, err := describe(ctx, s, "Volume", volume)
	return find(item.Maps("Attachments"), "InstanceId", instance), resource.Ignore(err, "NotFound")
}

func attachVolume(ctx context.Context, s *resource.Step) error {
	instance := s.New.String("InstanceId")
	err := s.Do(ctx, "ec2:AttachVolume", pick(s.New, "Device InstanceId VolumeId"))
	if s.Rollback && cloud.FaultCode(err) == instanceBusy { // another attachment may have just started it
		item, _ := instanceOf(ctx, s, instance)
		if state := item.String("State.Name"); state == "pending" || state == "running" {
			return resource.Retry(err)
		}
	}
	if err != nil {
		return err
	}
	if s.ID = s.New.String("VolumeId") + "|" + instance; !s.Rollback {
		return nil
	}
	return startAgain(ctx, s, instance)
}

// startAgain starts an instance that the stack has stopped, once a rollback has returned its volume.
func startAgain(ctx context.Context, s *resource.Step, instance string) error {
	stopped, err := resource.Remember(s, "stopped", func() (bool, error) {
		item, err := instanceOf(ctx, s, instance)
		if cloud.IsDenial(cloud.FaultCode(err)) { // then it is not one of the stack's
			return false, nil
		}
		return item.String("StateReason.Message") == cloud.StoppedByStack.Message, err
	})
	if err != nil || !stopped {
		return err
	}
	s.Report("Starting %s again", instance)
	if err := s.Do(ctx, "ec2:StartInstances", values{"InstanceIds": instance}); err != nil {
		return err
	}
	item, err := instanceOf(ctx, s, instance)
	if err == nil && item.String("State.Name") == "stopped" {
		return instanceFailure(item)
	}
	return cmp.Or(err, instanceReady(item))
}

// detachVolume takes a volume from an instance while its guest is off, and has therefore unmounted it.
func detachVolume(ctx context.Context, s *resource.Step, volume, instance string) error {
	return s.Once("detach "+volume, func() error {
		attachment, err := attachmentOf(ctx, s, volume, instance)
		if attachment != nil && attachment.String("State") != "detaching" {
			attachment, err = beginDetach(cloud.WithoutHotUnplug(ctx), s, volume, instance)
		}
		if attachment != nil {
			return resource.Wait(instance + " has not released " + volume + ". If its guest does not respond, run " +
				"aws ec2 stop-instances --force --instance-ids " + instance)
		}
		return err
	})
}

// beginDetach returns the attachment unless that has ended at once. An instance that the stack will delete is stopped,
// so that it does not serve clients without its data meanwhile. Any other, and one that cannot be stopped, is rebooted.
func beginDetach(ctx context.Context, s *resource.Step, volume, instance string) (values, error) {
	verb := "Rebooting"
	if s.Doomed(instance) {
		switch err := s.Do(ctx, "ec2:StopInstances", values{"InstanceIds": instance}); {
		case err == nil:
			verb = "Stopping"
		case cloud.FaultCode(err) == "" || resource.IsThrottled(err):
			return nil, err
		}
	}
	err := s.Do(ctx, "ec2:DetachVolume", values{"VolumeId": volume, "InstanceId": instance})
	if cloud.FaultCode(err) == wrongInstanceState {
		return nil, resource.Retry(err)
	} else if err != nil {
		return nil, err
	}
	attachment, err := attachmentOf(ctx, s, volume, instance)
	if attachment != nil {
		s.Report("%s %s, so that its guest unmounts %s", verb, instance, volume)
	}
	return attachment, err
}

// instanceOf is getInstance for another resource's step.
func instanceOf(ctx context.Context, s *resource.Step, id string) (values, error) {
	other := *s
	other.ID = id
	return getInstance(ctx, &other)
}
