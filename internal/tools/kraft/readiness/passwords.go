package readiness

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const keyEncoderSecret = "password.encoder.secret"

func findPasswordEncoded(l *look) {
	if l.needs(zkpaths.ConfigBrokers); l.Redacted {
		l.omit(withoutSecrets)
		return
	}
	for _, c := range l.configs(zkpaths.ConfigBrokers) {
		keys := c.keys(func(key, _ string) bool { return password.IsKey(key) })
		if len(keys) == 0 {
			continue
		}
		const use = "copy the brokers' " + keyEncoderSecret + " into the file of every controller"
		controllers := l.files(Controller, keyEncoderSecret)
		if without := where(controllers, func(f *File) bool { return f.get(keyEncoderSecret) == "" }); len(without) > 0 {
			l.addNode(c.Path, c.Stat, "an encrypted "+shownKeys(keys),
				"without "+keyEncoderSecret+" in "+humanize.List(paths(without))+", the encrypted text becomes the password").advise("", use)
		}
		wrong := where(controllers, func(f *File) bool {
			secret := f.get(keyEncoderSecret)
			return secret != "" && slices.ContainsFunc(keys, func(key string) bool { return l.wrongSecret(secret, c.values[key]) })
		})
		if len(wrong) > 0 {
			l.addNode(c.Path, c.Stat, shownKeys(keys)+", which the "+keyEncoderSecret+" of "+humanize.List(paths(wrong))+" does not decrypt", diesInCopy).
				advise("", use).
				advise("this broker has a secret of its own", "restart it with the common one, and its own as password.encoder.old.secret").
				repair("this broker is gone for good", "delete its configuration", l.delete(c.Path, c.Stat))
		}
	}
}

// wrongSecret tries the secret on a value. If it cannot, it compares it with the brokers'.
func (l *look) wrongSecret(secret, value string) bool {
	p, ok := password.Parse(value)
	if !ok {
		return true
	}
	if fits, tried := p.Try(secret); tried {
		return !fits
	}
	return slices.ContainsFunc(l.files(Broker, keyEncoderSecret), func(f *File) bool { return f.get(keyEncoderSecret) != secret })
}
