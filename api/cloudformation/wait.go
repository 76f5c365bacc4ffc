package cloudformation

import (
	"context"
	"net/url"
	"time"

	"eucad/api/cloudformation/resource"
)

// waitHandle is a URL that collects signals for wait conditions.
func waitHandle() *resource.Type {
	return &resource.Type{Attributes: map[string]string{"Id": "ID"},
		Create: resource.Operation{Do: func(_ context.Context, s *resource.Step) error {
			h := s.Host.(*host)
			s.ID = h.responseURL(h.Site.Endpoint, h.row.ID, "")
			return nil
		}}}
}

// waitCondition waits for the signals of a handle or, by its creation policy, for those of SignalResource.
func waitCondition() *resource.Type {
	const properties = "Count Handle Timeout"
	return &resource.Type{Signals: true, Attributes: map[string]string{"Id": "ID", "Data": ""},
		Create: resource.Operation{Coded: properties, Do: awaitHandle},
		Update: resource.Operation{Coded: properties, Do: func(context.Context, *resource.Step) error {
			return resource.Failf("Update to resource type %s is not supported. Give it a new logical ID.", conditionType)
		}},
		Check: func(p resource.Values) (problems []resource.Problem) {
			timeout := time.Duration(p.Int("Timeout", 0)) * time.Second
			if p.Has("Handle") && !resource.HasUnknown(p["Timeout"]) && (timeout <= 0 || timeout > resource.MaxSignalTimeout) {
				problems = append(problems, resource.Problem{Path: "Timeout", Message: "must be from 1 to 43200 seconds"})
			}
			return problems
		}}
}

func awaitHandle(ctx context.Context, s *resource.Step) error {
	h := s.Host.(*host)
	s.ID, s.Attributes["Data"] = s.StackID+"/"+s.LogicalID, "{}"
	if !s.New.Has("Handle") {
		if !s.CreationPolicy.Has("ResourceSignal") {
			return resource.Failf("A wait condition needs a Handle or a CreationPolicy.")
		}
		return nil
	}
	var handle string
	if u, err := url.Parse(s.New.String("Handle")); err == nil {
		handle, _ = h.readToken(u.Query().Get("token"))
	}
	signals, err := h.signalsToHandle(ctx, handle)
	if err != nil {
		return err
	}
	data := map[string]string{}
	for _, signal := range signals {
		if data[signal.UniqueID] = signal.Data; !signal.Success {
			return resource.Failf("WaitCondition received failed message: '%s' for uniqueId: %s", signal.Reason,
				signal.UniqueID)
		}
	}
	count, deadline := s.New.Int("Count", 1), s.Started.Add(time.Duration(s.New.Int("Timeout", 0))*time.Second)
	switch {
	case len(signals) >= count:
		s.Attributes["Data"] = resource.JSON(data)
		return nil
	case !s.Now.Before(deadline):
		return resource.Failf("WaitCondition timed out. Received %d conditions when expecting %d", len(signals), count)
	}
	return resource.WaitUntil(deadline, "it lacks signals")
}

// cdkMetadata is a note that the CDK adds to its stacks.
func cdkMetadata() *resource.Type {
	return &resource.Type{Create: resource.Operation{Do: func(_ context.Context, s *resource.Step) error {
		s.ID = stableUUID(s.Token)
		return nil
	}}}
}
