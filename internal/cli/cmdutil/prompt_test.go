package cmdutil

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestQuestionEndsAtTheFirstSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, keyboard := io.Pipe()
		defer keyboard.Close()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if err := PromptToContinue(ctx, silent, io.Discard); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		for answer, code := range map[string]int{"y\n": 0, "n\n": 4, "": 4} {
			if err := PromptToContinue(t.Context(), strings.NewReader(answer), io.Discard); ExitCode(err) != code {
				t.Errorf("%q: %v", answer, err)
			}
		}
	})
}
