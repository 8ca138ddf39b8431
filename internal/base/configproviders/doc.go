// Package configproviders resolves references such as ${env:NAME}, ${file:PATH:KEY} and
// ${directory:DIR:FILE}, as Kafka's config.providers do (spec/security.md §10).
//
// Kafka keeps a reference that it cannot resolve as text. Here that is an error,
// because the text would be an easily guessed password.
package configproviders
