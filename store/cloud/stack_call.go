package cloud

import "context"

type stackCallKey struct{}

// WithoutHotUnplug marks the calls by which a stack takes a volume from an instance. Linux gives up a disk even if it
// is mounted, and no person is there to unmount it. So under this context:
//
//   - DetachVolume reboots a running instance, and takes the volume while the guest is off.
//   - StopInstances has the reason StoppedByStack, and refuses an instance that a start could not restore.
func WithoutHotUnplug(ctx context.Context) context.Context {
	return context.WithValue(ctx, stackCallKey{}, true)
}

// HotUnplugs reports whether ctx is not from WithoutHotUnplug.
func HotUnplugs(ctx context.Context) bool { return ctx.Value(stackCallKey{}) == nil }

// StoppedByStack is the reason of an instance that its stack is about to delete. It keeps its public addresses, so that
// a rollback restores it as it was.
var StoppedByStack = StateReason{
	Code: UserInitiated.Code, Message: UserInitiated.Code + ": Its stack has stopped it to detach its volumes",
}
