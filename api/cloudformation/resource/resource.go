// Package resource creates, updates, deletes and reads one resource of a stack, as its Type describes.
//
// Most types are data: the calls to make, and how properties become their members. Whatever has the same name is
// copied, and converted by the API's model (wire.go). AWS's schemas say which properties exist and which changes
// replace a resource (validate.go).
//
// A handler never sleeps. It returns Wait, and is later run again from its start, as it is after a crash. Its
// finished calls then return their recorded outputs (step.go), so it must decide the same way each time.
package resource

import (
	"context"
	"slices"
	"strings"
)

// A Table holds types by name, such as "AWS::EC2::VPC".
type Table map[string]*Type

// A Type says how to manage one kind of resource. Lists of names are separated by spaces. Paths are dotted.
type Type struct {
	// Name is the property that names the resource. If a template omits it, it is generated, with at most MaxName
	// characters, and passed through AdaptName.
	Name      string
	MaxName   int
	AdaptName func(generated string, p Values) string

	// SharedName says that a replacement can have the name of the old resource, because it has another parent.
	SharedName bool

	// Create gets each property that has the name of one of its members. A Do sets Step.ID as soon as anything exists.
	Create Operation

	// ID is the physical ID, which Ref returns: paths in Create's output or "$Property", which are joined by "|".
	ID string

	// Overwrites says that Create would succeed if the resource existed. It is then looked for first, with Exists, or
	// else with Read, so that a stack never adopts and later deletes what it did not create.
	Overwrites bool
	Exists     func(context.Context, *Step) (bool, error)

	// Setters run in order when one of their properties has changed, and after Create for those that it did not take.
	// A rollback runs them on a half-updated resource, so they must tolerate changes that are already made.
	Setters []Operation

	// Update, if it has a Do, runs on every update, also if no property has changed.
	Update Operation

	// Follows has the type of the resource that each of some properties names. An update of that one in the same stack
	// also updates this one, with Step.Follows set.
	Follows map[string]string

	// Recreate makes every update a deletion and then a creation, for resources of which two cannot exist at once.
	// The properties in InPlace are left to Setters.
	Recreate bool

	// Replace lists further properties whose change replaces the resource, and InPlace the reverse. ReplaceIf decides
	// on those that the schema calls conditional; without it they are updated in place.
	Replace, InPlace string
	ReplaceIf        func(property string, old, next Values) bool

	// Origin lists properties that a template may drop in place, but not add. A rollback adds them without a call.
	Origin string

	// Delete may fail with "not found", which is success, or with a dependency error, which is retried.
	// With AwaitDeletion, the resource is then read until it is gone.
	Delete        Operation
	AwaitDeletion bool

	// Snapshot, if set, permits the deletion policy of that name. It runs before Delete.
	// SnapshotByDefault reports whether that is the policy of a resource whose template names none.
	Snapshot          func(context.Context, *Step) error
	SnapshotByDefault func(p Values) bool

	// Read describes the resource, at the path Item of its output. Get replaces both, and returns nil if the resource
	// is missing. Created is the path of the same description in Create's output, which saves a read.
	Read          Operation
	Item, Created string
	Get           func(context.Context, *Step) (Values, error)

	// Ready returns Wait until a created or updated resource is usable. Gone reports that a described one is deleted.
	Ready func(item Values) error
	Gone  func(item Values) bool

	// Attributes has the source of each: "ID", "$Property", a path in the description, or "" if code sets it in
	// Step.Attributes. Derive is the usual place for that. Secret lists those that must not be shown.
	Attributes map[string]string
	Derive     func(ctx context.Context, s *Step, item Values) error
	Secret     string

	// Password is a property that must not be shown, even if the template does not hide it.
	Password string

	// Affects lists the properties with the IDs of resources whose attributes this one changes. They are read again.
	Affects string

	// Drift detection compares each declared property with the description's member of the same name, if it has one.
	// Actual adds and corrects members. It sets nil for a property that was removed, and deletes one that it cannot know.
	Actual func(ctx context.Context, s *Step, item Values) error

	Tags *Tagging

	// Signals permits a creation policy.
	Signals bool

	// Refused lists the paths of unserved properties and attributes. A template may set such a property to false or to
	// nothing or, after "Path=value", to that value only. NoEffect lists those that have none on AWS either.
	Refused, NoEffect string

	// Check finds unserved values before anything is created. Some values may still be template.Unknown.
	Check func(p Values) []Problem
}

// An Operation is one call, or code that makes calls.
type Operation struct {
	Action string // "ec2:CreateVpc"; the prefix is an ID in package catalog
	ID     string // the member that takes the physical ID

	// Properties are copied into the input. "*" stands for all that have the name of a member, as for Create.
	// Keys are copied too, but do not trigger a setter.
	Properties, Keys string

	// Members has the path of the member for a property that is named differently. For a nested property, such as
	// "Disks.Ebs.Size", it has only the new last name. "" leaves a nested property to Prepare.
	Members map[string]string

	// Defaults are sent for properties that the template lacks, so that removing one resets it.
	Defaults Values

	// Coded are the paths of the properties that Prepare or Do handle. Nested ones must be listed, unless Like names
	// the member that the property is copied to: "ec2:RunInstances.Placement".
	Coded string
	Like  map[string]string

	Prepare func(ctx context.Context, s *Step, in Values) error // completes the input
	Do      func(context.Context, *Step) error                  // replaces the call
}

// State returns a Ready that waits while the member at path has one of the pending values, and fails unless it then
// has one of the ready ones.
func State(path, ready, pending string) func(Values) error {
	return func(item Values) error {
		switch state := item.String(path); {
		case listed(ready, state):
			return nil
		case listed(pending, state):
			return Wait("its state is " + state)
		default:
			return Failf("The resource did not stabilize: its state is %s.", state)
		}
	}
}

func listed(list, name string) bool {
	for item := range strings.FieldsSeq(list) {
		if item == name {
			return true
		}
	}
	return false
}

// tops returns the top-level properties of lists of paths.
func tops(lists ...string) (names []string) {
	for _, list := range lists {
		for path := range strings.FieldsSeq(list) {
			if name, _, _ := strings.Cut(path, "."); !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
