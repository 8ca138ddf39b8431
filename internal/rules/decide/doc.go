// Package decide holds the rules that the controller's handlers apply to brokers, replicas, ISR changes and
// elections. Its functions are pure: they read a statemachine.Context and change nothing.
// Nearly all rules for reassignments are in package reassign. The cases in testdata/decide cover both packages,
// and cite the specification of each rule.
package decide
