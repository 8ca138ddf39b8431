package cli

import (
	"context"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// serveInTest runs a server's command in this process until stop is called or the test ends.
func serveInTest(t testing.TB, args ...string) (out *awaitedLog, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	out = &awaitedLog{}
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx, append(args, "--log-level=error"), out); err != nil && ctx.Err() == nil {
			t.Errorf("%v: %v", args, err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return out, stop
}

// serveAsProcess starts a command that is killed when the test ends.
func serveAsProcess(t testing.TB, cmd *exec.Cmd) *awaitedLog {
	out := &awaitedLog{}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return out
}

// dashboardClient reads one dashboard.
type dashboardClient struct {
	t   testing.TB
	url string // without the last slash
}

var dashboardLine = regexp.MustCompile(`(?m)^Dashboard +(http://127\.0\.0\.1:\d+)/$`)

// printedDashboard waits until a command has printed the address.
func printedDashboard(t testing.TB, out *awaitedLog) dashboardClient {
	t.Helper()
	testenv.Eventually(t, "the dashboard's address", func() bool { return t.Failed() || dashboardLine.MatchString(out.String()) })
	m := dashboardLine.FindStringSubmatch(out.String())
	if m == nil {
		t.FailNow()
	}
	return dashboardClient{t, m[1]}
}

func startDashboard(t testing.TB, args ...string) dashboardClient {
	t.Helper()
	out, _ := serveInTest(t, append([]string{"dashboard"}, args...)...)
	return printedDashboard(t, out)
}

// do sends "METHOD PATH" as a page of the given host would, or of the dashboard's own for "". The status is 0 without an answer.
func (d dashboardClient) do(route, host string) (status int, body string) {
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(d.t.Context(), method, d.url+path, nil)
	if err != nil {
		d.t.Fatal(err)
	}
	if r.Close = true; host != "" {
		r.Host = host
	}
	r.Header.Set("Origin", "http://"+r.Host)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

func (d dashboardClient) want(route string, status int, phrase string) string {
	d.t.Helper()
	got, body := d.do(route, "")
	if got != status || !strings.Contains(body, phrase) {
		d.t.Fatalf("%s: status %d, want %d and %q:\n%s", route, got, status, phrase, body)
	}
	return body
}

func (d dashboardClient) decode(path string, into any) {
	d.t.Helper()
	if err := json.Unmarshal([]byte(d.want("GET "+path, http.StatusOK, "")), into); err != nil {
		d.t.Fatal(err)
	}
}

// await waits until an answer has a phrase, and returns it.
func (d dashboardClient) await(path, phrase string) (body string) {
	d.t.Helper()
	found := false
	defer func() {
		if !found {
			d.t.Logf("%s is:\n%s", path, body)
		}
	}()
	testenv.Eventually(d.t, phrase, func() bool { _, body = d.do("GET "+path, ""); found = strings.Contains(body, phrase); return found })
	return body
}

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// textsOf returns the text of each element with a tag and with attributes that match a pattern.
func textsOf(page, tag, attributes string) (texts []string) {
	for _, m := range regexp.MustCompile(`(?s)<`+tag+`\b[^>]*`+attributes+`[^>]*>(.*?)</`+tag+`>`).FindAllStringSubmatch(page, -1) {
		texts = append(texts, html.UnescapeString(htmlTag.ReplaceAllString(m[1], "")))
	}
	return texts
}
