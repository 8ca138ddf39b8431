package kerberos

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/kballard/go-shellquote"
	"golang.org/x/crypto/cryptobyte"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

// ticket is a ticket with its session key.
type ticket struct {
	messages.Ticket
	key types.EncryptionKey
	end time.Time
}

func (t *ticket) server() principal { return principal{t.SName.PrincipalNameString(), t.Realm} }

// readFile reads a small file. Its errors leave out the path.
func readFile(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		return nil, errors.New("is a pipe") // opening may block, and it cannot be read again
	}
	data, err := userfile.Read(path, userfile.Store)
	return data, errors.Unwrap(err)
}

// parsed reports whether a parser of the library succeeds. They panic on some damaged input.
func parsed(parse func() error) (ok bool) {
	defer func() { _ = recover() }()
	return parse() == nil
}

// keyList has at most one key of each type, by preference.
type keyList []types.EncryptionKey

func (l keyList) ofType(kind int32) (types.EncryptionKey, bool) {
	if i := slices.IndexFunc(l, func(key types.EncryptionKey) bool { return key.KeyType == kind }); i >= 0 {
		return l[i], true
	}
	return types.EncryptionKey{}, false
}

// readKeytab returns a principal's newest key of each AES type, as Java does: the versions in a
// keytab made by hand are arbitrary. Higher versions come first, since a lower one may be stale.
func readKeytab(path string, who principal) (keyList, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, refused("correct keyTab in the JAAS entry, or let this user read the file", "cannot read the keytab %q (%v)", path, err)
	}
	var file keytab.Keytab
	if !parsed(func() error { return file.Unmarshal(data) }) {
		return nil, refused("copy it again as a binary file, or export a new one", "%q is not a keytab, or is damaged", path)
	}
	// Active Directory ignores case, and so does Java. In MIT's realms the other spelling is
	// another principal, so its keys are used only if the exact one has none.
	var keys keyList
	listed := false
	for _, same := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		versions := map[int32]uint32{}
		for _, entry := range file.Entries {
			if !same(entry.Principal.String(), who.String()) {
				continue
			}
			listed = true
			if kind := entry.Key.KeyType; slices.Contains(aesTypes, kind) && entry.KVNO >= versions[kind] {
				versions[kind] = entry.KVNO
				keys = append(slices.DeleteFunc(keys, func(old types.EncryptionKey) bool { return old.KeyType == kind }), entry.Key)
			}
		}
		slices.SortFunc(keys, func(a, b types.EncryptionKey) int {
			return cmp.Or(cmp.Compare(versions[b.KeyType], versions[a.KeyType]), slices.Index(aesTypes, a.KeyType)-slices.Index(aesTypes, b.KeyType))
		})
		if len(keys) > 0 {
			break
		}
	}
	if !listed {
		return nil, refused("set principal in the JAAS entry to a name that klist -k shows", "the keytab %q has no key of %q", path, who)
	}
	if len(keys) == 0 {
		return nil, refused("give the account AES keys and export a new keytab", "the keytab %q has no AES key of %q", path, who)
	}
	return keys, nil
}

// cacheName returns the name of the ticket cache. Like Java, it passes over a default in krb5.conf
// that is not a file.
func cacheName(option string, conf config) string {
	uid := strconv.Itoa(os.Getuid())
	standard := strings.NewReplacer("%{uid}", uid, "%{euid}", uid, "%{TEMP}", os.TempDir()).Replace(conf.first("libdefaults", "default_ccache_name"))
	if _, isFile := filePath(standard); !isFile {
		standard = ""
	}
	return cmp.Or(option, os.Getenv("KRB5CCNAME"), standard, "/tmp/krb5cc_"+uid)
}

// filePath removes FILE: from a name, and reports whether the name has no other type.
func filePath(name string) (path string, isFile bool) {
	kind, rest, typed := strings.Cut(name, ":")
	if !typed || len(kind) < 2 || strings.Contains(kind, "/") {
		return name, true
	}
	return rest, strings.EqualFold(kind, "FILE")
}

// readCache returns the owner of a ticket cache and its valid tickets, by server. Unless who is
// zero, it must be the owner.
func readCache(name string, who principal, now time.Time) (principal, map[principal]*ticket, error) {
	path, isFile := filePath(name)
	if !isFile {
		return who, nil, refused("run KRB5CCNAME=FILE:PATH kinit, and name that file in KRB5CCNAME or ticketCache", "the ticket cache %q is not of the type FILE", name)
	}
	remedy := "run KRB5CCNAME=" + shellquote.Join("FILE:"+path) + " kinit"
	data, err := readFile(path)
	if err != nil {
		return who, nil, refused(remedy, "cannot read the ticket cache %q (%v)", path, err)
	}
	owner, all, ok := parseCache(data)
	if !ok {
		return who, nil, refused(remedy, "%q is not a ticket cache, or is empty or damaged", path)
	}
	if who != (principal{}) && who != owner {
		return who, nil, refused(remedy+" "+shellquote.Join(who.String()), "the ticket cache %q belongs to %q, not to %q", path, owner, who)
	}
	valid := map[principal]*ticket{}
	for _, t := range all {
		if now.Before(t.end) {
			valid[t.server()] = t
		}
	}
	if len(valid) == 0 {
		return who, nil, refused(remedy, "the tickets of %q in the cache %q have expired", owner, path)
	}
	return owner, valid, nil
}

// parseCache reads version 3 or 4 of MIT's format. The library's parser allocates whatever a
// damaged count asks for, which can end the process.
func parseCache(data []byte) (owner principal, tickets []*ticket, ok bool) {
	s := cryptobyte.String(data)
	ok = true
	skip := func(n int) { ok = ok && s.Skip(n) }
	short := func() (n uint16) { ok = ok && s.ReadUint16(&n); return n }
	long := func() (n uint32) { ok = ok && s.ReadUint32(&n); return n }
	bytes := func() (b []byte) { n := long(); ok = ok && s.ReadBytes(&b, int(n)); return b }
	name := func() principal {
		skip(4) // the type
		count, realm := long(), string(bytes())
		var parts []string
		for ; ok && count > 0; count-- {
			parts = append(parts, string(bytes()))
		}
		return principal{strings.Join(parts, "/"), realm}
	}
	version := short()
	if version == 0x504 {
		skip(int(short()))
	} else if version != 0x503 {
		return owner, nil, false
	}
	owner = name()
	for ok && !s.Empty() {
		client, server := name(), name()
		if version == 0x503 {
			skip(2) // the key's type comes twice
		}
		t := &ticket{key: types.EncryptionKey{KeyType: int32(short()), KeyValue: bytes()}}
		skip(8) // the times of the login and the start
		t.end = time.Unix(int64(long()), 0)
		skip(9)       // the end of renewal, and flags
		for range 2 { // addresses and authorization data
			for count := long(); ok && count > 0; count-- {
				skip(2)
				bytes()
			}
		}
		encoded := bytes()
		bytes()                                                              // a second ticket
		if ok && client == owner && !strings.HasPrefix(server.realm, "X-") { // X-CACHECONF: marks a setting
			ok = parsed(func() error { return t.Unmarshal(encoded) })
			tickets = append(tickets, t)
		}
	}
	return owner, tickets, ok
}
