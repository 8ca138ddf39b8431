// Package routes checks that a dangerous change gets the same verdict however it is made.
//
// table_test.go has a row for each harm, and routes_test.go a column for each route. Each cell starts "dev", tries
// the harm, which must be refused and leave the znodes as they were, and then a harmless neighbor, which must pass.
// A route that cannot do or see a harm needs an excuse in that row.
//
// If you add a check or a route, add its row or its column.
package routes
