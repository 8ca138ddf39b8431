package sasl

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

// bearerMessage matches a client's first message (RFC 7628 §3.1).
var bearerMessage = regexp.MustCompile(`^` + gs2Header + `\x01(?:` + pair + `\x01)*auth=(?i:bearer) +([\x21-\x7e]+)\x01(?:` + pair + `\x01)*\x01$`)

const pair = `[A-Za-z]+=[\x20-\x7e\t\r\n]+`

const invalidToken = `{"status":"invalid_token"}`

// step is the first step of OAUTHBEARER.
func (r TokenRules) step(message []byte, now time.Time) (Result, error) {
	m := bearerMessage.FindStringSubmatch(string(message))
	if m == nil {
		return malformed("")
	}
	claims, ok := parseToken(m[2])
	if !ok {
		return rejectToken(invalidToken, `the token is not an unsecured JWT; send one with "alg":"none" and no signature`)
	}
	subject := cmp.Or(r.PrincipalClaim, "sub")
	user, _ := claims[subject].(string)
	if strings.TrimSpace(user) == "" {
		return rejectToken(invalidToken, "the token names no user; add the claim "+subject)
	}
	if password, _ := claims[r.PasswordClaim].(string); r.PasswordClaim != "" && !r.Passwords.Match(user, password) {
		return rejectToken(invalidToken, "unknown user or wrong password; put the user's password into the claim "+r.PasswordClaim)
	}
	expires, err := r.expiry(claims, now)
	if err != nil {
		return rejectToken(invalidToken, err.Error())
	}
	for _, scope := range r.RequiredScope {
		if !hasScope(claims[cmp.Or(r.ScopeClaim, "scope")], scope) {
			return rejectToken(fmt.Sprintf(`{"status":"insufficient_scope", "scope":"[%s]"}`, strings.Join(r.RequiredScope, ", ")),
				"the token lacks a required scope; add "+scope)
		}
	}
	if actAs := unescape.Replace(m[1]); actAs != "" && actAs != user {
		return otherIdentity(fmt.Sprintf("Authentication failed: Client requested an authorization id (%.200s) "+
			"that is different from the token's principal name (%.200s)", actAs, user))
	}
	return Result{User: user, Expires: expires}, nil
}

// rejectToken sends the status as a challenge, and fails when the client acknowledges it.
func rejectToken(status, reason string) (Result, error) {
	return Result{Reply: []byte(status), Next: func([]byte, time.Time) (Result, error) { return refuse(status, reason) }}, nil
}

func parseToken(token string) (claims map[string]any, ok bool) {
	decode := func(part string, into *map[string]any) bool { // clients use both alphabets
		text, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_").Replace(strings.TrimRight(part, "=")))
		return err == nil && json.Unmarshal(text, into) == nil
	}
	var header map[string]any
	parts := strings.SplitN(token, ".", 3)
	ok = len(parts) == 3 && parts[2] == "" && decode(parts[0], &header) && header["alg"] == "none" && decode(parts[1], &claims)
	return claims, ok
}

// expiry checks the times of a token and returns the end of its session.
func (r TokenRules) expiry(claims map[string]any, now time.Time) (time.Time, error) {
	expires, hasExpiry := claimTime(claims["exp"])
	issued, hasIssue := claimTime(claims["iat"])
	switch {
	case !hasExpiry || claims["iat"] != nil && !(hasIssue && issued.Before(expires)):
		return time.Time{}, errors.New("the token's times are invalid; exp must be a number of seconds, and later than iat")
	case hasIssue && issued.After(now.Add(r.ClockSkew)):
		return time.Time{}, errors.New("the token was issued in the future; check the clocks, or set unsecuredValidatorAllowableClockSkewMs")
	case expires.After(now):
		return expires, nil
	case expires.Add(r.ClockSkew).After(now):
		return expires.Add(r.ClockSkew), nil
	}
	return time.Time{}, errors.New("the token has expired; use a new one")
}

func claimTime(claim any) (time.Time, bool) {
	const limit = 1 << 40 // seconds; keeps the conversion from overflowing
	seconds, ok := claim.(float64)
	return time.UnixMilli(int64(math.Round(1000 * min(max(seconds, 0), limit)))), ok
}

// hasScope reports whether a claim is the scope or a list that contains it.
func hasScope(claim any, scope string) bool {
	list, ok := claim.([]any)
	if !ok {
		list = []any{claim}
	}
	return slices.ContainsFunc(list, func(v any) bool {
		s, _ := v.(string)
		return strings.TrimSpace(s) == scope
	})
}
