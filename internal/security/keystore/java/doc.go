// Package java decodes PKCS12 and JKS stores and encrypted PEM keys for package keystore.
//
// zktest must not depend on this package, which needs third-party modules.
package java
