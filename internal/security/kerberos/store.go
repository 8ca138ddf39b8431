package kerberos

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
)

const (
	// retryPause is how long a failure is repeated to other callers without asking the KDC.
	retryPause = time.Second
	// A key that the KDC has refused is tried again after a pause that doubles between these
	// bounds, because a few failures in a row can lock the account, for the brokers too.
	firstKeyPause, lastKeyPause = time.Minute, time.Hour
	// doubtAfter is how long a ticket is presented in vain before we ask for another. A server
	// whose key was replaced would otherwise refuse us until the ticket ends.
	doubtAfter = 10 * time.Second
	maxRealms  = 8 // on the way to a service
)

// store gets service tickets and keeps them until they end.
type store struct {
	kdc
	keytab, cache string // either may be empty

	turn     chan struct{} // held while tickets are fetched; guards kdc and the next fields
	login    *ticket       // from the keytab; a cache is read again for each service ticket
	staleKey keyList
	keyPause time.Duration
	refusal  failure // of staleKey

	mu       sync.Mutex
	services map[principal]*service
}

type service struct {
	ticket    *ticket
	presented time.Time // when it was first presented since the server last accepted it
	failure   failure
}

// failure is an error that stands until some time.
type failure struct {
	err   error
	until time.Time
}

func (f failure) at(now time.Time) error {
	if now.Before(f.until) {
		return f.err
	}
	return nil
}

// ticketFor returns a ticket for a server. Callers that have one do not wait for those that fetch.
func (s *store) ticketFor(ctx context.Context, server principal) (*ticket, error) {
	old, doubted, err := s.kept(server)
	if old != nil && !doubted || err != nil {
		return old, err
	}
	if doubted { // the server may only have been down, so silent KDCs must not hold up the ticket at hand
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerLimit)
		defer cancel()
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		if old != nil {
			return old, nil
		}
		return nil, silent(ctx, s.who.realm, "an earlier request is still waiting")
	}
	old, doubted, err = s.kept(server)
	if old != nil && !doubted || err != nil {
		return old, err
	}
	t, err := s.fetch(ctx, server, doubted)
	if err != nil && old != nil {
		t, err = old, nil
	}
	entry := &service{ticket: t, presented: s.now()}
	if ctx.Err() == nil {
		entry.failure = failure{err, s.now().Add(retryPause)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.services[server] = entry
	return t, err
}

// kept returns the valid ticket or the recent failure for a server, if there is one.
func (s *store) kept(server principal) (t *ticket, doubted bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entry, now := s.services[server], s.now()
	if entry == nil {
		return nil, false, nil
	}
	if entry.ticket == nil || !now.Before(entry.ticket.end) {
		return nil, false, entry.failure.at(now)
	}
	if entry.presented.IsZero() {
		entry.presented = now
	}
	return entry.ticket, now.Sub(entry.presented) > doubtAfter, nil
}

// accepted notes that a server has accepted its ticket.
func (s *store) accepted(server principal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.services[server].presented = time.Time{}
}

// fetch gets a ticket from the cache, or with the cache's login, or with the keytab's.
func (s *store) fetch(ctx context.Context, server principal, doubted bool) (*ticket, error) {
	if s.cache != "" {
		_, tickets, err := readCache(s.cache, s.who, s.now())
		if t := tickets[server]; t != nil && !doubted && slices.Contains(aesTypes, t.key.KeyType) {
			return t, nil
		}
		if login := tickets[granting(s.who.realm, s.who.realm)]; login != nil {
			if t, code, err := s.follow(ctx, login, server); s.keytab == "" || !blamesLogin(code) {
				return t, err
			}
		} else if s.keytab == "" {
			if err == nil {
				err = refused("run kinit", "the ticket cache %q has no valid ticket-granting ticket", s.cache)
			}
			return nil, err
		}
	}
	if s.login != nil && s.now().Before(s.login.end) {
		if t, code, err := s.follow(ctx, s.login, server); !blamesLogin(code) {
			return t, err
		}
	}
	if err := s.logIn(ctx); err != nil {
		return nil, err
	}
	t, _, err := s.follow(ctx, s.login, server)
	return t, err
}

// blamesLogin reports whether a KDC's refusal may end with a new login, as it does if the KDC's
// own key was replaced.
func blamesLogin(code int32) bool {
	return code != 0 && code != errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN && code != errorcode.KDC_ERR_ETYPE_NOSUPP
}

// logIn reads the keytab and gets a ticket-granting ticket.
func (s *store) logIn(ctx context.Context) error {
	s.login = nil
	keys, err := readKeytab(s.keytab, s.who)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(keys, s.staleKey) {
		s.keyPause = 0
	} else if err := s.refusal.at(s.now()); err != nil {
		return err
	}
	login, code, err := s.authenticate(ctx, keys)
	switch {
	case err == nil:
		s.login, s.staleKey = login, nil
	case code == errorcode.KDC_ERR_PREAUTH_FAILED || code == errorcode.KRB_AP_ERR_BAD_INTEGRITY:
		err = refused("the keytab is probably stale, so replace it with a current one", "the KDC does not accept the key of %q in the keytab %q", s.who, s.keytab)
		s.keyPause = min(max(2*s.keyPause, firstKeyPause), lastKeyPause)
		s.staleKey, s.refusal = keys, failure{err, s.now().Add(s.keyPause)}
	}
	return err
}

// follow goes from a ticket-granting ticket through other realms, if needed, to a service ticket.
// code is that of a KDC's refusal.
func (s *store) follow(ctx context.Context, t *ticket, server principal) (_ *ticket, code int32, err error) {
	realm := s.who.realm
	for range maxRealms {
		wanted := server
		if realm != server.realm {
			wanted = granting(server.realm, realm)
		}
		if t, code, err = s.grant(ctx, t, wanted); err != nil {
			return nil, code, err
		}
		next, referred := strings.CutPrefix(t.server().name, "krbtgt/")
		if !referred {
			if !slices.Contains(aesTypes, t.key.KeyType) {
				return nil, 0, unusable(t)
			}
			return t, 0, nil
		}
		if wanted == server { // the KDC knows that the service is elsewhere
			server.realm = next
		}
		realm = next
	}
	return nil, 0, refused("correct [domain_realm] in krb5.conf", "the KDCs refer to each other for %q without end", server)
}
