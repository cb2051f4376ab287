package fitz

import (
	"fmt"
	"reflect"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Probe prints the constants, what options resolve to when none is given, and what each code means.
func Probe(constants map[string]any) {
	for name, value := range constants {
		probeValue("constant", name, value)
	}
	connect, err := newOptions(nil)
	if err != nil {
		panic(err)
	}
	acquire := new(AcquireOptions).complete()
	probeValue("default", "WithWaitForBroker", connect.wait)
	probeValue("default", "AcquireOptions.AutoRenew", !acquire.ManualRenew)
	for _, o := range []any{
		connect.limits, acquire, probeDefaults[ObserveOptions](), probeDefaults[SubscribeOptions](),
		probeDefaults[ServeOptions](), probeDefaults[ReceiveOptions](), probeDefaults[ConsumeOptions](),
		probeDefaults[OutboxOptions](),
	} {
		probeValue("default", reflect.TypeOf(o).Name(), o)
	}

	meaning := func(e *Error) {
		fmt.Printf("error\t%s\t%d %s %s %s\n", e.Code, e.Number, ClassOf(e), e.Retry, e.Outcome)
	}
	for _, row := range wire.Codes {
		meaning(refused(0, wire.Refusal{Code: row.Code, HasCode: true}))
	}
	for code := range sdk.Conditions {
		meaning(local(Code(code), "", nil))
	}
}

func probeDefaults[T any, P interface {
	*T
	complete() (T, error)
}]() T {
	all, err := P(nil).complete()
	if err != nil {
		panic(err)
	}
	return all
}

func probeValue(kind, name string, value any) {
	if d, ok := value.(time.Duration); ok {
		value = d.Seconds()
	}
	if v := reflect.ValueOf(value); v.Kind() == reflect.Struct {
		for i := range v.NumField() {
			probeValue(kind, name+"."+v.Type().Field(i).Name, v.Field(i).Interface())
		}
	} else if !v.IsZero() {
		fmt.Printf("%s\t%s\t%v\n", kind, name, value)
	}
}
