// For each line of JSON on stdin, prints whether crypto/x509 trusts a client's chain when called as crypto/tls calls
// it: "true", or the reason why not.
package main

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
)

// Certificates in DER.
type question struct {
	Roots [][]byte
	Chain [][]byte
}

func verify(asked question) error {
	options := x509.VerifyOptions{
		Roots:         x509.NewCertPool(),
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	for _, raw := range asked.Roots {
		if root, err := x509.ParseCertificate(raw); err == nil {
			options.Roots.AddCert(root)
		}
	}
	for _, raw := range asked.Chain[1:] {
		if between, err := x509.ParseCertificate(raw); err == nil {
			options.Intermediates.AddCert(between)
		}
	}
	leaf, err := x509.ParseCertificate(asked.Chain[0])
	if err == nil {
		_, err = leaf.Verify(options)
	}
	return err
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var asked question
		if err := input.Decode(&asked); err != nil {
			panic(err)
		}
		if err := verify(asked); err != nil {
			fmt.Printf("%q\n", err)
		} else {
			fmt.Println(true)
		}
	}
}
