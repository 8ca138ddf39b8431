package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
)

// passwords replaces encrypted passwords so that the JVM's made-up secret
// decrypts exactly those that the operator's secret decrypts.
type passwords struct {
	real, madeUp string
	trust        bool     // the operator gave no file, so the secret counts as right
	redacted     bool     // a snapshot has emptied the values
	rejected     []string // znodes for which the check found the secret wrong

	unverified []string // znodes for which the secret was assumed to be right
}

// replace returns what stands for value, which is from the znode at path.
func (p *passwords) replace(path, value string) string {
	encoded, wellFormed := password.Parse(value)
	wellFormed = wellFormed && encoded.Plausible()
	if !wellFormed && (!p.redacted || value != "") {
		return scrambleFields(value)
	}
	var fits, tried bool
	if wellFormed && !p.trust {
		fits, tried = encoded.Try(p.real)
	}
	if !tried && p.madeUp != "" && !slices.Contains(p.rejected, path) {
		fits, p.unverified = true, append(p.unverified, path)
	}
	return encryptedPassword(p.madeUp, encoded.Length(), fits)
}

// encryptedPassword returns a random password in Kafka's default encoding. Unless
// fits is set, decrypting it fails on the padding, as it does with a wrong secret.
func encryptedPassword(secret string, length int, fits bool) string {
	e := password.Encoder{Secret: secret, Salt: []byte(randomText(256)), BadPadding: !fits}
	copy(e.IV[:], randomText(len(e.IV)))
	return e.Encode(randomText(length))
}
