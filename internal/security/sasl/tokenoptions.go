package sasl

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

// ParseTokenRules reads the unsecuredValidator options of a JAAS entry.
func ParseTokenRules(options map[string]string) (TokenRules, error) {
	option := func(name string) string { return strings.TrimSpace(options["unsecuredValidator"+name]) }
	skew, err := strconv.ParseUint(cmp.Or(option("AllowableClockSkewMs"), "0"), 10, 31)
	if err != nil {
		return TokenRules{}, errors.New("unsecuredValidatorAllowableClockSkewMs must be a number of milliseconds, 0 or more")
	}
	return TokenRules{
		PrincipalClaim: option("PrincipalClaimName"), ScopeClaim: option("ScopeClaimName"),
		RequiredScope: strings.Fields(option("RequiredScope")), ClockSkew: time.Duration(skew) * time.Millisecond,
	}, nil
}

// TokenLogin returns a Login for OAUTHBEARER from the unsecuredLogin options of a JAAS entry.
// It issues a new unsecured token for each authentication.
func TokenLogin(options map[string]string) (*Login, error) {
	claims, extensions, err := loginClaims(options)
	if err != nil {
		return nil, err
	}
	subject := cmp.Or(strings.TrimSpace(options["unsecuredLoginPrincipalClaimName"]), "sub")
	user, _ := claims[subject].(string)
	if strings.TrimSpace(user) == "" {
		return nil, fmt.Errorf("OAUTHBEARER needs the user's name in the option unsecuredLoginStringClaim_%s", subject)
	}
	seconds, err := strconv.ParseInt(cmp.Or(options["unsecuredLoginLifetimeSeconds"], "3600"), 10, 64)
	if err != nil {
		return nil, errors.New("unsecuredLoginLifetimeSeconds must be a number of seconds")
	}
	return NewLogin(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		issued, now := maps.Clone(claims), float64(time.Now().UnixMilli())/1000
		issued["iat"], issued["exp"] = now, now+float64(seconds)
		body, err := json.Marshal(issued)
		encode := base64.RawURLEncoding.EncodeToString
		return oauth.Auth{Token: encode([]byte(`{"alg":"none"}`)) + "." + encode(escapeClaims(body)) + ".", Extensions: extensions}, err
	}), user), nil
}

// escapeClaims rewrites JSON so that both base64 alphabets encode it alike. A JWT uses the
// URL alphabet, but Kafka 3.9 decodes the standard one.
func escapeClaims(text []byte) (escaped []byte) {
	for _, c := range utf16.Encode([]rune(string(text))) {
		if c == '>' || c == '?' || c >= '~' { // only these can yield the digits 62 and 63
			escaped = fmt.Appendf(escaped, `\u%04x`, c)
		} else {
			escaped = append(escaped, byte(c))
		}
	}
	return escaped
}

// extension matches a key and its value in a client's first message (RFC 7628 §3.1).
var extension = regexp.MustCompile(`^` + pair + `$`)

func loginClaims(options map[string]string) (claims map[string]any, extensions map[string]string, err error) {
	claims, extensions = map[string]any{}, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(options)) {
		value := options[key]
		switch kind, name, _ := strings.Cut(key, "_"); kind {
		case "unsecuredLoginStringClaim":
			claims[name] = value
		case "unsecuredLoginNumberClaim":
			n, err := strconv.ParseFloat(value, 64)
			if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
				return nil, nil, fmt.Errorf("%s must be a number", key)
			}
			claims[name] = n
		case "unsecuredLoginListClaim": // the first character is the separator
			_, n := utf8.DecodeRuneInString(value)
			claims[name] = []string{}
			if len(value) > n {
				claims[name] = strings.Split(value[n:], value[:n])
			}
		case "unsecuredLoginExtension":
			if name == "auth" || !extension.MatchString(name+"="+value) {
				return nil, nil, fmt.Errorf("%s needs a name of letters other than auth, and a value of printable ASCII", key)
			}
			extensions[name] = value
		}
	}
	if claims["iat"] != nil || claims["exp"] != nil {
		return nil, nil, errors.New("the claims iat and exp cannot be set; use unsecuredLoginLifetimeSeconds")
	}
	return claims, extensions, nil
}
