package fitz

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
)

func TestIndentedPEMIsRead(t *testing.T) {
	name := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(name, []byte("  -----BEGIN CERTIFICATE-----\n  aGk=\n\t-----END CERTIFICATE-----"), 0o600); err != nil {
		t.Fatal(err)
	}
	text, err := readPEMFile(name)
	if block, _ := pem.Decode(text); err != nil || block == nil || string(block.Bytes) != "hi" {
		t.Fatalf("%q, %v", text, err)
	}
}
