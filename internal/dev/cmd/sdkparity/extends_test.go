package main

import "testing"

func TestOnlyCompatibleSignaturesExtend(t *testing.T) {
	for _, c := range []struct {
		surface, kind, name, recorded string
		compatible, breaking          []string
	}{
		{"go", "member", "KV.Get", "func(string) error", nil, []string{"func(string, ...fitz.Option) error"}},
		{"python", "member", "Kv.get", "async (self, key: 'str', n: 'int' = Ellipsis) -> bytes",
			[]string{
				"async (self, key: 'str | bytes' = Ellipsis, n: 'int' = Ellipsis) -> bytes",
				"async (self, key: str, n: 'int' = Ellipsis, m: 'dict[str, int]' = Ellipsis, **more: 'Any') -> bytes",
			}, []string{
				"(self, key: 'str', n: 'int' = Ellipsis) -> bytes",
				"async (self, name: 'str', n: 'int' = Ellipsis) -> bytes",
				"async (self, key: 'bytes', n: 'int' = Ellipsis) -> bytes",
				"async (self, key: 'str', n: 'int') -> bytes",
				"async (self, key: 'str') -> bytes",
				"async (self, key: 'str', m: 'int' = Ellipsis, n: 'int' = Ellipsis) -> bytes",
				"async (self, key: 'str', n: 'int' = Ellipsis, m: 'int') -> bytes",
				"async (self, key: 'str', n: 'int' = Ellipsis) -> bytes | None",
			}},
		{"python", "member", "Kv.put", "(self, **options: 'Unpack[A]') -> None",
			[]string{"(self, n: 'int' = Ellipsis, **options: 'Unpack[A]') -> None"}, []string{"(self) -> None"}},
		{"python", "other", "Kv.get(wait)", "int | None", []string{"int | float | None"}, []string{"int"}},
		{"python", "member", "Pair.value", "bytes", nil, []string{"bytes | None"}},
		{"typescript", "member", "Kv.get", "get<T>(key: string, f?: (a: T, b: T) => void): Promise<T>;",
			[]string{"get<T>(name: string | Uint8Array, f?: (a: T, b: T) => void, options?: Options): Promise<T>;"},
			[]string{
				"get<T>(key: string, f: (a: T, b: T) => void): Promise<T>;",
				"get<T>(key: string, f?: (a: T, b: T) => void, options: Options): Promise<T>;",
				"get<T>(key: string, f?: (a: T, b: T) => void): T;",
			}},
		{"typescript", "member", "start", "function start(o?: { a?: number; }): Broker;",
			[]string{"function start(o?: { a?: number; b?: string; }): Broker;"},
			[]string{"function start(o?: { a?: number; b: string; }): Broker;", "function start(o?: { b?: number; }): Broker;"}},
		{"typescript", "member", "PutOptions.ttl", "ttl?: number;",
			[]string{"ttl?: number | string;"}, []string{"ttl: number;"}},
		{"typescript", "member", "Pair.key", "readonly key: string;", nil, []string{"readonly key: string | undefined;"}},
		{"typescript", "type", "Kv", "class Kv", []string{"class Kv extends KvMethods"}, []string{"interface Kv"}},
		{"typescript", "type", "PutOptions", "interface PutOptions extends A",
			[]string{"interface PutOptions extends A, B"}, []string{"interface PutOptions extends A ttl"}},
		{"typescript", "class", "KvError", "class KvError extends ServerError", nil, []string{"class KvError extends Error"}},
		{"rust", "member", "Kv.get", "pub fn get(&self, key: &str) -> std::io::Result<()>",
			[]string{"pub fn get(&self, name: &str) -> std::io::Result<()>"},
			[]string{"pub fn get(&self, key: &str, o: Option<u8>) -> std::io::Result<()>"}},
		{"dotnet", "member", "Kv.Get", "Task`1[A,B] (String key, Token token = default)",
			[]string{"Task`1[A,B] (String key, Token token = default, Int32 n = 0)"},
			[]string{
				"Task`1[A,B] (String key, Int32 n = 0, Token token = default)",
				"Task`1[A,B] (String name, Token token = default)",
				"Task`1[A,B] (String key, Token token)",
			}},
		{"dotnet", "member", "IClock.Now", "virtual Int64 ()", nil, []string{"virtual Int64 (Int32 n = 0)"}},
		{"dotnet", "type", "Kv", "sealed Kv : System.Object",
			[]string{"sealed Kv : Methods"}, []string{"sealed Kv : System.Object Url"}},
		{"python", "default", "get_options.wait", "1", nil, []string{"2"}},
		{programs, "route", "GET /v1/leases", "requires a", []string{"requires"}, []string{"requires a b"}},
		{programs, "minimum", "connect_wait_ms", "1000", []string{"500"}, []string{"1001"}},
		{programs, "metric", "fitz_ready", "gauge", nil, []string{"counter"}},
	} {
		for i, detail := range append(c.compatible, c.breaking...) {
			if want := i < len(c.compatible); extends(c.surface, line{c.kind, c.name, c.recorded}, detail) != want {
				t.Errorf("%s: %q to %q: compatible should be %v", c.surface, c.recorded, detail, want)
			}
		}
	}
}
