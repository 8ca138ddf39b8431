package dashboard

import (
	"cmp"
	"crypto/subtle"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

const (
	tokenHeader = "X-Dashboard-Token"
	maxForm     = 4 << 20 // a znode of 1 MB, escaped
)

func protect(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin") // with no-referrer, a form's Origin would be null
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// admit returns why a request for one of the dashboard's routes is refused, or nil (docs/dev.md#safety).
func (s *Server) admit(w http.ResponseWriter, r *http.Request) error {
	if err := s.checkHost(r); err != nil {
		return failure{http.StatusForbidden, err}
	}
	if r.Method != http.MethodPost {
		return nil
	}
	if _, route := s.mux.Handler(r); route == "" {
		return nil // there is nothing to post to
	}
	if s.o.Actions == nil {
		return errReadOnly
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if err := checkOrigin(r); err != nil {
		return err
	}
	if err := r.ParseForm(); err != nil {
		return badRequest("the form cannot be read: %v", err)
	}
	return s.checkToken(cmp.Or(r.Header.Get(tokenHeader), r.PostForm.Get("token")))
}

// Beside adds the other routes of an admin port, by their patterns, and returns the handler of all.
func (s *Server) Beside(routes map[string]http.HandlerFunc) http.Handler {
	others := http.NewServeMux()
	for pattern, h := range routes {
		others.Handle(pattern, s.guard(h))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, route := s.mux.Handler(r); route != "" || strings.HasPrefix(r.URL.Path, "/api/") || lost(others, r) {
			s.ServeHTTP(w, r)
		} else {
			others.ServeHTTP(w, r) // it also answers 404 and 405
		}
	})
}

// guard protects a route that programs use from foreign pages. Programs need no token, and the admin port decides
// under which names they may ask.
func (s *Server) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		hasOrigin := r.Header.Get("Origin") != "" // a browser sends it with every POST
		if hasOrigin || r.Method != http.MethodPost && strings.HasPrefix(r.UserAgent(), "Mozilla/") {
			err = s.checkHost(r)
		}
		if hasOrigin && r.Method == http.MethodPost {
			err = cmp.Or(err, checkOrigin(r), s.checkToken(r.Header.Get(tokenHeader)))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

var errReadOnly = failure{http.StatusForbidden, errors.New("this dashboard is read-only; only that of dev can change its cluster")}

// checkHost keeps a foreign page from reading this one by making its own name resolve to this host.
func (s *Server) checkHost(r *http.Request) error {
	if s.o.CheckHost != nil {
		return s.o.CheckHost(r)
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	is := func(name string) bool { return strings.EqualFold(name, host) }
	if _, err := netip.ParseAddr(host); err == nil || is("localhost") || host != "" && slices.ContainsFunc(s.o.Names, is) {
		return nil
	}
	return errors.New("unknown name in the Host header; use localhost or an IP address, or give dashboard --allow-host NAME")
}

func checkOrigin(r *http.Request) error {
	if origin, err := url.Parse(r.Header.Get("Origin")); err != nil || origin.Host == "" || !strings.EqualFold(origin.Host, r.Host) {
		return failure{http.StatusForbidden, errors.New("the Origin header does not name this server, so nothing was done; use the dashboard's own page")}
	}
	return nil
}

func (s *Server) checkToken(token string) error {
	if subtle.ConstantTimeCompare([]byte(token), []byte(s.token)) != 1 {
		return failure{http.StatusForbidden, errors.New("the page's token is missing or from an earlier run, so nothing was done; reload the page")}
	}
	return nil
}
