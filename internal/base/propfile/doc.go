// Package propfile parses Java properties files, also with the byte order marks
// and line endings that editors add.
package propfile
