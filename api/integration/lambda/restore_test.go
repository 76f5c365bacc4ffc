package lambda

import (
	"context"
	"strings"
	"testing"
	"time"

	"eucad/api/lambda/wire"
	"eucad/roles/host"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/backuptest"
	"eucad/store/storetest"
)

func (s *site) backUp() string {
	path, err := backup.Make(s.t.Context(), s.config.Dir, nil, time.Now())
	s.Must(err)
	time.Sleep(time.Second)
	return path
}

// whileStopped restarts the front end.
func (s *site) whileStopped(do func()) {
	s.Must(s.Stop())
	do()
	s.Must(s.Start(s.t.Context()))
	s.Handler = s.FrontEnd().Endpoint()
}

// rewind returns what the operator is told.
func (s *site) rewind(path string) string {
	notes, err := host.Restore(s.t.Context(), s.config, path, backup.RestoreOptions{Rewind: true})
	s.Must(err)
	return strings.Join(notes, "\n")
}

func TestRewindRevivesNoAccess(t *testing.T) {
	tier.Require(t, tier.Recovery)
	storetest.SQLiteOnly(t, "it restores the store's file")
	inWeb(t, "NONE", func(w *web) {
		f := w.record("f", nil)
		topic := w.Other.Query("sns:CreateTopic", "Name", "news").OK().Field("TopicArn")
		w.Other.Query("sns:AddPermission", "TopicArn", topic, "Label", "first", "AWSAccountId.member.1", w.Root.Account,
			"ActionName.member.1", "Subscribe").OK()
		w.subscribe(topic, "lambda", f.arn).OK()
		f.permit("sns", topic)
		w.send(&wire.AddPermissionInput{FunctionName: &f.arn, StatementId: new("other"), Principal: &w.Other.Account,
			Action: new("lambda:InvokeFunction")}).OK()
		w.permit("*", "NONE")
		w.permit("*", "")
		wantAccess := func(when string, want bool) {
			w.Other.Query("sns:Publish", "TopicArn", topic, "Message", "published "+when).OK()
			for _, kind := range []string{"RequestResponse", "Event"} {
				r := send(w.Other, &wire.InvokeInput{FunctionName: &f.arn, InvocationType: &kind,
					Payload: []byte(`"` + kind + " " + when + `"`)})
				if accepted := r.Code() == ""; accepted != want {
					w.t.Errorf("%s, another account's %s call gets %d %s", when, kind, r.Status, r.Body)
				}
			}
			wantMatch(w.t, w.get(), map[bool]string{true: `(?s)^200 .*hello$`, false: forbidden}[want])
			calls := strings.Join(f.take(time.Minute), "\n")
			if want {
				wantMatch(w.t, calls, "published "+when, "RequestResponse "+when, "Event "+when)
			} else if calls != "" {
				w.t.Errorf("%s, the function has got %s", when, calls)
			}
		}
		wantAccess("at first", true)

		saved := w.backUp()
		w.send(&wire.DeleteFunctionUrlConfigInput{FunctionName: new("web")}).OK()
		for _, id := range []string{"sns", "other"} {
			w.send(&wire.RemovePermissionInput{FunctionName: &f.arn, StatementId: &id}).OK()
		}
		w.whileStopped(func() { wantMatch(w.t, w.rewind(saved), `are held: first\.`) })
		wantAccess("during the hold", false)
		w.wantGuests(0)

		w.whileStopped(func() { w.Must(backuptest.ConfirmRewind(w.t.Context(), w.StoreFile())) })
		wantAccess("after the confirmation", true)
	})
}

func TestRewindToBeforeTheFirstGuest(t *testing.T) {
	tier.Require(t, tier.Recovery)
	storetest.SQLiteOnly(t, "it restores the store's file")
	inSite(t, func(s *site) {
		s.run("f", whereItRuns)
		time.Sleep(time.Second) // its spare guest finds no node
		s.addNode("n1", 4)
		saved := s.backUp()
		s.invoke("f", "").OK("i-")
		s.wantGuests(2)
		companion := s.serviceGuests()[0].AccountID
		wantMachines := func(want int) {
			s.t.Helper()
			if got, err := s.Host("n1").Driver.List(s.t.Context()); len(got) != want || err != nil {
				s.t.Fatalf("the node has %d machines (%v), want %d", len(got), err, want)
			}
		}

		s.whileStopped(func() {
			wantMatch(s.t, s.rewind(saved), "!"+companion, "!accounts are newer|are held")
			wantMachines(2)
		})
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			if all, err := rx.Companions(ctx); len(all) > 0 || err != nil {
				s.t.Errorf("the backup has the companions %v (%v), so it shows nothing", all, err)
			}
			w, err := rx.Rewind(ctx)
			if w != nil {
				s.t.Errorf("a rewind awaits its confirmation: %+v", w)
			}
			return err
		}))
		for range 10 {
			if orphans, err := s.Host("n1").Agent().Orphans(s.t.Context()); len(orphans) > 0 || err != nil {
				s.t.Fatalf("orphans = %v, %v", orphans, err)
			}
			time.Sleep(time.Second)
		}
		wantMachines(0)
		s.invoke("f", "").OK("i-")
	})
}
