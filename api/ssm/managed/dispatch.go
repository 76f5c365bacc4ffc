package managed

import (
	"cmp"
	"context"
	"slices"
	"time"
	"uuid"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/broker"
	"eucad/api/ssm/channel"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/deletion"
	"eucad/store/module/ssm"
)

// A command runs at most once on an instance. A starting agent drops jobs silently, so an unacknowledged one is sent
// again, but only while the agent is sure to recognize it: it remembers jobs for 30 minutes, in files that a crash or
// a new root volume can lose. A restore ends all unfinished commands.
const (
	resendWindow = 10 * time.Minute
	firstResend  = 3 * time.Second

	// replyGrace covers a result that was lost in a takeover: the agent repeats it only every five minutes.
	replyGrace = 6 * time.Minute

	dispatchBatch = 50 // invocations in one transaction, so that launches get their turn at the store
)

func (s *Server) commandController() service.Controller {
	return service.Controller{Name: "commands", On: []store.Kind{ssm.Invocations.Kind}, Due: ssm.CommandsDue,
		Step: s.dispatch, Suspended: service.Continue, InDoubt: service.Continue}
}

// dispatch takes a step of a command's invocations that are due.
func (s *Server) dispatch(ctx context.Context, command store.Due) error {
	var due []ssm.Invocation
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		due, err = ssm.DueInvocations(ctx, rx, command.ID)
		return err
	})
	for batch := range slices.Chunk(due, dispatchBatch) {
		err = cmp.Or(err, s.dispatchCommand(query.WithAccount(ctx, "ssm", command.Account), batch))
	}
	return err
}

// A dispatcher takes steps of one command's invocations, in one transaction.
type dispatcher struct {
	*Server
	tx  store.Tx
	run *ssm.Run

	stop       string // why the command must not continue
	superseded bool   // its association was changed or deleted
	job        string
	deliveries []delivery
}

type delivery struct {
	to    *broker.Control
	job   channel.Envelope
	first bool
}

func (s *Server) dispatchCommand(ctx context.Context, due []ssm.Invocation) error {
	var d dispatcher
	err := s.changeRun(ctx, func(tx store.Tx) (*ssm.Run, error) {
		d = dispatcher{Server: s, tx: tx}
		for _, old := range due {
			v, _, err := ssm.FindInvocation(ctx, tx, old.Command, old.Instance)
			if err == nil && !v.Due.IsZero() {
				err = d.step(ctx, &v)
			}
			if err != nil {
				return nil, err
			}
		}
		return d.run, nil
	})
	if err != nil {
		return err
	}
	for _, delivery := range d.deliveries {
		if delivery.to.Send(channel.Frame(channel.TypeJob, delivery.job)); delivery.first {
			s.count(usage.SSMCommands, d.run.AccountID)
		}
	}
	return nil
}

// load reads what all steps share, once.
func (d *dispatcher) load(ctx context.Context, command string) (err error) {
	if d.run != nil {
		return nil
	}
	if d.run, err = ssm.OpenRun(ctx, d.tx, command); err != nil {
		return err
	}
	if d.stop, err = refusal(checkOrder(ctx, d.tx.Rx, d.run.AccountID, &d.run.Order)); err != nil {
		return err
	}
	a, _, err := ssm.FindAssociation(ctx, d.tx, d.run.AccountID, d.run.Association)
	input, inputErr := d.run.Input(ctx, d.tx.Rx)
	d.superseded, d.job = a.Version != d.run.AssociationVersion, input.Job
	return cmp.Or(err, inputErr)
}

func (d *dispatcher) step(ctx context.Context, v *ssm.Invocation) error {
	i, exists, err := findInstance(ctx, d.tx.Rx, v.AccountID, v.Instance)
	if err = cmp.Or(err, d.load(ctx, v.Command)); err != nil {
		return err
	}
	now, sent := d.tx.Now(), !v.Sent.IsZero()
	switch {
	case !exists:
		return d.run.End(ctx, v, ssm.Undeliverable, "The instance was terminated.")
	case d.stop != "" && v.State != ssm.Cancelling:
		return d.run.Cancel(ctx, v, d.stop)
	case d.superseded && !sent:
		return d.run.Cancel(ctx, v, "The association was changed or deleted.")
	case !sent && !now.Before(v.DeliverBy):
		return d.run.End(ctx, v, ssm.DeliveryTimedOut, "The agent was not connected in time. The command did not run.")
	case sent:
		if ended, err := d.timeOut(ctx, v, &i); ended || err != nil {
			return err
		}
	}
	if v.Due = now.Add(ssm.MaxWait); !sent && v.DeliverBy.Before(v.Due) {
		v.Due = v.DeliverBy
	}
	if err := d.deliver(ctx, v, &i); err != nil {
		return err
	}
	return d.run.Set(ctx, v, v.State)
}

// timeOut ends an invocation whose agent stays silent. The cloud's own outages do not count.
func (d *dispatcher) timeOut(ctx context.Context, v *ssm.Invocation, i *cloud.Instance) (ended bool, _ error) {
	clock, err := deletion.ClockOf(ctx, d.tx.Rx, deletion.Scope{Zone: i.Zone})
	switch waited, _ := clock.Waited(v.Sent); {
	case err != nil || waited < d.run.DeliveryTimeout:
		return false, err
	case v.State == ssm.Pending:
		return true, d.run.End(ctx, v, ssm.DeliveryTimedOut, "The agent did not confirm the command. It may have run.")
	case waited < d.run.DeliveryTimeout+d.run.ExecutionTimeout+replyGrace:
		return false, nil
	}
	return true, d.run.End(ctx, v, ssm.ExecutionTimedOut, "The agent did not report a result.")
}

// deliver notes what to send to the agent after the commit, if anything.
func (d *dispatcher) deliver(ctx context.Context, v *ssm.Invocation, i *cloud.Instance) error {
	now, first := d.tx.Now(), v.Sent.IsZero()
	age := now.Sub(v.Sent)
	mayResend := v.State == ssm.Pending && age >= 0 && age < resendWindow && v.Boot == i.Boot && now.Before(v.DeliverBy)
	if !first && !mayResend && v.State != ssm.Cancelling {
		return nil
	}
	control, err := d.reach(ctx, d.tx.Rx, i)
	if v.State == ssm.Cancelling { // a revocation must stop the command, although it also revokes the agent
		control = d.linkOf(i.ID).Control
	}
	if err != nil || !control.IsOpen() {
		return err
	}
	if first {
		v.Sent, v.Boot, age = now, i.Boot, 0
	}
	job := channel.Envelope{SchemaVersion: 1, JobID: channel.JobID(v.Command, i.ID), Topic: channel.TopicSend,
		Content: d.job}
	if v.State == ssm.Cancelling {
		job = channel.Envelope{SchemaVersion: 1, JobID: channel.JobID(uuid.New().String(), i.ID),
			Topic:   channel.TopicCancel,
			Content: string(channel.JSON(channel.Cancel{JobID: job.JobID}))}
	}
	v.Due = now.Add(min(max(age, firstResend), ssm.MaxWait))
	d.deliveries = append(d.deliveries, delivery{control, job, first})
	return nil
}

// resumeCommands makes the invocations of an agent that has just connected due.
func (s *Server) resumeCommands(ctx context.Context, a *agent) error {
	var open []ssm.Invocation
	read := func(rx store.Rx) (err error) {
		open, err = ssm.OpenInvocations(ctx, rx, a.instance)
		return err
	}
	if err := s.DB.Read(ctx, read); err != nil || len(open) == 0 {
		return err
	}
	return s.DB.Write(ctx, func(tx store.Tx) error {
		err := read(tx.Rx)
		for _, v := range open {
			v.Due = tx.Now()
			err = cmp.Or(err, ssm.Invocations.Put(ctx, tx, v))
		}
		return err
	})
}
