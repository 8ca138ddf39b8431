package parse

import (
	"errors"
	"math/big"
	"strings"
	"time"
)

var sizeUnits = map[string]int64{"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40}

// Size parses a number of bytes such as 4096, 10MB or "1.5 GiB". It drops a fraction of a byte,
// unless that is all there is.
func Size(text string) (int64, error) {
	text = strings.TrimSpace(text)
	suffix := strings.TrimLeft(text, "0123456789.")
	whole, fraction, _ := strings.Cut(strings.TrimSuffix(text, suffix), ".")
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	unit := sizeUnits[strings.ToLower(strings.TrimSpace(suffix))]
	if !ok || unit == 0 || unit == 1 && fraction != "" {
		return 0, errors.New("give a size such as 10MB or 256MiB, or a whole number of bytes")
	}
	positive := n.Sign() > 0
	n.Mul(n, big.NewInt(unit))
	n.Quo(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil))
	switch {
	case !n.IsInt64():
		return 0, errors.New("the size is too large")
	case positive && n.Sign() == 0: // zero often means that there is no limit
		return 0, errors.New("the size is less than a byte")
	}
	return n.Int64(), nil
}

var printedUnits = strings.NewReplacer(" min ", "m", " min", "m", "min", "m", " ms", "ms", " s", "s", " h ", "h", " h", "h")

// Duration parses what time.ParseDuration does, and the forms in reports, such as "2 h 5 min".
func Duration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(printedUnits.Replace(strings.TrimSpace(text)))
	if err != nil {
		return 0, errors.New("give a duration with a unit, such as 500ms, 3s, 5m or 2h")
	}
	return d, nil
}
