package endpoint

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
)

// receiptFields are the 64-bit Go fields that a receipt holds, in hexadecimal. It needs no signature: it grants nothing
// that the same fields would not grant on the wire.
var receiptFields = [...]string{"MessageID", "Token", "SentAt"}

func appendReceipt(dst []byte, delivery reflect.Value) []byte {
	for _, name := range receiptFields {
		dst = fmt.Appendf(dst, "%016x", delivery.FieldByName(name).Uint())
	}
	return dst
}

// parseReceipt sets those of a receipt's fields that the target has.
func parseReceipt(text string, target reflect.Value) error {
	data, err := hex.DecodeString(text)
	if err != nil || len(data) != 8*len(receiptFields) {
		return errors.New("must be a receipt from queue.receive")
	}
	for i, name := range receiptFields {
		if field := target.FieldByName(name); field.IsValid() {
			field.SetUint(binary.BigEndian.Uint64(data[8*i:]))
		}
		if flag := target.FieldByName("Has" + name); flag.IsValid() {
			flag.SetBool(true)
		}
	}
	return nil
}
