package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
)

// play runs the lines of a script as they arrive, and answers each with a line of JSON: a snapshot, the answer to a
// request, or null. So a program can choose each step by the result of the last.
func play(ctx context.Context, st *setup, portBase int, in io.Reader, out io.Writer) error {
	s := &script{name: "play", props: map[string]string{}}
	w, err := newWorld(ctx, st, s, 1, portBase)
	if err != nil {
		return err
	}
	defer w.close()
	w.settleByZxid = w.zkProcess != nil // on a shared server others write too
	lines := bufio.NewScanner(in)
	for n := 1; lines.Scan(); n++ {
		got, err := playLine(w, s, n, lines.Text())
		if err != nil {
			return fmt.Errorf("line %d: %s: %w", n, lines.Text(), err)
		}
		if err := json.NewEncoder(out).Encode(got); err != nil {
			return err
		}
	}
	return lines.Err()
}

func playLine(w *world, s *script, n int, text string) (any, error) {
	if err := w.ctx.Err(); err != nil {
		return nil, err
	}
	s.steps = nil
	if err := s.parseLine(n, text); err != nil {
		return nil, err
	}
	if s.quiet > 0 {
		w.quiet = s.quiet
	}
	if len(s.steps) == 0 { // a line of the heading
		return nil, nil
	}
	return s.steps[0].do(w)
}
