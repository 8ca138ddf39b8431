package eventlog

import (
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/zkcontroller/zkcontroller/internal/tests/memorycap"
)

// repeating is a file without an end.
type repeating string

func (r repeating) Read(p []byte) (int, error) {
	for n := copy(p, r); n < len(p); {
		n += copy(p[n:], p[:n])
	}
	return len(p), nil
}

func TestOversizedEventsAreRefused(t *testing.T) {
	memorycap.Run(t, 512<<20, func() {
		//lint:ignore SA1019 stored event logs have this format
		zeros := `"` + base64.StdEncoding.EncodeToString(s2.Encode(nil, make([]byte, blockSize))) + `"`
		const form1, form2 = `{"seq":1,"event":"Startup",`, `{"seq":1,"run":"a",`
		for _, c := range []struct {
			in   io.Reader
			want string
		}{
			{repeating("\x00"), "line 1 is longer than 512 MiB"},
			{io.MultiReader(strings.NewReader(`{"topics":"`), repeating("A")), "line 1 is longer than 512 MiB"},
			{strings.NewReader(form2 + `"packed":[` + strings.Repeat(zeros+",", 30000) + zeros + "]}"), "unpack to more than"},
			{strings.NewReader(form1 + `"reads":[` + strings.Repeat("{},", 5<<20) + "{}]}"), "empty rows"},
		} {
			e, err := NewReader(c.in).Next()
			if got := fmt.Sprint(err, e.Warning); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		}
	})
}

// A crash or a truncation by logrotate leaves zeros, and old files have long lines.
func TestLongLinesThatAreRead(t *testing.T) {
	long := `{"seq":1,"event":"Startup","error":"` + strings.Repeat("A", 5<<20) + `"}`
	r := NewReader(strings.NewReader(strings.Repeat("\x00", 5<<20) + "\n" + long))
	if e, err := r.Next(); err != nil || e.Warning == "" {
		t.Errorf("the zeros: %+v, %v", e, err)
	}
	if e, err := r.Next(); err != nil || e.Event == nil || e.Line != 2 {
		t.Errorf("the long line: %v, %s", err, e.Warning)
	}
}
