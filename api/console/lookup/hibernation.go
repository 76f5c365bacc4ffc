package lookup

import (
	"strings"

	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Hibernated reports whether an instance's memory is saved, or being saved, at its owner's request.
func Hibernated(i *wire.Instance) bool {
	return query.Val(query.Val(i.StateReason).Code) == cloud.UserHibernated.Code
}

// mayBeHibernated reports whether a Spot interruption has stopped an instance that can hibernate. The state reason is
// the same whether it has saved its memory or not, but it mentions a failure.
func mayBeHibernated(i *wire.Instance) bool {
	reason := query.Val(query.Val(i.StateReason).Message)
	return *i.State.Name == string(cloud.Stopped) && query.Val(query.Val(i.HibernationOptions).Configured) &&
		strings.HasPrefix(reason, "Server.Spot") && !strings.Contains(reason, "hibernate")
}

// MemoryWarning says that a change, such as "Attaching a volume", discards the memory of a hibernated instance. It is
// nil for other instances.
func MemoryWarning(i *wire.Instance, change string) ui.Component {
	verb := " is hibernated"
	if mayBeHibernated(i) {
		verb = " may be hibernated"
	} else if !Hibernated(i) {
		return nil
	}
	return ui.Notice{Tone: ui.Warning, Title: tag.Label(*i.InstanceId, i.Tags) + verb,
		Text: change + " discards its saved memory, so that it boots at its next start. " +
			"To keep its programs running, start it first."}
}
