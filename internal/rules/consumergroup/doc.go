// Package consumergroup has the consumer protocol of KIP-848.
package consumergroup
