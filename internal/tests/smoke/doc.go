// Package smoke runs each command family once with the built program. It imports none of the
// commands' code, so that "make test" can afford it. Package cli tests them in depth.
package smoke
