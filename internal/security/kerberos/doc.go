// Package kerberos logs a client in with SASL GSSAPI, from a keytab or the ticket cache of kinit
// (spec/kerberos.md, docs/security.md#kerberos). Its errors are of the type *sasl.LoginError,
// unless a context was canceled.
//
// The properties java.security.krb5.realm and java.security.krb5.kdc together replace krb5.conf.
// Only these settings of that file count:
//
//   - include and includedir name further files.
//   - kdc in [realms] and dns_lookup_kdc find the KDCs.
//   - [domain_realm], or else default_realm, gives a server's realm. The KDCs' referrals lead there.
//   - default_tgs_enctypes, or else permitted_enctypes, selects the AES types of session keys.
//   - default_ccache_name is the ticket cache, unless ticketCache or KRB5CCNAME names one.
//     The default is /tmp/krb5cc_UID.
//   - dns_canonicalize_hostname decides the host in a broker's principal.
//
// The package is the only importer of gokrb5, and uses it for messages, ciphers and the keytab format.
// The library's client cannot be canceled, leaves goroutines behind and rejects common krb5.conf
// files. The library's errors may quote keys, so their text is never passed on.
// It also panics on damaged ticket caches and, by its source, ignores the rotation of wrap tokens and
// names the wrong client realm from the third realm on. It has no maintainer who would fix that.
package kerberos
