package readiness

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func findTokenKey(l *look) {
	l.needs(zkpaths.DelegationTokens)
	tokens := len(l.children(zkpaths.DelegationTokens))
	const key, oldKey = keyTokenKey, keyOldTokenKey
	secret := func(f *File) string { return cmp.Or(f.get(key), f.get(oldKey)) }
	if tokens == 0 && !slices.ContainsFunc(l.servers, func(f *File) bool { return f.Role() != Controller && secret(f) != "" }) {
		return
	}
	brokers := l.brokerFiles(key, oldKey)
	wrong := where(l.files(Controller, key, oldKey), func(f *File) bool {
		hasOtherSecret := func(b *File) bool { return secret(b) != "" && secret(b) != secret(f) }
		return secret(f) == "" || slices.ContainsFunc(brokers, hasOtherSecret)
	})
	if len(wrong) > 0 {
		l.add(zkpaths.DelegationTokens, "it has %s, but the brokers' %s is not in %s; the controllers fail on tokens that are copied, and create no usable ones",
			humanize.Counted(tokens, "token"), key, humanize.List(paths(wrong))).advise("", "copy the brokers' "+key+" into the file of every controller")
	}
}

func findTokenMalformed(l *look) {
	l.needs(zkpaths.DelegationTokens)
	for _, z := range l.children(zkpaths.DelegationTokens) {
		if _, err := zkpaths.DecodeDelegationToken(z.Path, z.Data); err != nil && len(z.Data) > 0 {
			l.addNode(z.Path, z.Stat, "a payload that is not a token", "it is lost, or "+diesInCopy).
				repair("", `look up its full name, delete it with "zk delete", and create another token`, l.command("zk", "ls", zkpaths.DelegationTokens))
		}
	}
}
