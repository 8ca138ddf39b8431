package doctor

import (
	"errors"
	"io"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

func TestVerdictAdmitsWhatWasNotCompared(t *testing.T) {
	for want, change := range map[string]func(answers){
		"not all brokers compared":             func(a answers) { a.Broker(12).View.Err = errors.New("refused") },
		"ok, with a sample of the end offsets": func(a answers) { a.NotReadTwice = 1 },
	} {
		a := answers{&brokermeta.Cluster{Brokers: []brokermeta.Broker{{ID: 11}, {ID: 12}}}}
		change(a)
		expectText(t, &Report{Header: report.Header{Exit: report.OK}, Answers: a.Cluster}, want)
	}
}

func TestPrintReturnsTheWritersError(t *testing.T) {
	reader, writer := io.Pipe()
	reader.Close()
	if err := new(Report).Print(writer, report.Style{}, 0); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
}
