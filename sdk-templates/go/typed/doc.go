// Package typed sends and receives Go values instead of bytes. A handle binds a client and a route to a type:
//
//	orders := typed.NewQueue[Order](client, "queue://acme/shop/orders")
//	id, err := orders.Send(ctx, Order{Item: "tea"}, nil)
//
// Making a handle sends nothing, and a handle may be used from any goroutine. Its methods have the options and errors
// of the client's methods with the same names. A handle that only reads may have a selector as its route.
//
// Values are written as [JSON] unless the handle is given another [Codec]. A value that does not encode, or a body that
// does not decode, fails with fitz.ErrPayloadInvalid, and the error names the field. Nothing is sent for such a value.
package typed
