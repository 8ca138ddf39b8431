package zkstore

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Transact applies all writes or none, without a fence. If one is refused, its Outcome
// has the code, all others are Failed, and the error is nil. If the reply is lost, it
// returns zkpaths.ErrUnknownOutcome, and the caller must find out what happened.
func (s *Session) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	ops, size := make([]*op, len(writes)), s.fenceSize()
	for i, w := range writes {
		if err := checkPath(w.Path); err != nil {
			return rolledBack(len(writes), i, zkpaths.Outcome{Code: zkpaths.Failed, Err: err}), nil
		}
		ops[i] = s.newOp(i, w)
		size += ops[i].size
	}
	if size > maxRequest {
		return rolledBack(len(writes), largest(ops), tooLarge(size)), nil
	}
	for pace := (pacer{s: s}); ; {
		answers, err := s.multi(ctx, zkpaths.Unfenced, ops, nil)
		status, code := classify(err)
		switch {
		case err == nil:
			outs, zxid := make([]zkpaths.Outcome, len(ops)), multiZxid(answers)
			for i, o := range ops {
				outs[i] = s.success(o.w, answers, i, zxid)
			}
			return outs, nil
		case isFinal(ctx, err):
			return nil, err
		case status == expired:
			return nil, zkpaths.ErrSessionExpired
		case status == unsent, pace.outlasts(err):
			if err := pace.pause(ctx, err); err != nil {
				return nil, err
			}
			continue
		case status == unknown:
			s.stats.lost.Add(1)
			return nil, zkpaths.ErrUnknownOutcome
		}
		k, opErr := failing(answers)
		if k < 0 || k >= len(ops) {
			k, opErr = 0, err
		} else {
			_, code = classify(opErr)
		}
		return rolledBack(len(ops), k, refused(code, opErr)), nil
	}
}

func rolledBack(n, k int, why zkpaths.Outcome) []zkpaths.Outcome {
	outs := make([]zkpaths.Outcome, n)
	for i := range outs {
		outs[i] = zkpaths.Outcome{Code: zkpaths.Failed, Err: lostwrite.ErrRolledBack}
	}
	if k < n {
		outs[k] = why
	}
	return outs
}

func largest(ops []*op) int {
	k := 0
	for i, o := range ops {
		if o.size > ops[k].size {
			k = i
		}
	}
	return k
}
