package client_test

import (
	"context"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
)

// A payment that is made exactly once, even if the program crashes.
func Example() {
	urls, stop := startDevnet()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()

	// Dial succeeds if at least one node responds. The client uses the other nodes for failover.
	c, err := client.Dial(ctx, urls...)
	if err != nil {
		panic(err)
	}
	defer c.Close()

	key, err := mnemonic.Derive("test test test test test test test test test test test junk", "", 0)
	if err != nil {
		panic(err)
	}
	signer := client.NewLocalSigner(key)
	usd, err := c.Asset(ctx, "USD")
	if err != nil {
		panic(err)
	}
	amount, err := client.ParseDecimal("12.34", usd.Decimals)
	if err != nil {
		panic(err)
	}
	to, err := crypto.ParseAddress("0x70997970C51812dc3A010C7d01b50e0d17dc79C8")
	if err != nil {
		panic(err)
	}

	// A real program stores these bytes in its database, next to the invoice.
	var stored []byte
	options := client.PayOptions{Record: func(tx *ledger.Tx) error { stored = tx.Raw; return nil }}
	receipt, err := c.Pay(ctx, signer.Address(), &ledger.Transfer{Legs: []ledger.Leg{
		{From: signer.Address(), To: to, Asset: usd.Asset, Amount: amount, Reference: "invoice-17"},
	}}, options, signer)
	if err != nil {
		panic(err) // the error's Outcome field says whether the payment failed or must be resumed
	}
	fmt.Println(receipt.Status, receipt.Kind)

	// After a crash or an unknown outcome, resume the payment instead of paying again.
	again, err := c.ResumePayment(ctx, stored)
	if err != nil {
		panic(err)
	}
	fmt.Println("again:", again.Height == receipt.Height && again.Index == receipt.Index)
	for _, e := range receipt.Events {
		fmt.Println(client.FormatDecimal(e.Amount, usd.Decimals), usd.Symbol, e.Reference)
	}

	// Output:
	// applied transfer
	// again: true
	// 12.34 USD invoice-17
}

// This example signs with an AWS KMS key of type ECC_SECG_P256K1. publicKey is the result of GetPublicKey. kmsSign
// calls Sign with the SigningAlgorithm ECDSA_SHA_256 and the MessageType DIGEST, and returns its Signature.
func ExampleNewExternalSigner() {
	var (
		publicKey []byte
		kmsSign   func(ctx context.Context, message []byte) ([]byte, error)
	)
	address, err := crypto.AddressFromPKIX(publicKey)
	if err != nil {
		return // the key is on another curve
	}
	signer := client.NewExternalSigner(address, client.FormDER, func(ctx context.Context, digest crypto.Hash) ([]byte, error) {
		return kmsSign(ctx, digest[:])
	})
	fmt.Println("signs for", signer.Address())
}
