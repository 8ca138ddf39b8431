package zkstore

import (
	"errors"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

func TestFullQuotaIsNamed(t *testing.T) {
	answer := errors.New("unknown error: -125") // as the library words it
	_, code := classify(answer)
	if out := refused(code, answer); !errors.Is(out.Err, zkwire.ErrQuotaExceeded) {
		t.Errorf("got %v", out.Err)
	}
}
