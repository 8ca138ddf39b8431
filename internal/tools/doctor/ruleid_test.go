package doctor

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"strconv"
	"strings"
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
	files, _ := filepath.Glob("*.go")
	places := map[string][]string{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var s scanner.Scanner
		set := token.NewFileSet()
		s.Init(set.AddFile(file, -1, len(source)), source, nil, 0)
		for pos, kind, literal := s.Scan(); kind != token.EOF; pos, kind, literal = s.Scan() {
			if kind == token.STRING {
				text, _ := strconv.Unquote(literal)
				places[text] = append(places[text], set.Position(pos).String())
			}
		}
	}
	for _, name := range Names() {
		if len(places[name]) != 1 {
			t.Errorf("%q is spelled at %v; outside its row, use its ruleID or a trait", name, places[name])
		}
	}
}
