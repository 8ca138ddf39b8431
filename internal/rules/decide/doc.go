// Package decide holds the rules that the controller's handlers apply to brokers, replicas, ISR changes and
// elections. Its functions are pure: they read a statemachine.Context and change nothing.
// The cases in testdata/decide cite the specification of each rule, and also cover package reassign.
package decide
