// Package jaas parses Java's login configuration: the value of sasl.jaas.config,
// and files of named sections (spec/security.md §2.4).
//
// Syntax errors give a line number and no text, which might be a password.
package jaas
