package controller

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// finalized is the cluster's finalized features: name to level.
type finalized map[string]int16

// setUpFeatures creates /feature where it is missing and leaves enabled
// features alone. An unreadable node is reported and left alone.
func (c *Controller) setUpFeatures(ctx context.Context) error {
	n, err := c.zkClient.ReadOne(ctx, zkpaths.GetData, zkpaths.Feature)
	if err != nil {
		return err
	}
	want := zkpaths.Features{Version: 2, Status: zkpaths.FeaturesEnabled}
	if c.settings.Version.Less(kafka.V3_3IV0) {
		want.Version = 1
	}
	versioning := c.settings.Version.AtLeast(kafka.V2_7IV0)
	if !versioning {
		want.Status = zkpaths.FeaturesDisabled
	}
	switch n.Code {
	case zkpaths.NoNode:
		return c.writeFeatures(ctx, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.Feature, Data: zkpaths.EncodeFeatures(want)})
	case zkpaths.OK:
	default: // finalized features are not known then, as with an unreadable node
		if err := c.damage.Denied(zkpaths.Feature, n); !errors.Is(err, problem.ErrDenied) {
			return err
		}
		return nil
	}
	have, err := zkpaths.DecodeFeatures(n.Data)
	if err != nil {
		c.damage.Report(err)
		return nil
	}
	if versioning && have.Status == zkpaths.FeaturesEnabled {
		c.features = finalized{}
		for name, r := range have.Features {
			c.features[name] = r.Max
		}
		return nil
	}
	if have.Status == want.Status && len(have.Features) == 0 {
		return nil
	}
	return c.writeFeatures(ctx, zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.Feature, Data: zkpaths.EncodeFeatures(want), Version: n.Stat.Version})
}

func (c *Controller) writeFeatures(ctx context.Context, w zkpaths.Write) error {
	out, err := c.zkClient.WriteWithFence(ctx, zkpaths.Unfenced, []zkpaths.Write{w})
	if err != nil {
		return err
	}
	if !out[0].OK() {
		c.problems.ReportFailedWrite(problem.Warning("cannot write the finalized features", nil),
			w.Path, out[0].Error(w.Path), "check the znode's ACL; the next controller tries again")
	}
	return nil
}
