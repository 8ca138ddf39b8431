// Package decide holds the rules that the controller's handlers apply to brokers, replicas, ISR changes,
// elections and reassignments. Its functions are pure: they read a statemachine.Context and change nothing.
// The cases in testdata/decide cite the specification of each rule.
package decide
