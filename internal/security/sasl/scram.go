package sasl

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The client's messages (RFC 5802 §7), without channel binding.
const (
	saslName   = `((?:[^\x00=,]|=2C|=3D)+)`
	nonceText  = `([\x21-\x2b\x2d-\x7e]+)`
	gs2Header  = `n,(?:a=` + saslName + `)?,`
	attributes = `(?:,[A-Za-z]+=[^\x00,]+)*`
)

var (
	clientFirst = regexp.MustCompile(`^(` + gs2Header + `)n=` + saslName + `,r=` + nonceText + `(` + attributes + `)$`)
	clientFinal = regexp.MustCompile(`^(c=([^,]+),r=` + nonceText + attributes + `),p=([^,]+)$`)
	unescape    = strings.NewReplacer("=2C", ",", "=3D", "=")
)

const minIterations = 4096

// scramServer is the server's side of one SCRAM exchange.
type scramServer struct {
	mechanism string
	hash      func() hash.Hash
	users     SCRAMUsers
	nonce     string

	user, header string
	transcript   string // the first message of each side
	credential   credential
}

func newSCRAM(mechanism string, users SCRAMUsers, nonce string) *scramServer {
	s := &scramServer{mechanism: mechanism, hash: sha256.New, users: users, nonce: nonce}
	if mechanism == SCRAMSHA512 {
		s.hash = sha512.New
	}
	return s
}

func (s *scramServer) first(message []byte, _ time.Time) (Result, error) {
	m := clientFirst.FindStringSubmatch(string(message))
	if m == nil {
		return malformed("")
	}
	header, actAs, name, nonce, extensions := m[1], m[2], m[3], m[4], m[5]
	if strings.Contains(strings.ToLower(extensions)+",", ",tokenauth=true,") {
		return refuse("", "delegation tokens are not supported; remove tokenauth from the client's JAAS entry")
	}
	s.header, s.user, s.nonce = header, unescape.Replace(name), nonce+s.nonce
	var stored string
	if s.users != nil {
		stored = s.users(s.mechanism, s.user)
	}
	if stored == "" { // the name is not logged: it may be a misplaced password
		return refuse("", "the user has no credential for this mechanism; add one with kafka-configs --entity-type users")
	}
	var valid bool
	if s.credential, valid = parseCredential(stored, s.hash().Size()); !valid {
		return refuse("", fmt.Sprintf("the stored credential of user %q is invalid; set the password again", s.user))
	}
	if actAs != "" && actAs != name {
		return otherIdentity(otherUsername)
	}
	reply := fmt.Sprintf("r=%s,s=%s,i=%d", s.nonce, base64.StdEncoding.EncodeToString(s.credential.salt), s.credential.iterations)
	s.transcript = string(message[len(header):]) + "," + reply
	return Result{Reply: []byte(reply), Next: s.final}, nil
}

func (s *scramServer) final(message []byte, _ time.Time) (Result, error) {
	m := clientFinal.FindStringSubmatch(string(message))
	if m == nil {
		return malformed("")
	}
	signed, binding, nonce := s.transcript+","+m[1], m[2], m[3]
	proof, err := base64.StdEncoding.DecodeString(m[4])
	// Like Kafka, tolerate clients that repeat their nonce in front (librdkafka before 2.6.1)
	// or bind to "n,," whatever their header was.
	bound := binding == "biws" || binding == base64.StdEncoding.EncodeToString([]byte(s.header))
	if err != nil || len(proof) != len(s.credential.storedKey) || !bound || !strings.HasSuffix(nonce, s.nonce) {
		return malformed("")
	}
	clientKey := s.mac(s.credential.storedKey, signed)
	subtle.XORBytes(clientKey, clientKey, proof)
	h := s.hash()
	h.Write(clientKey)
	if !hmac.Equal(h.Sum(nil), s.credential.storedKey) {
		return refuse("", fmt.Sprintf("wrong password of user %q; correct it in the client", s.user))
	}
	return Result{Reply: base64.StdEncoding.AppendEncode([]byte("v="), s.mac(s.credential.serverKey, signed)), User: s.user}, nil
}

func (s *scramServer) mac(key []byte, text string) []byte {
	h := hmac.New(s.hash, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// credential is what a server stores of a password.
type credential struct {
	salt, storedKey, serverKey []byte
	iterations                 int
}

func parseCredential(stored string, keySize int) (c credential, valid bool) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(stored, ",") {
		key, value, _ := strings.Cut(field, "=")
		fields[key] = value
	}
	var errs [4]error
	c.salt, errs[0] = base64.StdEncoding.DecodeString(fields["salt"])
	c.storedKey, errs[1] = base64.StdEncoding.DecodeString(fields["stored_key"])
	c.serverKey, errs[2] = base64.StdEncoding.DecodeString(fields["server_key"])
	c.iterations, errs[3] = strconv.Atoi(fields["iterations"])
	return c, errors.Join(errs[:]...) == nil && c.iterations >= minIterations && len(c.storedKey) == keySize && len(c.serverKey) == keySize
}
