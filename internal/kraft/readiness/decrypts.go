package readiness

// IsPassword reports whether Kafka stores the value of a dynamic setting encrypted.
func IsPassword(key string) bool { return isPassword(key) }

// PasswordLength returns the length of an encrypted password, if value is one.
func PasswordLength(value string) (int, bool) {
	p, ok := parsePassword(value)
	return p.length, ok && p.length >= 0 && p.length <= len(p.encrypted)
}

// Decrypts reports whether secret decrypts a well-formed value, and whether its cipher could be tried.
func Decrypts(secret, value string) (fits, tried bool) {
	p, _ := parsePassword(value)
	return p.try(secret)
}
