package ssm

import (
	"context"
	"regexp"
	"slices"
	"strconv"

	"eucad/store"
	"eucad/store/cloud"
)

const maxLabels = 10 // of a version, as on AWS

var labelForm = regexp.MustCompile(`^[a-zA-Z_.-][a-zA-Z0-9_.-]*$`)

// LabelsOf returns the labels of a version, sorted.
func (p *Parameter) LabelsOf(number int64) []string {
	labels := []string{}
	for label, n := range p.Labels {
		if n == number {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return labels
}

// VersionNotFound returns the Fault for a selector that names no version of p.
func (p *Parameter) VersionNotFound(selector string) error {
	return cloud.Faultf("ParameterVersionNotFound",
		"Systems Manager could not find version %s of %s. Verify the version and try again.", cloud.Clip(selector), p.Name)
}

func (p *Parameter) requireVersion(ctx context.Context, tx store.Tx, number int64) error {
	selector := strconv.FormatInt(number, 10)
	_, ok, err := p.Select(ctx, tx, selector)
	if err == nil && !ok {
		return p.VersionNotFound(selector)
	}
	return err
}

// Label attaches labels to a version, moving them from other versions. It skips and returns malformed ones.
func (p *Parameter) Label(ctx context.Context, tx store.Tx, number int64, labels []string) ([]string, error) {
	if err := p.requireVersion(ctx, tx, number); err != nil {
		return nil, err
	}
	if p.Labels == nil {
		p.Labels = map[string]int64{}
	}
	invalid := []string{}
	for _, label := range labels {
		// "-1" would be read as a version number.
		if _, err := strconv.Atoi(label); err == nil || !labelForm.MatchString(label) || reserved(label) {
			invalid = append(invalid, label)
			continue
		}
		p.Labels[label] = number
	}
	if len(p.LabelsOf(number)) > maxLabels {
		return nil, cloud.Faultf("ParameterVersionLabelLimitExceeded", "A parameter version can have maximum %d labels. "+
			"Move one or more labels to another version and try again.", maxLabels)
	}
	return invalid, p.grow(ctx, tx)
}

// Unlabel removes labels from a version. Those that the version does not have are returned as invalid.
func (p *Parameter) Unlabel(
	ctx context.Context, tx store.Tx, number int64, labels []string,
) (removed, invalid []string, err error) {
	if err := p.requireVersion(ctx, tx, number); err != nil {
		return nil, nil, err
	}
	removed, invalid = []string{}, []string{}
	for _, label := range labels {
		if p.Labels[label] != number {
			invalid = append(invalid, label)
			continue
		}
		delete(p.Labels, label)
		removed = append(removed, label)
	}
	return removed, invalid, parameters.Put(ctx, tx, *p)
}
