// Package advicetest checks two properties of the tools that give advice, doctor and kraft check:
// knowing less never leads to a more destructive remedy, and ordinary operations on a healthy
// cluster raise no false alarm.
package advicetest
