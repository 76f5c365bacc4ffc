package cloudformation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"
	"uuid"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

const (
	notChecked   = "NOT_CHECKED"
	unknownDrift = "UNKNOWN"
)

func checkDetectable(st *cfn.Stack) error {
	if st.Status.InProgress() || st.Current == "" || st.Status == cfn.DeleteComplete {
		return invalid("Drift detection is not supported for a stack in %s state.", st.Status)
	}
	return nil
}

// compare reads a resource as the principal of ctx. A Fault other than throttling gives the status UNKNOWN.
func (s *server) compare(
	ctx context.Context, st *cfn.Stack, r *row, secrets *redactor,
) (*wire.StackResourceDrift, error) {
	step := s.stepFor(st, r, readOnly{secrets})
	d, err := kindOf(r.Type).RunDrift(ctx, &step)
	w := &wire.StackResourceDrift{StackId: &st.ID, LogicalResourceId: &r.LogicalID, ResourceType: &r.Type,
		PhysicalResourceId: service.Optional(r.PhysicalID), Timestamp: new(s.DB.Now()), StackResourceDriftStatus: &d.Status,
		PropertyDifferences: []wire.PropertyDifference{}}
	if cloud.FaultCode(err) != "" && !resource.IsThrottled(err) {
		d.Status, w.DriftStatusReason = unknownDrift, new(secrets.message(resource.Describe(err)))
		return w, nil
	}
	for name := range d.Actual { // a changed secret is still secret
		if secrets.reveals(d.Expected[name]) {
			d.Actual[name] = mask
		}
	}
	for _, diff := range d.Differences {
		if name, _, _ := strings.Cut(diff.Path[1:], "/"); d.Actual[name] == mask && diff.Actual != nil {
			diff.Actual = mask
		}
		w.PropertyDifferences = append(w.PropertyDifferences, wire.PropertyDifference{PropertyPath: &diff.Path,
			DifferenceType: &diff.Type, ExpectedValue: new(cmp.Or(secrets.json(diff.Expected), "null")),
			ActualValue: new(cmp.Or(secrets.json(diff.Actual), "null"))})
	}
	if d.Expected != nil {
		w.ExpectedProperties = new(secrets.json(d.Expected))
	}
	if d.Actual != nil {
		w.ActualProperties = new(secrets.json(d.Actual))
	}
	if !r.Applied.Traced && secrets.secrets != nil {
		maskDrift(w)
	}
	return w, err
}

// maskDrift leaves only the names of properties, in which a derived secret may not be masked.
func maskDrift(w *wire.StackResourceDrift) {
	for _, properties := range []*string{w.ExpectedProperties, w.ActualProperties} {
		if properties != nil {
			*properties = maskValues(*properties)
		}
	}
	for i := range w.PropertyDifferences {
		w.PropertyDifferences[i].ExpectedValue, w.PropertyDifferences[i].ActualValue = new(mask), new(mask)
	}
}

type storedDrift struct {
	wire.StackResourceDrift
	Traced bool `json:",omitempty"` // see config
}

func saveDrift(ctx context.Context, tx store.Tx, r *row, w *wire.StackResourceDrift) error {
	sealed, err := seal(tx.Rx, "drift "+r.ID, storedDrift{*w, true})
	if err != nil || *w.StackResourceDriftStatus == notChecked {
		return err
	}
	return cfn.Drifts.Put(ctx, tx, cfn.Drift{ID: r.ID, AccountID: r.AccountID, StackID: r.StackID,
		Status: *w.StackResourceDriftStatus, Checked: *w.Timestamp, Sealed: sealed})
}

// detectDrift is a turn of a stack's drift detection.
func (r *run) detectDrift(ctx context.Context) error {
	detection := r.stack.Detection
	acting, err := r.actAs(ctx, r.stack, detection.Caller, &r.refusal)
	if err != nil {
		return err
	}
	results, rest := map[*row]*wire.StackResourceDrift{}, detection.Left
	for r.due = r.DB.Now(); len(rest) > 0 && len(results) < maxSteps; rest = rest[1:] {
		live := r.live[rest[0]]
		w, err := r.compare(acting, r.stack, live, &r.redactor)
		if resource.IsThrottled(err) {
			r.due = r.due.Add(time.Second)
			break
		} else if err != nil {
			return err
		}
		results[live] = w
	}
	return r.DB.Write(ctx, func(tx store.Tx) error {
		st, err := cfn.FindStack(ctx, tx.Rx, r.account, r.id)
		if st == nil || st.Pass != r.pass || st.Detection.ID != detection.ID || len(results) == 0 {
			return err
		}
		d := st.Detection
		for live, w := range results {
			switch *w.StackResourceDriftStatus {
			case "MODIFIED", "DELETED":
				d.Drifted++
			case unknownDrift:
				d.Failure = "Failed to detect drift on resource [" + live.LogicalID + "]: " + *w.DriftStatusReason
			}
			err = cmp.Or(err, saveDrift(ctx, tx, live, w))
		}
		if d.Left = rest; len(rest) == 0 {
			err = cmp.Or(err, announceDetection(ctx, tx, st))
		}
		return cmp.Or(err, st.Save(ctx, tx))
	})
}

func (s *server) detectStackDrift(
	ctx context.Context, tx store.Tx, in *wire.DetectStackDriftInput,
) (*wire.DetectStackDriftOutput, error) {
	st, err := s.open(ctx, tx.Rx, *in.StackName)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(checkDetectable(st), checkNames(ctx, tx.Rx, st, in.LogicalResourceIds)); err != nil {
		return nil, err
	}
	if st.Busy() {
		return nil, invalid("Drift detection is already in progress for stack [%s]", st.Name)
	}
	rows, err := cfn.ResourcesOf(ctx, tx.Rx, st.ID)
	st.Detection = &cfn.Detection{ID: uuid.New().String(), Caller: callerOf(ctx), Started: tx.Now()}
	for _, r := range rows {
		if r.Retired == "" && (len(in.LogicalResourceIds) == 0 || slices.Contains(in.LogicalResourceIds, r.LogicalID)) {
			st.Detection.Left = append(st.Detection.Left, r.LogicalID)
		}
	}
	err = cmp.Or(err, announceDetection(ctx, tx, st))
	return &wire.DetectStackDriftOutput{StackDriftDetectionId: &st.Detection.ID}, cmp.Or(err, st.Save(ctx, tx))
}

type resourceDrift struct {
	stack  *cfn.Stack
	row    *row
	result *wire.StackResourceDrift
}

func (s *server) prepareDrift(ctx context.Context, in *wire.DetectStackResourceDriftInput) (*resourceDrift, error) {
	var d resourceDrift
	var secrets redactor
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if d.stack, d.row, err = s.openResource(ctx, rx, *in.StackName, *in.LogicalResourceId); err != nil {
			return err
		}
		rows, err := loadRows(ctx, rx, d.stack.ID) // a secret can come through another resource's ID
		if err != nil {
			return err
		}
		for _, r := range rows {
			secrets.add(r.secrets())
		}
		return checkDetectable(d.stack)
	})
	if err != nil {
		return nil, err
	}
	acting, err := s.passRole(ctx, d.stack, nil)
	if err != nil {
		return nil, err
	}
	d.result, err = s.compare(acting, d.stack, d.row, &secrets)
	if err == nil && *d.result.StackResourceDriftStatus == notChecked {
		err = invalid("Drift detection is not supported for ResourceType [%s]", d.row.Type)
	}
	return &d, err
}

func (s *server) detectStackResourceDrift(
	ctx context.Context, tx store.Tx, d *resourceDrift,
) (*wire.DetectStackResourceDriftOutput, error) {
	if _, err := s.reserve(ctx, tx, d.stack); err != nil {
		return nil, err
	}
	return &wire.DetectStackResourceDriftOutput{StackResourceDrift: d.result}, saveDrift(ctx, tx, d.row, d.result)
}

func stackDrift(st *cfn.Stack) *wire.StackDriftInformation {
	d, status := st.Detection, "IN_SYNC"
	switch {
	case d == nil || len(d.Left) > 0:
		return &wire.StackDriftInformation{StackDriftStatus: new(notChecked)}
	case d.Drifted > 0:
		status = "DRIFTED"
	case d.Failure != "":
		status = unknownDrift
	}
	return &wire.StackDriftInformation{StackDriftStatus: &status, LastCheckTimestamp: &d.Started}
}

func (s *server) describeStackDriftDetectionStatus(
	ctx context.Context, rx store.Rx, in *wire.DescribeStackDriftDetectionStatusInput,
) (*wire.DescribeStackDriftDetectionStatusOutput, error) {
	st, err := cfn.StackOfDetection(ctx, rx, service.Account(ctx), *in.StackDriftDetectionId)
	if st == nil {
		return nil, cmp.Or(err, invalid("The drift detection %s does not exist, or a later one has replaced it.",
			*in.StackDriftDetectionId))
	}
	return detectionStatus(st), nil
}

func detectionStatus(st *cfn.Stack) *wire.DescribeStackDriftDetectionStatusOutput {
	d := st.Detection
	out := &wire.DescribeStackDriftDetectionStatusOutput{StackId: &st.ID, StackDriftDetectionId: &d.ID,
		Timestamp: &d.Started, DetectionStatus: new("DETECTION_IN_PROGRESS")}
	if len(d.Left) > 0 {
		return out
	}
	out.StackDriftStatus, out.DriftedStackResourceCount = stackDrift(st).StackDriftStatus, &d.Drifted
	if out.DetectionStatus = new("DETECTION_COMPLETE"); d.Failure != "" {
		out.DetectionStatus, out.DetectionStatusReason = new("DETECTION_FAILED"), &d.Failure
	}
	return out
}

func (s *server) describeStackResourceDrifts(
	ctx context.Context, rx store.Rx, in *wire.DescribeStackResourceDriftsInput,
) (*wire.DescribeStackResourceDriftsOutput, error) {
	st, err := s.open(ctx, rx, *in.StackName)
	if err != nil {
		return nil, err
	}
	drifts, err := cfn.DriftsOf(ctx, rx, st.ID)
	var all []wire.StackResourceDrift
	for d := range maps.Values(drifts) {
		if filters := in.StackResourceDriftStatusFilters; len(filters) == 0 || slices.Contains(filters, d.Status) {
			var stored storedDrift
			if err = cmp.Or(err, unseal(rx, "drift "+d.ID, d.Sealed, &stored)); !stored.Traced {
				maskDrift(&stored.StackResourceDrift)
			}
			all = append(all, stored.StackResourceDrift)
		}
	}
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, all, func(d *wire.StackResourceDrift) string { return *d.LogicalResourceId })
	return &wire.DescribeStackResourceDriftsOutput{StackResourceDrifts: page}, err
}
