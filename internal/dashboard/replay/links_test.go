package replay_test

import (
	"html"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
)

// browse follows one link of each kind, from the first page and from the pages that those lead to. A link may be
// refused or lead to something that is gone, but the server must not fail.
func (p *player) browse(random *rand.Rand) {
	followed := map[string]bool{"/": true}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		w := httptest.NewRecorder()
		p.dashboard.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+queue[0], nil))
		if w.Code >= http.StatusInternalServerError {
			p.Errorf("%s has status %d: %s", queue[0], w.Code, nowPage(w.Body.String()).text())
		}
		if w.Code == http.StatusOK {
			p.browsed[kindOf(queue[0])] = true
		}
		links := linksOf(w.Body.String())
		for _, i := range random.Perm(len(links)) {
			if kind := kindOf(links[i]); !followed[kind] {
				followed[kind] = true
				queue = append(queue, links[i])
			}
		}
	}
}

// checkBrowsed fails if browse has missed a kind of link that every game has.
func (p *player) checkBrowsed() {
	for _, kind := range []string{"/topics", "/partitions?broker", "/partition/*", "/timeline/*", "/znodes/*", "/actions/kill?broker"} {
		if !p.browsed[kind] {
			p.Errorf("no link to %s was followed, only %v", kind, slices.Sorted(maps.Keys(p.browsed)))
		}
	}
}

// linksOf returns the addresses of the pages and pictures that a page refers to.
func linksOf(page string) (links []string) {
	for _, attribute := range []string{` href="`, ` src="`} {
		for _, rest := range strings.Split(page, attribute)[1:] {
			value, _, _ := strings.Cut(rest, `"`)
			link, _, _ := strings.Cut(html.UnescapeString(value), "#")
			if strings.HasPrefix(link, "/") && !strings.HasPrefix(link, "/static/") {
				links = append(links, link)
			}
		}
	}
	return links
}

// kindOf returns a link's route and the names of its parameters, such as "/partition/*?offset". Each action is a kind
// of its own.
func kindOf(link string) string {
	address := must(url.Parse(link))
	kind := address.Path
	if route, name, _ := strings.Cut(kind[1:], "/"); name != "" && route != "actions" {
		kind = "/" + route + "/*"
	}
	if address.RawQuery != "" {
		kind += "?" + strings.Join(slices.Sorted(maps.Keys(address.Query())), "&")
	}
	return kind
}
