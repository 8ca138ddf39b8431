// Package tests groups test support, and the tests that span several packages. Only tests may
// import it. A test of one package belongs beside that package.
package tests
