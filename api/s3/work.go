package s3

import (
	"context"

	"eucad/api/service"
	"eucad/store"
)

// listWork is a service.WorkLister.
func (s *Server) listWork(_ context.Context, _ store.Rx, account string) (all []service.Work, _ error) {
	for _, b := range s.Store.Buckets(account) {
		if b.Settings[notificationSetting] != "" {
			all = append(all, service.Work{Kind: "bucket notification", Name: b.Name, Targets: notificationsOf(b).targets()})
		}
		if b.Settings[lifecycleSetting] != "" {
			all = append(all, service.Work{Kind: "bucket lifecycle", Name: b.Name})
		}
		if b.Settings["logging"] != "" {
			all = append(all, service.Work{Kind: "bucket access log", Name: b.Name})
		}
	}
	return all, nil
}

func (n *notifications) targets() []string {
	return service.Convert(n.destinations(), (*destination).arn)
}
