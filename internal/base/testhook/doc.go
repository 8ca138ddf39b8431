// Package testhook holds the switches that only tests turn. No flag, setting or public option reaches them.
package testhook
