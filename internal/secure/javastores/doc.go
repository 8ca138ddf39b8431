// Package javastores decodes PKCS12 and JKS stores and encrypted PEM keys for package stores.
//
// zktest must not depend on this package, which needs third-party modules.
package javastores
