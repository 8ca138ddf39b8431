// Package kerberos logs a client in with SASL GSSAPI, from a keytab or the ticket cache of kinit
// (spec/kerberos.md, docs/security.md#kerberos). Its errors are of the type *sasl.LoginError,
// unless a context was canceled.
//
// It is the only importer of gokrb5, and uses it for messages, ciphers and the keytab format.
// The library's client cannot be canceled, leaves goroutines behind and rejects common krb5.conf
// files. The library's errors may quote keys, so their text is never passed on.
// It also panics on damaged ticket caches and, by its source, ignores the rotation of wrap tokens and
// names the wrong client realm from the third realm on. It has no maintainer who would fix that.
package kerberos
