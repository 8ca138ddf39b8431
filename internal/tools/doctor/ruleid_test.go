package doctor

import (
	"go/ast"
	"strconv"
	"testing"
)

func TestEachRuleIDHasOneRow(t *testing.T) {
	rows := map[ruleID]int{}
	for _, s := range sections {
		for _, r := range s.rules {
			rows[r.id]++
		}
	}
	for id := noRule + 1; id < endOfRules; id++ {
		if rows[id] != 1 {
			t.Errorf("the constant after that of %q has %d rows", id-1, rows[id])
		}
	}
}

// Code that compares a finding's name with a string would go on compiling with a typo in it.
func TestOnlyItsRowSpellsTheNameOfARule(t *testing.T) {
	places := map[string][]string{}
	for at, node := range sourceNodes(t) {
		if literal, ok := node.(*ast.BasicLit); ok {
			text, _ := strconv.Unquote(literal.Value)
			places[text] = append(places[text], at.String())
		}
	}
	for _, name := range Names() {
		if len(places[name]) != 1 {
			t.Errorf("%q is spelled at %v; outside its row, use its ruleID or a trait", name, places[name])
		}
	}
}
