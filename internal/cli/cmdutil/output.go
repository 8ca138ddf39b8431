package cmdutil

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"golang.org/x/term"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// PrintData writes data as JSON or YAML, or the rows as a table.
func PrintData(w io.Writer, format string, data any, head []string, rows [][]string) error {
	switch format {
	case "json":
		e := json.NewEncoder(EscapedJSON{w})
		e.SetEscapeHTML(false)
		e.SetIndent("", "  ")
		return e.Encode(data)
	case "yaml":
		return printYAML(w, data)
	case "table":
		return PrintTable(w, head, rows)
	}
	return UsageError("-o %s: give table, json or yaml", format)
}

// PrintTable escapes the cells and aligns the columns; no line ends with a blank.
func PrintTable(w io.Writer, head []string, rows [][]string) error {
	var padded bytes.Buffer
	t := tabwriter.NewWriter(&padded, 0, 0, 2, ' ', 0)
	if len(head) > 0 {
		fmt.Fprintln(t, strings.Join(head, "\t"))
	}
	for _, r := range rows {
		cells := make([]string, len(r))
		for i, cell := range r {
			cells[i] = report.Printable(cell)
		}
		fmt.Fprintln(t, strings.Join(cells, "\t"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	var text []byte
	for line := range bytes.Lines(padded.Bytes()) {
		text = append(append(text, bytes.TrimRight(line, " \n")...), '\n')
	}
	_, err := w.Write(text)
	return err
}

// OnTerminal reports whether a command's input or output is a terminal.
func OnTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// ShowProgress prints a line after two seconds and then every ten, until stop
// is called.
func ShowProgress(w io.Writer, activity string) (stop func()) {
	begin, done := time.Now(), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for pause := 2 * time.Second; ; pause = 10 * time.Second {
			select {
			case <-done:
				return
			case <-time.After(pause):
				fmt.Fprintf(w, "still %s (%v)\n", activity, time.Since(begin).Round(time.Second))
			}
		}
	})
	return func() {
		close(done)
		wg.Wait()
	}
}

// Pairs returns KEY=VALUE words, sorted by key.
func Pairs(settings map[string]string) []string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		words = append(words, key+"="+settings[key])
	}
	return words
}

// EmptyNotNull makes a nil slice print as [] instead of null.
func EmptyNotNull[T any](s []T) any {
	if s == nil {
		return json.RawMessage("[]")
	}
	return s
}

// WantsColor reports whether output may have colours (no-color.org).
func WantsColor(terminal bool) bool {
	return terminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
