// Package private lets a public struct carry settings that only this module can reach.
//
// The struct gets a field Private of type Of[T], where T is an unexported struct with exported members:
//
//	private.Open(&opt.Private).Kerberos = login
//
// Other modules cannot import Open, so T may change in any release. If the public struct is comparable, T must be too.
package private

// Of holds a T. It has no exported field or method, so T is not part of the API.
type Of[T any] struct{ value T }

// Open returns the value in p.
func Open[T any](p *Of[T]) *T { return &p.value }
