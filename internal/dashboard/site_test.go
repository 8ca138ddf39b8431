package dashboard_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// site is a client of one dashboard.
type site struct {
	t      testing.TB
	url    string
	client *http.Client
}

func newSite(t testing.TB, address string, transport *http.Transport) site {
	t.Cleanup(transport.CloseIdleConnections)
	return site{t, address, &http.Client{Transport: transport}}
}

type reply struct {
	status int
	header http.Header
	body   string
}

// open sends "METHOD PATH" with headers of the form "Name: value".
func (s site) open(route, body string, headers ...string) *http.Response {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	resp, err := s.client.Do(r)
	must(s.t, err)
	return resp
}

// do returns the whole answer, or only the head of a stream.
func (s site) do(route, body string, headers ...string) reply {
	s.t.Helper()
	resp := s.open(route, body, headers...)
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return reply{resp.StatusCode, resp.Header, ""}
	}
	text, err := io.ReadAll(resp.Body)
	must(s.t, err)
	return reply{resp.StatusCode, resp.Header, string(text)}
}

// want checks the status of an answer, and that its body has a phrase.
func (s site) want(status int, phrase, route, body string, headers ...string) reply {
	s.t.Helper()
	r := s.do(route, body, headers...)
	if r.status != status || !strings.Contains(strings.ToLower(r.body), strings.ToLower(phrase)) {
		_, main, _ := strings.Cut(r.body, "<main")
		s.t.Errorf("%s %q: status %d, want %d and %q: %.400s", route, headers, r.status, status, phrase, cmp.Or(main, r.body))
	}
	return r
}

func (s site) get(path string) string {
	s.t.Helper()
	return s.want(http.StatusOK, "", "GET "+path, "").body
}

func (s site) page(path string) *element {
	s.t.Helper()
	return parse(s.t, s.get(path))
}

func fetch[T any](s site, path string) (value T) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.get(path)), &value))
	return value
}

type clusterJSON struct {
	Health     struct{ Level, Says string }
	Partitions int
	Conditions map[string]int
	Brokers    []struct {
		ID   int
		Rack string
	}
	Findings []json.RawMessage
	Lost     time.Time `json:"zookeeper_lost"`
	Notes    []string
	Steps    int
}

func (s site) cluster() clusterJSON {
	s.t.Helper()
	return fetch[clusterJSON](s, "/api/v1/cluster")
}

type rowsJSON struct {
	Partitions []struct {
		Topic, Condition  string
		Partition, Leader int
		ISR               []int
	}
	Matching, Skipped int
	Next              string
}

// mapAt returns each partition with its leader and ISR.
func (s site) mapAt(query string) string {
	s.t.Helper()
	var rows []string
	for _, r := range fetch[rowsJSON](s, "/api/v1/partitions?"+query).Partitions {
		rows = append(rows, fmt.Sprintf("%s-%d %d %v", r.Topic, r.Partition, r.Leader, slices.Sorted(slices.Values(r.ISR))))
	}
	return strings.Join(rows, "; ")
}

func (s site) awaitMap(want string) {
	s.t.Helper()
	await(s.t, "the map "+want, func() bool { return s.mapAt("") == want })
}

// token returns the one that comes with the pages of a dashboard that can act.
func (s site) token() string {
	s.t.Helper()
	for _, input := range s.page("/actions/write-znode?path=/unwritten").all("input") {
		if input.attrs["name"] == "token" {
			return input.attrs["value"]
		}
	}
	s.t.Fatal("the page has no token")
	return ""
}

// crawl follows every link from the first page, and returns the answers by address. All links must work.
func (s site) crawl() map[string]reply {
	s.t.Helper()
	seen := map[string]reply{}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		if _, ok := seen[queue[0]]; ok {
			continue
		}
		r := s.do("GET "+queue[0], "")
		// An action may decline.
		if seen[queue[0]] = r; r.status != http.StatusOK && r.status != http.StatusUnprocessableEntity {
			s.t.Errorf("the link %s has status %d", queue[0], r.status)
		}
		for _, a := range parse(s.t, r.body).all("a") {
			if link, _, _ := strings.Cut(a.attrs["href"], "#"); strings.HasPrefix(link, "/") {
				queue = append(queue, link)
			}
		}
	}
	return seen
}

// withAPI adds to crawled pages their counterparts in the JSON interface.
func (s site) withAPI(pages map[string]reply) map[string]reply {
	paths := []string{"/cluster", "/partitions", "/events"}
	for address, r := range pages {
		if strings.HasPrefix(address, "/znodes/") && !strings.Contains(r.body, `id="no-node"`) {
			paths = append(paths, address)
		} else if name, ok := strings.CutPrefix(address, "/partition/"); ok {
			paths = append(paths, "/partitions/"+name)
		}
	}
	for _, p := range paths {
		pages["/api/v1"+p] = s.want(http.StatusOK, "", "GET /api/v1"+p, "")
	}
	return pages
}

func escapedPath(p string) string { return (&url.URL{Path: p}).EscapedPath() }
