package zkstore

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/digestmd5"
)

func TestServerMustProveThePassword(t *testing.T) {
	for _, proof := range []string{"", "rspauth=cc480c8cc790874b07d4c3e8d34ef69d"} {
		var answers bytes.Buffer
		for i, token := range []string{digestmd5.Challenge("n"), proof} {
			buf, mark := zkwire.BeginFrame(nil)
			buf = (&zkwire.ReplyHeader{Xid: int32(i + 1)}).Append(buf)
			answers.Write(zkwire.EndFrame(zkwire.AppendString(buf, token), mark))
		}
		err := exchange{io.Discard, bufio.NewReader(&answers)}.login(&Options{SASL: &Login{User: "kafka", Password: "x"}}, nil)
		if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "did not confirm") {
			t.Errorf("proof %q: %v", proof, err)
		}
	}
}
